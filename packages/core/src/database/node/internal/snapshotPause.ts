/** Throttles a snapshot that nothing waits for (LI15). */
import * as Effect from "effect/Effect"
import { monotonicMs } from "../../../monotonicMs.ts"

/** Its share of a core. With less, a large database would replay its log at any restart in the next quarter of an hour. */
const share = 0.1
/** A rest ends at most this long after `mayRest` has become false. */
const checkEveryMs = 100

/** Returns the pause after a step. A step begins when the previous pause ends. */
export const make = Effect.fnUntraced(function* (mayRest: () => boolean) {
  let resumedAtMs = yield* monotonicMs
  return Effect.gen(function* () {
    // The limits are for a simulated clock, and for a step that has waited for the disk.
    const stepMs = Math.min(Math.max(1, (yield* monotonicMs) - resumedAtMs), 20)
    if (!mayRest()) yield* Effect.yieldNow
    for (let leftMs = stepMs / share - stepMs; leftMs > 0 && mayRest(); leftMs -= checkEveryMs)
      yield* Effect.sleep(Math.min(leftMs, checkEveryMs))
    resumedAtMs = yield* monotonicMs
  })
})
