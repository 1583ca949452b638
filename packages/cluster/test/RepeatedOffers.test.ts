import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, DateTime, Effect, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import { hashOf } from "../src/storage/envelopes.ts"
import { failureOf, Flow, makeCloud, write, written } from "./runners.ts"

class Reminders extends Queue.make("reminders", Schema.String) {}
type Options = Parameters<typeof Reminders.offer>[1]

simulated.each(["at once", "in a transaction"])(
  "[WF83] an offer with a used id is a repeat only with the same time and order: %s",
  Effect.fnUntraced(function* (place) {
    const { deploy, run } = yield* makeCloud()
    const offers: Array<ReturnType<typeof Reminders.offer>> = []
    yield* deploy(Flow.toLayer(({ id }) => transact(() => Effect.asVoid(offers[Number(id) - 1]!))))
    const offer = (id: string, options: Options) => {
      const offering = Reminders.offer("pay", { id, ...options })
      return run(place === "at once" ? offering : Flow.execute({ id: `${offers.push(offering)}` }))
    }
    const at = DateTime.makeUnsafe((yield* Clock.currentTimeMillis) + 1000)
    yield* Effect.all([offer("a", { delay: "1 day" }), offer("b", { at }), Effect.sleep(2000)])
    yield* Effect.all([offer("a", { delay: 86_400_000 }), offer("b", { at })])
    yield* offer("a", { ifExists: "keep" })
    const others: Array<Options> = [{}, { delay: 1 }, { at }, { delay: "1 day", key: "ann" }]
    for (const other of others)
      assert.match(yield* failureOf(offer("a", other)), /another delay.*ifExists: "replace"/)
    assert.include(
      yield* failureOf(offer("b", { at: DateTime.makeUnsafe(0) })),
      "another delay, time"
    )
  })
)

simulated("[WF83] a job of release 0.6.0 has no terms, so any offer of its value repeats it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Reminders.consume(write))
    const offer = run(Reminders.offer("pay", { id: "a", delay: 1000 }))
    const job = { collection: "distri--cluster-jobs", id: hashOf("reminders", "a") }
    const { documents } = yield* run(Database.useSync((database) => database))
    yield* offer
    yield* documents.execute({ _tag: "UpdateDocument", ...job, unset: ["terms"] })
    yield* Effect.andThen(offer, Effect.sleep(2000))
    assert.deepEqual(yield* run(written), ["pay"])
  })
)
