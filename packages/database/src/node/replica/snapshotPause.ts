/**
 * Shares the thread between a snapshot and the rest of the node. A snapshot that nothing waits for is throttled (LI15).
 * Any other gets a third of a busy thread, because a restart replays all that is written while it runs (RL25).
 */
import * as Effect from "effect/Effect"
import { monotonicMs } from "@distri/rpc/base/monotonicMs"

/** Its share of a core. With less, a large database would replay its log at any restart in the next quarter of an hour. */
const share = 0.1
/** A rest ends at most this long after `mayRest` has become false. */
const checkEveryMs = 100
/** A snapshot that may not rest runs for half as long as the others have just run, up to this limit. */
const turnMaxMs = 10
/** Timers and sockets are served before a step follows one that took longer than this. */
const longStepMs = 20

/** Returns the pause after a step. A step begins when the previous pause ends. */
export const make = Effect.fnUntraced(function* (mayRest: () => boolean) {
  let resumedAtMs = yield* monotonicMs
  let turnLeftMs = 0
  return Effect.gen(function* () {
    const pausedAtMs = yield* monotonicMs
    // The limits are for a simulated clock, and for a step that has waited for the disk.
    const stepMs = Math.min(Math.max(1, pausedAtMs - resumedAtMs), 20)
    turnLeftMs -= Math.max(0.1, pausedAtMs - resumedAtMs)
    if (!mayRest() && turnLeftMs <= 0) {
      yield* Effect.yieldNow
      // A step may begin in the callback of a disk write. The first yield then returns before any timer runs.
      if (pausedAtMs - resumedAtMs > longStepMs) yield* Effect.yieldNow
      turnLeftMs = Math.min(((yield* monotonicMs) - pausedAtMs) / 2, turnMaxMs)
    }
    for (let leftMs = stepMs / share - stepMs; leftMs > 0 && mayRest(); leftMs -= checkEveryMs)
      yield* Effect.sleep(Math.min(leftMs, checkEveryMs))
    resumedAtMs = yield* monotonicMs
  })
})
