/**
 * Keeps the login of an open WebSocket current (GW15).
 *
 * When its token is no longer accepted, the page is asked for a new one. Without one the login *ends*: the
 * connection takes no new request and its streams end, but its running calls are answered.
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import type { IncomingHttpHeaders } from "node:http"
import type { User } from "../../GatewayOptions.ts"
import { type Auth, type Forwarded, guest, untilRevoked } from "../auth.ts"
import { offersRenewal } from "./wire.ts"

export class Login {
  /** As of the latest check. */
  user: User
  /** From the request that opened the connection. */
  readonly headers: Forwarded
  readonly ended = Latch.makeUnsafe(false)
  runningCalls = 0

  constructor(user: User, headers: Forwarded) {
    this.user = user
    this.headers = headers
  }
}

const protocolHeader = "sec-websocket-protocol"
const renewalTimeout = "10 seconds"
/** A page disconnects when it has its last reply. This is the time for that reply to arrive. */
const lastReplyGrace = "5 seconds"

/**
 * Completes when the login has ended and its calls are answered. `askForToken` returns the page's answer, in
 * the format of the header that carried the first token.
 */
export const keepCurrent = Effect.fnUntraced(function* (
  login: Login,
  auth: Auth,
  firstHeaders: IncomingHttpHeaders,
  askForToken: Effect.Effect<string>
) {
  let headers = firstHeaders
  // A user whose cookie has ended must not go on as a guest, with the streams that are open.
  const isGuest = login.user === guest
  const authenticate = Effect.suspend(() => auth.authenticate(headers, isGuest))
  const renew = Effect.timeout(askForToken, renewalTimeout).pipe(
    Effect.flatMap((answer) => {
      headers = { ...headers, [protocolHeader]: answer }
      return authenticate
    }),
    // Another user must not inherit the open streams.
    Effect.filterOrFail(({ id }) => id === login.user.id)
  )
  const canRenew = offersRenewal(firstHeaders[protocolHeader])
  yield* authenticate.pipe(
    Effect.catchIf(
      ({ status }) => status === 401 && canRenew,
      () => renew
    ),
    Effect.map((user) => (login.user = user)),
    untilRevoked,
    Effect.catchDefect((defect) => Effect.logError("authenticate failed for a WebSocket", defect)),
    Effect.ignore
  )
  yield* login.ended.open
  yield* Effect.repeat(Effect.void, {
    until: () => login.runningCalls === 0,
    schedule: Schedule.spaced("100 millis")
  })
  yield* Effect.sleep(lastReplyGrace)
})
