// @module-tag long
import { Client } from "@distri/core"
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
