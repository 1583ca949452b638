/** Authenticates and authorizes users with the program's callbacks, for HTTP and WebSocket alike. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Cookies from "effect/http/Cookies"
import * as Schedule from "effect/Schedule"
import { hash } from "node:crypto"
import type { IncomingHttpHeaders } from "node:http"
import type { CallError } from "@distri/rpc/calls/CallError"
import * as Claims from "@distri/rpc/request/Claims"
import { isSuccessExit } from "@distri/rpc/codec/values/Parts"
import * as Parts from "@distri/rpc/codec/values/Parts"
import * as Party from "@distri/rpc/request/Party"
import * as Service from "@distri/rpc/service/Service"
import * as ChannelKey from "@distri/rpc/request/ChannelKey"
import * as Verdict from "@distri/rpc/base/Verdict"
import type { Credentials, GatewayOptions, Permission, User } from "./GatewayOptions.ts"
import { invalidToken, Problem } from "./http/problem.ts"
import { tokenIn } from "./websocket/wire.ts"

export interface Auth {
  /** With `admitsGuests`, a request that has neither a token nor a user is that of `guest`. */
  readonly authenticate: (
    headers: IncomingHttpHeaders,
    admitsGuests?: boolean
  ) => Effect.Effect<User, Problem>
  /** Whether each call of this user has to be authenticated, as that of an API key with a limit. */
  readonly isCounted: (user: User) => boolean
  /** Whether a guest may call any service. */
  readonly hasGuests: boolean
  /** Comes before `denialReason` for a collection (`nodeGate.ts`). */
  readonly askGate: Effect.Effect<void, CallError>
  /** Returns the reason for denying the request, or `undefined` to allow it. */
  readonly denialReason: (user: User, permission: Permission) => string | undefined
}

/** Everybody, at a gateway without a login. */
export const anonymous: User = { id: "anonymous" }
/** Somebody who has not logged in, at a gateway that has a login. */
export const guest: User = { id: "anonymous" }

/** The headers that go with a call to the nodes. */
export type Forwarded = Claims.Claims["headers"]

/** The headers in `names`, each from the first source that has it. Undefined if there are none. */
export const selectHeaders = (
  names: ReadonlyArray<string>,
  ...sources: ReadonlyArray<IncomingHttpHeaders | undefined>
): Forwarded => {
  if (names.length === 0) return undefined
  const entries = names.flatMap((name) => {
    const value = sources.find((source) => source && Object.hasOwn(source, name))?.[name]
    return value === undefined ? [] : [[name, String(value)]]
  })
  return entries.length === 0 ? undefined : Object.fromEntries(entries)
}

/**
 * The context in which the gateway calls `service` for `user` (FN11). Without a login there is no user, not
 * even one from the gateway's own context, so the node refuses a service that needs one.
 */
export const contextFor = (
  service: Service.Any,
  user: User,
  headers: Forwarded,
  base = Context.empty()
): Context.Context<never> => {
  const definition = Service.optionsOf(service).user
  const context = headers === undefined ? base : Context.add(base, Claims.CurrentHeaders, headers)
  if (definition === undefined) return context
  return Context.add(context, definition, user === anonymous || user === guest ? undefined : user)
}

export const recheckAfter = "1 minute"

/** Repeats the access check of an open stream, until the check fails. */
export const untilRevoked = <E>(check: Effect.Effect<unknown, E>): Effect.Effect<never, E> =>
  check.pipe(Effect.delay(recheckAfter), Effect.forever)

/**
 * Repeats a check that gets no answer, as when the node with the accounts is busy: to end the connection would only add
 * to that load. It gives up after four minutes, which is five after the last check that passed (FA26).
 */
export const patiently = <A>(check: Effect.Effect<A, Problem>): Effect.Effect<A, Problem> =>
  check.pipe(
    Effect.retry({
      while: ({ status }) => status === 429 || status > 500,
      schedule: Schedule.jittered(Schedule.spaced("5 seconds"))
    }),
    Effect.timeoutOrElse({ duration: "4 minutes", orElse: () => Effect.fail(checkUnanswered) })
  )

const checkUnanswered = new Problem(
  503,
  "the login could not be checked for 5 minutes; connect again"
)

/** Undefined for somebody who has not logged in, and so counts by address. */
export const partyOf = (user: User) =>
  user === guest || user === anonymous ? undefined : Party.ofUser(user.id)

const loginRequired = new Problem(
  401,
  "log in: send a valid token (Authorization: Bearer) or cookie",
  {
    headers: { "www-authenticate": "Bearer" }
  }
)

const tokenRefused = new Problem(401, "the token is invalid or has expired; log in again", {
  headers: invalidToken
})

/** The defect of an `authenticate` that cannot decide for now. It is status 503, so nobody is logged out. */
export class LoginUnavailable extends Error {
  override readonly message = "the key of this token cannot be fetched now; try again later"
}

const failIfUnavailable = Effect.catchDefect((defect) =>
  defect instanceof LoginUnavailable
    ? Effect.fail(new Problem(503, defect.message))
    : defect instanceof Problem
      ? Effect.fail(defect)
      : Effect.die(defect)
)

const checkTimeout = "10 seconds"
const checkTimedOut = new Problem(503, "the check of the login took over 10 s; try again later")

/** Awaits the result of `authenticate`. Without a limit, a check that hangs would keep a stream open. */
const withinTimeLimit = (
  result: Effect.Effect<User | undefined, unknown> | PromiseLike<User | undefined>,
  context: Context.Context<never>
): Effect.Effect<User | undefined, Problem> => {
  const check = Effect.isEffect(result) ? result : Effect.promise(() => Promise.resolve(result))
  if (isSuccessExit(check)) return Effect.succeed(check.value)
  const fiber = Effect.runForkWith(context)(check)
  const exit = fiber.pollUnsafe()
  // Most checks never wait, and so need no timer.
  if (exit?._tag === "Success") return Effect.succeed(exit.value)
  return Effect.timeoutOrElse(failIfUnavailable(Effect.orDie(Fiber.join(fiber))), {
    duration: checkTimeout,
    orElse: () =>
      Effect.andThen(
        Effect.logWarning("the gateway's authenticate did not return within 10 s"),
        Effect.fail(checkTimedOut)
      )
  }).pipe(Effect.ensuring(Fiber.interrupt(fiber)))
}

export const make = (options: GatewayOptions, services: ReadonlyArray<Service.Any>): Auth => {
  const forGuests = new Set(
    services.filter((each) => Service.optionsOf(each).isUserOptional).map(({ _tag }) => _tag)
  )
  return {
    authenticate: authenticatorOf(options),
    isCounted: (user) => user !== guest && options.accounts?.isCounted(user) === true,
    hasGuests: forGuests.size > 0,
    askGate: Effect.void,
    denialReason: (user, permission) =>
      user === guest && !(permission.action === "call" && forGuests.has(permission.name))
        ? `log in to ${permission.action} ${permission.name}, and then connect anew`
        : denialOf(options, user, permission)
  }
}

const authenticatorOf = ({ authenticate = "anyone" }: GatewayOptions): Auth["authenticate"] =>
  authenticate === "anyone"
    ? () => Effect.succeed(anonymous)
    : (headers, admitsGuests) =>
        Effect.withFiber(({ context }) => {
          const credentials = credentialsOf(headers)
          const { token } = credentials
          return Effect.flatMapEager(
            withinTimeLimit(authenticate(credentials), context),
            (user) => {
              if (user) return Effect.succeed(checked(user))
              if (token !== undefined) return Effect.fail(tokenRefused)
              return admitsGuests ? Effect.succeed(guest) : Effect.fail(loginRequired)
            }
          )
        })

const credentialsOf = (headers: IncomingHttpHeaders): Credentials => {
  const { authorization = "", cookie } = headers
  const bearer = /^(?:bearer|token) +(\S+)$/i.exec(authorization)?.[1]
  // A browser cannot set headers on a WebSocket, so it sends the token as a subprotocol.
  const token = bearer ?? tokenIn(headers["sec-websocket-protocol"])
  return { token, cookies: Cookies.parseHeader(cookie ?? ""), headers }
}

const checked = (user: User) => {
  // An error may have an id too.
  if (typeof user.id === "string" && Verdict.slipOf(user) === undefined) return user
  throw new TypeError(
    `authenticate must return a user whose id is a string, or undefined, and returned ${Verdict.describe(user)}`
  )
}

const denialOf = ({ authorize }: GatewayOptions, user: User, permission: Permission) => {
  const decision: unknown = authorize === undefined || authorize(user, permission)
  // A promise or an effect is truthy, and must not grant access by accident.
  if (decision && decision !== true)
    throw new TypeError(
      `authorize must return true or false at once, and returned ${Verdict.describe(decision)}; look up what it needs in authenticate`
    )
  return decision ? undefined : `this user may not ${permission.action} ${permission.name}`
}

/**
 * The idempotency key that the cloud sees. All users share the gateway's identity there, so an unscoped key
 * would let one user read or block the write of another (GW5). The key of a page's channel stays that of a channel.
 */
export const scopedKey = ({ id }: User, key: string): string => {
  const inChannel = ChannelKey.parse(key)
  const scoped = hash("sha256", JSON.stringify([id, inChannel?.channel ?? key]), "base64url")
  return inChannel === undefined ? scoped : ChannelKey.format({ ...inChannel, channel: scoped })
}

const guestKeyMinLength = 20

/**
 * Why `user` may not call `service` with `key`, if so. Nothing but the key tells a guest's retry from the call of another
 * guest, who must not get its result (GW5).
 */
export const keyIssue = (service: Service.Any, user: User, key: string | undefined) => {
  if (!key || (user !== guest && user !== anonymous)) return undefined
  if ((ChannelKey.parse(key)?.channel ?? key).length >= guestKeyMinLength) return undefined
  const { output, success } = Parts.of(service)
  const hasResult = output !== undefined || success.ast._tag !== "Void"
  return hasResult && Service.optionsOf(service).repeat === "keyed"
    ? `all callers without a login share their idempotency keys, so a key needs at least ${guestKeyMinLength} characters; use a random one, such as crypto.randomUUID()`
    : undefined
}
