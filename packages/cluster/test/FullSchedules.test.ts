// @module-tag long
import { asSystem, Client, Database, db, ListJobs, SteerJobs } from "@distri/core"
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

simulated.each([
  ["between attempts", 10],
  ["in its last attempt", 1]
] as const)(
  "[WF128] a cleanup that waits for room after a block fails, and the next frees the database (%s)",
  Effect.fnUntraced(function* ([, maxAttempts]) {
    const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
    const Cleanups = Queue.make("cleanups", Schema.String, { maxAttempts })
    const [deletions, reports] = [[] as Array<string>, [] as Array<string>]
    let areOld = false
    const plan = Plans.consume((id) =>
      transact(() => Effect.ignore(Cleanups.schedule(id, "", { every: "20 seconds" })))
    )
    const cleanup = Cleanups.consume(function* (_, { id }) {
      yield* transact("delete", () =>
        asSystem(function* () {
          deletions.push(id)
          if (areOld) yield* db(Notes).deleteAll({ _id: "large" })
        })
      )
      yield* transact("report", () => asSystem(Effect.asVoid(db(Notes).add({ text: id }))))
      reports.push(id)
    })
    yield* deploy(Layer.merge(plan, cleanup) as never)
    const client = yield* run(Client)
    yield* Effect.andThen(run(Plans.offer("a")), Effect.sleep("1 second"))
    yield* client.collection(Notes).add({ _id: "large", text: "x".repeat(100_000) })
    const isFull = run(Database.useSync(({ usage }) => usage!().isFull))
    assert.isTrue(yield* Effect.delay(isFull, "70 seconds"))
    areOld = true
    assert.isFalse(yield* Effect.delay(isFull, "25 seconds"))

    const { jobs } = yield* client.call(ListJobs, { queue: "cleanups" })
    const unfinished = deletions.filter((id) => !reports.includes(id))
    assert.isAbove(unfinished.length, 1)
    assert.deepEqual(
      jobs.map(({ id }) => id),
      unfinished
    )
    assert.include(jobs[0]!.cause, "the database is full")
    yield* client.call(SteerJobs, { queue: "cleanups", action: "retry" })
    yield* eventually(Effect.void, () => unfinished.every((id) => reports.includes(id)))
    assert.deepEqual(deletions, [...new Set(deletions)])
    assert.sameMembers(reports, deletions)
  })
)
