/** What a node does with a request for the database that it cannot answer itself: another one may. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { ReadError } from "../DatabaseError.ts"
import { elsewhereMinMs } from "./retryPolicy.ts"
import { LogMember, noCloud } from "../../log/LogMember.ts"
import type { Unavailable } from "../../log/ReplicatedLog.ts"
import { redirect, timeLeft } from "../../rpc/RequestContext.ts"

/** Asks with the time that its caller leaves. */
export const serveRead = <A, E extends ReadError>(
  ask: (options: { readonly timeout: Duration.Duration }) => Effect.Effect<A, E>
) =>
  Effect.flatMap(timeLeft, (left) =>
    ask({ timeout: Duration.min(left, waitMax) }).pipe(
      Effect.tapError((error: ReadError) =>
        error._tag === "Unavailable" ? redirectUnavailable(error) : Effect.void
      )
    )
  )

/** How long a read waits for the version it needs. What its caller has seen may have been lost. */
const waitMax = Duration.seconds(5)

/**
 * What did not happen here may happen at another node: this one may be cut off from the others, or
 * have stopped for good. A caller with no time left for that gets the reason. `started`: some of the request
 * may have happened.
 */
export const redirectUnavailable = Effect.fnUntraced(function* (
  { reason }: Unavailable,
  started = false
) {
  if (reason === "Joining") {
    const member = yield* Effect.serviceOption(LogMember)
    const missing = member._tag === "Some" ? member.value.missing() : []
    const why =
      missing.length > 0
        ? noCloud(missing)
        : "its copy of the database has not caught up with the log"
    return yield* redirect(why, { started })
  }
  if (reason === "LogRegressed" || reason === "WrongCluster" || reason === "Unsupported")
    return yield* redirect(`its copy of the database has stopped (${reason})`, { started })
  const left = yield* timeLeft
  if (elsewhere.includes(reason) && Duration.isGreaterThan(left, leftMin))
    return yield* redirect(`its part of the log cannot say (${reason})`, { started })
})

/**
 * What is in doubt here can be asked about at any node, and takes effect once: by the number or the key
 * that it has. Here it waited for a leader, and found none.
 */
export const redirectAmbiguous = Effect.gen(function* () {
  const left = yield* timeLeft
  if (Duration.isGreaterThan(left, leftMin))
    return yield* redirect("it cannot say whether a write took effect", { started: true })
})

const leftMin = Duration.millis(elsewhereMinMs)

const elsewhere: ReadonlyArray<Unavailable["reason"]> = [
  "NoLeader",
  "NoQuorum",
  "Behind",
  "Stopping"
]
