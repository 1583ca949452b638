/**
 * Knows as whom a page calls, so that a call takes effect as the user who made it, or not at all (UI5).
 *
 * A token function and a cookie both give the credential of whoever is logged in now, and only the gateway knows
 * whose that is. So it greets each connection with its user, and each call *claims* that user. A call that is made
 * with a token which may be somebody else's claims the token. `websocket/login.ts` checks the claims.
 */
import type { Claimant } from "@distri/rpc/calls/Interceptor"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Wire from "../websocket/wire.ts"
import { Outbox } from "./Outbox.ts"
import { haveSameSubject, type Source, Tokens } from "./Tokens.ts"

export interface Options {
  /** Keeps the order of mutations from one session to the next. */
  readonly outbox?: Outbox
  /** With it, the session stays that of its first user, and tells when somebody else has logged in. */
  readonly onOtherUser?: () => void
}

/** An open WebSocket. */
export interface Socket {
  /** Whether the gateway has accepted its login. */
  isGreeted: boolean
  /** Passes on a token, unless the gateway has it. */
  readonly offer: (token: string) => void
}

/** A token function that takes longer counts as failed, and the call as that of the last user. */
const askTimeout = "10 seconds"
/** Between two checks of the token. A function may render the page, and so cause the next. */
const [checkMinMs, checkMaxMs] = [1000, 30_000]
/** A claim has to leave room for other headers. */
const fits = (token: string) => token.length <= 6000

type Claiming = Effect.Effect<() => Wire.Claim>

/** With its session, since a token must not reach another gateway that the same fiber calls. */
const Pinned = Context.Reference<readonly [Session, Claiming] | undefined>(
  "@distri/gateway/Pinned",
  {
    defaultValue: () => undefined
  }
)

export class Session {
  readonly tokens: Tokens
  readonly outbox: Outbox
  socket: Socket | undefined
  /** The token that a session keeps when it is over. */
  #finalToken: string | undefined
  readonly #onOtherUser: Options["onOtherUser"]
  /** Each user has an object of their own, which the calls keep. `user` is unknown until a greeting. */
  #login: { user?: string; token?: string } = {}
  readonly #hasDoubt = Latch.makeUnsafe(false)
  #checkAfterMs = checkMinMs

  constructor(token: Source, { onOtherUser, outbox = new Outbox() }: Options = {}) {
    this.tokens = new Tokens(token)
    this.outbox = outbox
    this.#onOtherUser = onOtherUser
  }

  /** Set when the page has gone on to another session. The token function then speaks of that one. */
  get isOver(): boolean {
    return this.#finalToken !== undefined
  }

  set isOver(isOver: boolean) {
    this.#finalToken = isOver ? (this.#login.token ?? this.tokens.last) : undefined
  }

  /** The token for a connection. The session may end while the function is asked. */
  readonly token: Effect.Effect<string, unknown> = Effect.gen({ self: this }, function* () {
    if (!this.tokens.canRenew) return yield* this.tokens.current
    const token = this.#finalToken ?? (yield* this.tokens.current)
    return this.#finalToken ?? token
  })

  get #mayAsk(): boolean {
    return this.tokens.canRenew && !this.isOver
  }

  /** Nothing tells a page that its token function has another answer, so it keeps asking (UI8). */
  readonly watch: Effect.Effect<never> = Effect.gen({ self: this }, function* () {
    yield* Effect.sleep(checkMinMs)
    yield* Effect.timeoutOption(this.#hasDoubt.await, this.#checkAfterMs - checkMinMs)
    this.#hasDoubt.closeUnsafe()
    this.#checkAfterMs = Math.min(2 * this.#checkAfterMs, checkMaxMs)
    if (this.#mayAsk) this.#offer(yield* Effect.timeout(this.tokens.current, askTimeout))
  }).pipe(Effect.ignoreCause, Effect.forever)

  /** Lets `watch` ask now. */
  doubt(): void {
    this.#hasDoubt.openUnsafe()
  }

  /** The gateway ends the connection if the token has another user. */
  #offer(token: string): void {
    if (this.isOver) return
    if (this.#onOtherUser && haveSameSubject(token, this.#login.token) === false)
      this.#onOtherUser()
    else this.socket?.offer(token)
  }

  onGreeting({ token, user }: Wire.Greeting): void {
    if (token === "") {
      this.#checkAfterMs = checkMinMs
      this.doubt()
    }
    const known = this.#login.user
    if (known !== undefined && known !== user) {
      if (this.#onOtherUser === undefined) this.#login = {}
      else return user === undefined || this.isOver ? undefined : this.#onOtherUser()
    }
    // The cookie may already be that of the next user.
    if (user !== undefined && !(this.isOver && token === ""))
      Object.assign(this.#login, { user, token })
  }

  /** The claim of the last user. It is a function, because the first greeting may come after the call. */
  #lastUser(): () => Wire.Claim {
    const login = this.#login
    return () => ({ user: login.user ?? Wire.nobody })
  }

  /** For a call that is made now, and reaches the client later. */
  readonly pin = (): (<A, E>(call: Effect.Effect<A, E>) => Effect.Effect<A, E>) =>
    Effect.provideService(Pinned, [this, Fiber.join(Effect.runFork(this.claim))])

  /** For an operation of several calls. It does not wait for the token, since it has yet to copy its arguments. */
  readonly pinned: Claimant["pinned"] = (operation, claim) =>
    Effect.flatMap(
      Effect.forkDetach(claim ? Effect.succeed(claim) : this.claim, { startImmediately: true }),
      (asking) => Effect.provideService(operation, Pinned, [this, Fiber.join(asking)])
    )

  /** The claim of a call that is made now. */
  readonly claim: Claiming = Pinned.use((pinned) => {
    if (pinned?.[0] === this) return pinned[1]
    const lastUser = this.#lastUser()
    if (!this.#mayAsk) return Effect.succeed(lastUser)
    const known = this.#login.token
    const isClaimed = (token: string) => fits(token) && !haveSameSubject(token, known)
    let ifNoAnswer = lastUser
    return Effect.gen({ self: this }, function* () {
      const token = yield* this.tokens.ask
      if (token === "" && known) {
        // It may be a logout, so the call is the last user's only if the next token is, too.
        const next = this.tokens.next()
        ifNoAnswer = () => ({ ...lastUser(), ...(isClaimed(next.token) && next) })
        // Some libraries have no token while the page is offline.
        if (this.socket === undefined || (yield* this.tokens.current) !== "") return ifNoAnswer
      }
      this.#offer(token)
      if (!isClaimed(token)) return lastUser
      // The results of a session with one user would not show the write of another (UI7). And a function that
      // has never had a token may stand beside a cookie.
      const keepsUser = this.#onOtherUser !== undefined || (token === "" && !known)
      return () => ({ ...(keepsUser && lastUser()), token })
    }).pipe(
      Effect.timeout(askTimeout),
      Effect.catchCause(() => Effect.succeed(ifNoAnswer))
    )
  })
}
