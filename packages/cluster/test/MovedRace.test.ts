// @module-tag long
import { assert } from "@effect/vitest"
import { Effect, Latch, Schema } from "effect"
import { Activity, DurableDeferred } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { approve, beforeImports, makeOldCloud, Order, start } from "./move.ts"
import { nap, untilState } from "./runners.ts"

simulated(
  "[WF77] a race keeps its winner while Effect's engine still has a signal of its run",
  () =>
    Effect.gen(function* () {
      const { database, deploy, run, upgrade } = yield* makeOldCloud()
      const winners = new Set<string>()
      const slow = Activity.make({ name: "slow", execute: Effect.sleep(1000) })
      const race = DurableDeferred.raceAll({
        name: "race",
        success: Schema.String,
        error: Schema.Never,
        effects: [Effect.as(slow, "activity"), Effect.as(nap(100), "sleep")]
      })
      const body = Effect.gen(function* () {
        yield* nap(10_000, "first")
        winners.add(yield* race)
        yield* nap(10_000, "later")
        return yield* Effect.fail("declined")
      })
      yield* deploy(Order.toLayer(() => body))
      yield* Effect.andThen(run(start("a")), Effect.sleep("3 seconds"))
      // The run moves, and the signal that has come meanwhile does not.
      const [isMoving, mayMove] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      beforeImports(database, () =>
        mayMove.isOpen() ? Effect.never : Effect.andThen(isMoving.open, mayMove.await)
      )
      yield* Effect.andThen(upgrade, isMoving.await)
      yield* Effect.andThen(run(approve("a")), mayMove.open)
      yield* run(untilState("a", "failed", "Order"))
      assert.deepEqual([...winners], ["sleep"])
    })
)
