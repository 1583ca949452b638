// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { eventually } from "./cloud.ts"
import { documentsIn, makeOldCloud, makeSteps, Order, start } from "./move.ts"
import { Flow, nap, untilState } from "./runners.ts"

simulated(
  "[WF41] a parent that has moved waits for a child that has not, and its node can stop",
  () =>
    Effect.gen(function* () {
      const { deploy, run, upgrade } = yield* makeOldCloud()
      const { count, starts } = makeSteps()
      const mayEnd = Latch.makeUnsafe()
      const parent = Order.toLayer(({ id }) => Effect.as(Flow.execute({ id }), "done"))
      const child = Flow.toLayer(() =>
        Effect.all([count("first"), nap(100), count("slow", mayEnd.await)], {
          discard: true
        })
      )
      yield* deploy(Layer.merge(parent, child))
      yield* run(start("a"))
      yield* eventually(Effect.void, () => starts.length === 2)
      yield* run(untilState("a", "suspended", "Order"))
      yield* upgrade
      yield* run(eventually(documentsIn("runs"), (runs) => runs > 0))
      yield* Effect.delay(mayEnd.open, 1000)
      assert.equal(yield* run(Order.execute({ id: "a" })), "done")
      assert.deepEqual(starts, ["first", "slow"])
    })
)
