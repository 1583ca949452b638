import { assert } from "@effect/vitest"
import { Duration, Effect } from "effect"
import { simulated } from "../../harness/simulated.ts"
import * as Subscribing from "../src/websocket/subscribing.ts"

simulated("[FA28] a user's thousands of subscriptions wait only while others are active", () =>
  Effect.gen(function* () {
    const { ask, turn } = yield* Subscribing.make
    const secondsFor = (party: string, count: number) =>
      Effect.replicateEffect(turn(party), count, { discard: true }).pipe(
        Effect.timed,
        Effect.map(([time]) => Duration.toSeconds(time))
      )
    assert.isBelow(yield* secondsFor("user eve", 5000), 0.1)

    yield* Effect.sleep("1 second")
    const probe = Effect.sync(() => ask("user bob"))
    yield* Effect.forkScoped(Effect.forever(Effect.andThen(probe, Effect.sleep("1 second"))))
    yield* Effect.sleep(100)
    assert.approximately(yield* secondsFor("user eve", 1100), 4, 0.2)
    assert.isBelow(yield* secondsFor("user ada", 100), 0.1)
    assert.isBelow(yield* secondsFor("address 10.0.0.1", 5000), 0.1)
  })
)
