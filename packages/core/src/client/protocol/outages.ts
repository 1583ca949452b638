/** Logs that the subscriptions of a client stand still: once for an outage, however many they are (DB31). */
import * as Effect from "effect/Effect"

/** Longer than an election, or a move to another node. */
const warnAfter = "10 seconds"

/** Wraps the time in which one subscription looks for a node. */
export type OutageLog = <A, E>(search: Effect.Effect<A, E>) => Effect.Effect<A, E>

/** `what` names the subscriptions in the warning. */
export const makeOutageLog = (what: string): OutageLog => {
  let [searching, hasWarned] = [0, false]
  const report = Effect.suspend(() => {
    if (hasWarned) return Effect.never
    hasWarned = true
    return Effect.logWarning(
      `the ${what} of this client stand still, unserved for 10 s; check its network and login, and "distri stats" for a majority and heavy users`
    ).pipe(Effect.andThen(Effect.never))
  })
  // The outage lasts while any subscription searches, also one that has noticed it late.
  return (search) =>
    Effect.acquireUseRelease(
      Effect.sync(() => searching++),
      () => Effect.raceFirst(search, Effect.delay(report, warnAfter)),
      () => Effect.sync(() => (hasWarned = --searching > 0 && hasWarned))
    )
}
