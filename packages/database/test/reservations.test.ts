/** The leader's queue of advisory locks. */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { simulated } from "../../harness/simulated.ts"
import * as Reservations from "../src/node/direct/reservations.ts"
import { sharedPrefix } from "../src/protocol/transactionRequests.ts"

const keys = ["items/tea"]

for (const isLastReleased of [false, true])
  simulated(
    `[FN66] each of several equal reservations expires${isLastReleased ? ", also if the last is released" : ""}`,
    () =>
      Effect.gen(function* () {
        const { reserve } = yield* Reservations.make
        const startMs = yield* Clock.currentTimeMillis
        for (const name of ["a", "b", "c"])
          yield* reserve({ transaction: sharedPrefix + name, keys, leaseMs: 1000 })
        if (isLastReleased)
          yield* reserve({ transaction: `${sharedPrefix}c`, keys: [], leaseMs: 0 })
        yield* Effect.timeoutOption(reserve({ transaction: "d", keys, leaseMs: 1000 }), "1 minute")
        assert.closeTo((yield* Clock.currentTimeMillis) - startMs, 1000, 10)
      }).pipe(Effect.scoped)
  )

simulated("[WR9] a transaction without a reservation waits for all turns of a holder", () =>
  Effect.gen(function* () {
    const { reserve } = yield* Reservations.make
    const takeTurn = reserve({ transaction: "slow", keys, leaseMs: 1000 })
    yield* takeTurn
    const writer = yield* Effect.forkChild(reserve({ keys, leaseMs: 0 }))
    yield* Effect.andThen(Effect.sleep(100), takeTurn)
    yield* Effect.sleep(100)
    assert.isUndefined(writer.pollUnsafe())
    yield* reserve({ transaction: "slow", keys: [], leaseMs: 0 })
    yield* Effect.sleep(100)
    assert.isDefined(writer.pollUnsafe())
  }).pipe(Effect.scoped)
)
