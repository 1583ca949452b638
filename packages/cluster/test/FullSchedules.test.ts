// @module-tag long
import { asSystem, Client, Database, db } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { makeCloud, Notes } from "./runners.ts"

class Plans extends Queue.make("plans", Schema.String) {}
class Ticks extends Queue.make("ticks", Schema.String) {}

simulated("[WF128] in a full database, a schedule goes on with one job at a time", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const times: Array<number> = []
    const plan = Plans.consume((id) =>
      transact(() => Effect.ignore(Ticks.schedule(id, "", { every: "1 second", overlap: "allow" })))
    )
    const tick = Ticks.consume(
      (_, { occurrence }) =>
        Effect.andThen(
          Effect.sync(() => times.push(occurrence!.at.getTime())),
          Effect.sleep(2500)
        ),
      { concurrency: 8 }
    )
    yield* deploy(Layer.merge(plan, tick) as never)
    yield* run(Plans.offer("a"))
    yield* eventually(Effect.void, () => times.length > 0)
    yield* (yield* run(Client)).collection(Notes).add({ text: "x".repeat(100_000) })
    yield* Effect.sleep("3 seconds")
    times.length = 0
    yield* Effect.sleep("12 seconds")
    assert.deepEqual(
      times.map((ms) => ms - times[0]!),
      [0, 3000, 6000, 9000]
    )
  })
)

simulated(
  "[WF128] a cleanup that once lacked room for its own record frees the database later",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
      let areOld = false
      const plan = Plans.consume((id) =>
        transact(() => Effect.ignore(Ticks.schedule(id, "", { every: "10 seconds" })))
      )
      const cleanup = Ticks.consume(() =>
        transact(() =>
          asSystem(function* () {
            if (areOld) yield* db(Notes).deleteAll({})
            yield* db(Notes).add({ text: "the cleanup has run" })
          })
        )
      )
      yield* deploy(Layer.merge(plan, cleanup) as never)
      yield* Effect.andThen(run(Plans.offer("a")), Effect.sleep("1 second"))
      yield* (yield* run(Client)).collection(Notes).add({ text: "x".repeat(100_000) })
      const isFull = run(Database.useSync(({ usage }) => usage!().isFull))
      assert.isTrue(yield* Effect.delay(isFull, "40 seconds"))
      areOld = true
      assert.isFalse(yield* Effect.delay(isFull, "25 seconds"))
    })
)

simulated("[WF128] a job that waits for room after it has committed a block is not replaced", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const [begun, ended] = [new Set<string>(), [] as Array<string>]
    const plan = Plans.consume((id) =>
      transact(() => Effect.ignore(Ticks.schedule(id, "", { every: "10 seconds" })))
    )
    const tick = Ticks.consume(function* (_, { id }) {
      begun.add(id)
      yield* transact("first", () => Effect.void)
      yield* transact("second", () => asSystem(Effect.asVoid(db(Notes).add({ text: id }))))
      ended.push(id)
    })
    yield* deploy(Layer.merge(plan, tick) as never)
    yield* Effect.andThen(run(Plans.offer("a")), Effect.sleep("1 second"))
    const notes = (yield* run(Client)).collection(Notes)
    yield* notes.add({ _id: "large", text: "x".repeat(100_000) })
    yield* Effect.sleep("40 seconds")
    const waiting = [...begun].filter((id) => !ended.includes(id))
    assert.lengthOf(waiting, 1)
    yield* notes.delete("large")
    yield* eventually(Effect.void, () => ended.includes(waiting[0]!))
  })
)
