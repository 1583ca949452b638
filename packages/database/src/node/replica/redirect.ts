/** Redirects database requests that this node cannot serve, so that the client retries on another node. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { ReadError, WatchError, WriteError } from "../../protocol/DatabaseError.ts"
import { redirectMinMs } from "./retryPolicy.ts"
import { LogMember, noCloudMessage } from "@distri/log/protocol/LogMember"
import type { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { redirect, timeLeft } from "@distri/rpc/request/RequestContext"

/**
 * Runs a read within the request's remaining time, but at most `waitMax`. Redirects the read if this node is
 * unavailable. A preview counts as a read, and may fail with a `WriteError`.
 */
export const serveRead = <A, E extends ReadError | WatchError | WriteError>(
  read: (options: { readonly timeout: Duration.Duration }) => Effect.Effect<A, E>
) =>
  Effect.flatMap(timeLeft, (remaining) =>
    read({ timeout: Duration.min(remaining, waitMax) }).pipe(
      Effect.tapError((error: ReadError | WatchError | WriteError) =>
        error._tag === "Unavailable" ? redirectUnavailable(error) : Effect.void
      )
    )
  )

/** The longest wait for the version that a read needs. If the cloud lost data, that version never arrives. */
const waitMax = Duration.seconds(5)

/**
 * Redirects a request that failed with `Unavailable`, since this node may be partitioned or stopped while
 * others work. A redirect ends the handler, so this returns only if the caller should get the error instead,
 * for example because too little time is left. `started`: part of the request may have taken effect.
 */
export const redirectUnavailable = Effect.fnUntraced(function* (
  { reason }: Unavailable,
  started = false
) {
  if (reason === "Joining") {
    const member = yield* Effect.serviceOption(LogMember)
    const unreachableSeeds = member._tag === "Some" ? member.value.unreachableSeeds() : []
    const message =
      unreachableSeeds.length > 0
        ? noCloudMessage(unreachableSeeds)
        : "its database replica has not caught up with the log"
    return yield* redirect(message, { started })
  }
  if (reason === "LogRegressed" || reason === "WrongCluster" || reason === "Unsupported")
    return yield* redirect(`its database replica has stopped (${reason})`, { started })
  const remaining = yield* timeLeft
  if (transientReasons.includes(reason) && Duration.isGreaterThan(remaining, minTimeLeft))
    return yield* redirect(`its replicated log is unavailable (${reason})`, { started })
})

/**
 * Redirects a write whose outcome is unknown, if enough time is left. Any node can deduplicate the retry by
 * its idempotency key or by its sequence number in a session.
 */
export const redirectAmbiguous = Effect.gen(function* () {
  const remaining = yield* timeLeft
  if (Duration.isGreaterThan(remaining, minTimeLeft))
    return yield* redirect("the outcome of a write is unknown on this node", { started: true })
})

/** With less time left than this, a retry on another node is not worthwhile. */
const minTimeLeft = Duration.millis(redirectMinMs)

const transientReasons: ReadonlyArray<Unavailable["reason"]> = [
  "NoLeader",
  "NoQuorum",
  "Behind",
  "Stopping"
]
