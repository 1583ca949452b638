/** Logs that the subscriptions of a client stand still: once for an outage, however many they are (DB31). */
import * as Effect from "effect/Effect"

/** Longer than an election, or a move to another node. */
const warnAfter = "10 seconds"

/** Wraps the time in which one subscription looks for a node. */
export type OutageLog = <A, E>(search: Effect.Effect<A, E>) => Effect.Effect<A, E>

/** `what` names the subscriptions in the warning. */
export const makeOutageLog = (what: string): OutageLog => {
  let overdue = 0
  const report = Effect.acquireUseRelease(
    Effect.suspend(() =>
      overdue++ > 0
        ? Effect.void
        : Effect.logWarning(
            `the ${what} of this client stand still, unserved for 10 s; check its network and login, and "distri stats" for a majority and heavy users`
          )
    ),
    () => Effect.never,
    () => Effect.sync(() => overdue--)
  )
  return (search) => Effect.raceFirst(search, Effect.delay(report, warnAfter))
}
