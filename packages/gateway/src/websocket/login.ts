/**
 * Keeps the login of an open WebSocket current (GW15), and tells whether a call is of its user (UI5).
 *
 * A page offers a new token when it has one, or when it is asked because the last is no longer accepted. Without a
 * token of the same user the login *ends*: the connection takes no new request and its streams end, but its running
 * calls are answered. A check that gets no answer is repeated (FA26).
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import { hash } from "node:crypto"
import type { IncomingHttpHeaders } from "node:http"
import type { User } from "../GatewayOptions.ts"
import { anonymous, type Auth, type Forwarded, guest, patiently, recheckAfter } from "../auth.ts"
import { makeChain } from "./chain.ts"
import * as Wire from "./wire.ts"

const protocolHeader = "sec-websocket-protocol"
const renewalTimeout = "10 seconds"
/** A page disconnects when it has its last reply. This is the time for that reply to arrive. */
const lastReplyGrace = "5 seconds"

export class Login {
  /** As of the latest check. */
  user: User
  /** From the request that opened the connection. */
  readonly headers: Forwarded
  readonly ended = Latch.makeUnsafe(false)
  /** Closed while a token that the page has offered awaits its check. */
  readonly checked = Latch.makeUnsafe(true)
  readonly inOrder = makeChain()
  runningCalls = 0
  readonly #auth: Auth
  readonly #request: IncomingHttpHeaders
  readonly #tag: string
  /** The header with the token that was last accepted. */
  #protocols: string | undefined
  /** The same with the page's latest token. */
  #offered: string | undefined
  readonly #hasOffer = Latch.makeUnsafe(false)

  constructor(user: User, headers: Forwarded, auth: Auth, request: IncomingHttpHeaders) {
    this.user = user
    this.headers = headers
    this.#auth = auth
    this.#request = request
    this.#tag = tagOf(user)
    this.#protocols = this.#offered = request[protocolHeader]
  }

  /** Takes a text message of the page. Returns whether it may send one. */
  readonly offer = (protocols: string): boolean => {
    if (!Wire.offers(Wire.renewal, this.#request[protocolHeader])) return false
    this.#offered = protocols
    if (!this.ended.isOpen()) this.checked.closeUnsafe()
    this.#hasOffer.openUnsafe()
    return true
  }

  /** An invalid token and that of another user get the same answer, so that a page cannot try tokens here. */
  owns({ token, user = this.#tag }: Wire.Claim) {
    if (user !== this.#tag) return Effect.succeed(false)
    if (token !== undefined && token !== (Wire.tokenIn(this.#protocols) ?? ""))
      return Effect.map(this.#sameUser(Wire.protocolsFor(token).join()), Boolean)
    return this.#auth.isCounted(this.user)
      ? Effect.map(this.#sameUser(this.#protocols), Boolean)
      : Effect.succeed(true)
  }

  /** Another user must not inherit the open streams, and neither must a guest. */
  #sameUser(protocols: string | undefined) {
    return this.#auth.authenticate({ ...this.#request, [protocolHeader]: protocols }, true).pipe(
      Effect.map((user) => (tagOf(user) === this.#tag ? user : undefined)),
      Effect.catchIf(
        ({ status }) => status === 401,
        () => Effect.undefined
      )
    )
  }

  /** Completes when the login has ended and its calls are answered. */
  keepCurrent(send: (text: string) => void) {
    return Effect.gen({ self: this }, function* () {
      yield* this.#whileAccepted(send).pipe(
        Effect.catchDefect((defect) =>
          Effect.logError("authenticate failed for a WebSocket", defect)
        ),
        Effect.ignore
      )
      yield* this.ended.open
      yield* this.checked.open
      yield* Effect.repeat(Effect.void, {
        until: () => this.runningCalls === 0,
        schedule: Schedule.spaced("100 millis")
      })
      yield* Effect.sleep(lastReplyGrace)
    })
  }

  #whileAccepted(send: (text: string) => void) {
    return Effect.gen({ self: this }, function* () {
      let isRefused = false
      for (;;) {
        yield* Effect.timeoutOption(this.#hasOffer.await, recheckAfter)
        let isOffer = false
        let protocols: string | undefined
        const check = Effect.suspend(() => {
          isOffer = this.#hasOffer.closeUnsafe() || isOffer
          return this.#sameUser((protocols = this.#offered))
        })
        // After a refusal, the streams that are still open belong to a login that is known to have ended.
        const user: User | undefined = yield* isRefused ? check : patiently(check)
        isRefused = user === undefined
        if (user !== undefined) {
          this.user = user
          this.#protocols = protocols
          if (isOffer) greet(send, protocols, user)
          if (!this.#hasOffer.isOpen()) yield* this.checked.open
        } else if (isOffer || !Wire.offers(Wire.renewal, protocols)) return
        else {
          send(Wire.renewal)
          yield* Effect.timeout(this.#hasOffer.await, renewalTimeout)
        }
      }
    })
  }
}

/** A hash, because the program may keep its ids from pages. */
const tagOf = (user: User) =>
  user === guest || user === anonymous
    ? Wire.nobody
    : hash("sha256", user.id, "base64url").slice(0, 22)

/** `user` is undefined if the login is refused. */
export const greet = (send: (text: string) => void, protocols?: string, user?: User): void => {
  const greeting: Wire.Greeting = {
    token: Wire.tokenIn(protocols) ?? "",
    user: user && tagOf(user)
  }
  send(JSON.stringify(greeting))
}
