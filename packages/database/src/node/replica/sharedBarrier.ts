/**
 * Lets the linearizable reads that begin in one tick share one barrier, with its retries and its timer.
 *
 * A read never joins a barrier that has begun, which might miss a write acknowledged since (FN6).
 */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as FiberSet from "effect/FiberSet"
import type { State } from "@distri/store/state/State"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import type { ReadConsistency } from "./readConsistency.ts"

export const shareBarrier = Effect.fnUntraced(function* (stateFor: ReadConsistency["stateFor"]) {
  // Not in the fiber of the first read, whose caller may give up.
  const fork = yield* FiberSet.makeRuntime()
  let gathering: Deferred.Deferred<State, Unavailable> | undefined
  const barrier = Effect.andThen(Effect.yieldNow, () => {
    gathering = undefined
    return stateFor({ timeout: 5000 })
  })
  return Effect.suspend(() => {
    if (gathering !== undefined) return Deferred.await(gathering)
    const result = (gathering = Deferred.makeUnsafe())
    fork(barrier).addObserver((exit) => Deferred.doneUnsafe(result, exit))
    return Deferred.await(result)
  })
})
