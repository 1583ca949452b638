/**
 * Tells those who wait for changes that this node has fallen behind the log. A node that is cut off sees no
 * changes, which a watcher could not tell from a quiet database (DB30, FN10).
 *
 * While anyone waits, the node shows every second that it is at most 2 s behind, by one bounded read for
 * all. It counts as behind from a read that has failed until one succeeds.
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type * as Scope from "effect/Scope"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import type { ReadConsistency } from "./readConsistency.ts"

/** Fails once this node has counted as behind for `graceMs`. Never succeeds. */
export type FailWhenBehind = (graceMs: number) => Effect.Effect<never, Unavailable>

/** `consequence` completes the warning that the node logs. */
export const make = Effect.fnUntraced(function* (
  stateFor: ReadConsistency["stateFor"],
  consequence: string
): Effect.fn.Return<FailWhenBehind, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const nowMs = () => monotonicMsOf(clock)
  let behind: { readonly error: Unavailable; readonly sinceMs: number } | undefined
  const waiters = new Set<() => void>()
  const hasWaiters = Latch.makeUnsafe(false)

  /** Completes when `behind` is set or cleared. */
  const nextTransition = Effect.callback<void>((resume) => {
    const wake = () => resume(Effect.void)
    waiters.add(wake)
    hasWaiters.openUnsafe()
    return Effect.sync(() => waiters.delete(wake))
  })
  const transition = (next: typeof behind) =>
    Effect.sync(() => {
      behind = next
      const woken = Array.from(waiters)
      waiters.clear()
      for (const wake of woken) wake()
    })

  const check = stateFor({ consistency: "bounded", maxLag: "2 seconds", timeout: "3 seconds" })
  const onBehind = Effect.fnUntraced(function* (error: Unavailable) {
    yield* Effect.logWarning(
      `this node may be missing changes, so ${consequence}: ${error.message}`
    )
    yield* transition({ error: asTransient(error), sinceMs: nowMs() })
    yield* Effect.eventually(Effect.delay(check, "200 millis"))
    yield* Effect.logInfo("this node follows the log again")
    yield* transition(undefined)
  })
  yield* Effect.gen(function* () {
    yield* hasWaiters.await
    yield* Effect.sleep("1 second")
    if (waiters.size === 0) hasWaiters.closeUnsafe()
    else yield* check.pipe(Effect.catch(onBehind))
  }).pipe(Effect.forever({ disableYield: true }), Effect.forkScoped)

  return (graceMs) =>
    Effect.suspend(() => {
      if (behind === undefined) return nextTransition
      const { error, sinceMs } = behind
      const leftMs = sinceMs + graceMs - nowMs()
      return leftMs <= 0
        ? Effect.fail(error)
        : Effect.timeoutOrElse(nextTransition, {
            duration: Duration.millis(leftMs),
            orElse: () => Effect.fail(error)
          })
    }).pipe(Effect.forever({ disableYield: true }))
})

/** Whatever keeps this node behind, another may serve. So the reason is one for which it redirects. */
const asTransient = (error: Unavailable) =>
  error.reason === "NoLeader" || error.reason === "NoQuorum"
    ? error
    : new Unavailable({ reason: "Behind" })
