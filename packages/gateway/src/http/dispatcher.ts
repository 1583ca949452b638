/**
 * The pipeline of an HTTP request: routing, the Host and Origin checks, the CORS preflight, the limit on
 * concurrent requests, authentication, body decoding, authorization, and the handler.
 */
import * as Party from "@distri/rpc/request/Party"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import * as Cause from "effect/Cause"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type { User } from "../GatewayOptions.ts"
import { type Auth, guest, partyOf } from "../auth.ts"
import type { Settings } from "../settings.ts"
import { makeTelemetryMiddleware } from "../telemetry.ts"
import { eventsType, type Exchange, isNavigation } from "./exchange.ts"
import { type About, defectProblem, keepRefusal } from "./failures.ts"
import { checkHost, checkOrigin, checkProxy, preflightHeadersFor } from "./origins.ts"
import { type Failure, Problem, toProblem } from "./problem.ts"
import { failAtLimit } from "./resources.ts"
import type { Route } from "./route.ts"
import * as Router from "./router.ts"

/** Answers a request, whatever goes wrong. `isOverLimit`: the request exceeds `limits.requestsMax`. */
export type Dispatch = (exchange: Exchange, isOverLimit: boolean) => Effect.Effect<void>

/** `fallback` serves the paths that no route has. Without it, they get a 404. */
export const make = Effect.fnUntraced(function* (
  routes: ReadonlyArray<Route>,
  fallback: ((exchange: Exchange) => Effect.Effect<void, Problem>) | undefined,
  settings: Settings,
  addressOf: (exchange: Exchange) => string
) {
  const withTelemetry = yield* makeTelemetryMiddleware
  const random = yield* SecureRandom
  const routesAt = Router.make(routes)
  const withoutLogin = { ...settings.auth, authenticate: settings.crossSiteForms.authenticate }

  const serve = (
    exchange: Exchange,
    route: Route | undefined,
    isOverLimit: boolean
  ): Effect.Effect<void, Failure> => {
    const problem =
      (route?.allowsAnyHost
        ? undefined
        : (checkProxy(settings, exchange) ?? checkHost(settings, exchange))) ??
      checkOrigin(settings, exchange, route)
    if (problem !== undefined) return Effect.fail(problem)
    const preflightHeaders = preflightHeadersFor(exchange)
    if (preflightHeaders !== undefined) return exchange.sendEmpty(preflightHeaders)
    // The limit is checked after the CORS steps, so that a page of another origin can read the status.
    if (isOverLimit && !route?.isUnlimited && !exchange.body.displaceSilent())
      return failAtLimit("requestsMax")
    const refusal = route?.isUnlimited
      ? undefined
      : exchange.body.countFor(Party.ofAddress(addressOf(exchange)))
    if (refusal !== undefined) return refusal
    if (route !== undefined)
      return runRoute(exchange.isCrossSite ? withoutLogin : settings.auth, route, exchange)
    const { path, request } = exchange
    const allowedMethods = routesAt(path)
      ?.map(({ method }) => method)
      .join(", ")
    // The page may have a path `/login` beside the route `POST /login`.
    const isForPage = settings.hasFiles && isNavigation(request) && !path.startsWith("/call/")
    if (allowedMethods === undefined || isForPage)
      return fallback ? asParty(exchange, fallback(exchange)) : Effect.fail(notFound(path))
    return Effect.fail(
      new Problem(405, `${path} takes ${allowedMethods}, not ${request.method}`, {
        headers: { allow: allowedMethods }
      })
    )
  }

  const causeToProblem = Effect.fnUntraced(function* (cause: Cause.Cause<Failure>, about: About) {
    const failure = cause.reasons.find(Cause.isFailReason)
    if (failure?.error instanceof Problem) keepRefusal(failure.error, about)
    if (failure !== undefined) return toProblem(failure.error)
    return yield* defectProblem(random, cause, about)
  })

  const dispatch: Dispatch = (exchange, isOverLimit) => {
    const { method } = exchange.request
    const routeMethod = method === "HEAD" ? "GET" : method
    const route = routesAt(exchange.path)?.find((route) => route.method === routeMethod)
    if (route?.hasEvents) exchange.isEventSource = exchange.header("accept") === eventsType
    const respond = Effect.catchCause(
      Effect.suspend(() => serve(exchange, route, isOverLimit)),
      (cause) =>
        causeToProblem(cause, { exchange, route }).pipe(
          Effect.flatMap(settings.formatError),
          Effect.flatMap((response) => exchange.sendProblem(response))
        )
    )
    return withTelemetry(exchange, route, respond)
  }
  return dispatch
})

/**
 * Authenticates before it reads the body. Authorizes afterwards, because `authorize` gets the payload.
 * A route without `permissions` is public, and its handler gets no payload.
 */
const runRoute = (auth: Auth, route: Route, exchange: Exchange) => {
  const { admitsWithoutLogin, handle, permissions } = route
  const runWithout = () => asParty(exchange, handle(exchange, undefined))
  if (permissions === undefined) return runWithout()
  if (admitsWithoutLogin === undefined) return runWithLogin(auth, route, exchange)
  return Effect.flatMap(admitsWithoutLogin(exchange), (isAdmitted) =>
    isAdmitted ? runWithout() : runWithLogin(auth, route, exchange)
  )
}

/** It has every field, because a spread that adds one is far slower. */
const noRequest = { ...CurrentRequest.defaultValue(), party: undefined }

/** The calls that `effect` makes count against the shares of the request's party, up to the nodes (FA20). */
export const asParty = <A, E, R>({ body: { party } }: Exchange, effect: Effect.Effect<A, E, R>) =>
  Effect.provideService(effect, CurrentRequest, { ...noRequest, party })

/** Until its login is checked, a request counts for its address. Returns the refusal, if its user has its share. */
export const countForUser = ({ body }: Exchange, user: User) => {
  const party = partyOf(user)
  return party === undefined ? undefined : body.countFor(party)
}

const runWithLogin = (auth: Auth, route: Route, exchange: Exchange) => {
  const { admitsGuests, decode, handle, permissions = [], receive } = route
  const isOfCollection = permissions.some(({ action }) => action === "read" || action === "write")
  const asking = isOfCollection ? auth.askGate : Effect.void
  const { headers } = exchange.request
  return Effect.flatMap(asParty(exchange, auth.authenticate(headers, admitsGuests)), (user) => {
    const refusal = countForUser(exchange, user)
    if (refusal !== undefined) return refusal
    const readPayload = decode
      ? Effect.flatMapEager(exchange.body.read(), (body) =>
          isForm(exchange) ? Effect.fail(formRefused) : exchange.body.decode(decode(body, exchange))
        )
      : (receive?.(exchange) ?? Effect.void)
    return Effect.flatMapEager(readPayload, (payload) => {
      exchange.payload = payload
      const authorize = (currentUser: typeof user) => {
        for (const { action, name } of permissions) {
          const denial = auth.denialReason(
            currentUser,
            action === "call" ? { action, name, payload } : { action, name }
          )
          if (denial !== undefined) return Effect.fail(new Problem(403, denial))
        }
        exchange.user = currentUser
        return Effect.void
      }
      // A long-lived response, such as a stream, repeats both checks while it is open.
      exchange.recheck = Effect.suspend(() =>
        Effect.flatMap(auth.authenticate(headers, user === guest), (current) =>
          Effect.andThen(Effect.ignore(asking), () => authorize(current))
        )
      )
      const authorized = Effect.flatMapEager(asking, () => authorize(user))
      return Effect.flatMapEager(authorized, () => asParty(exchange, handle(exchange, payload)))
    })
  })
}

const isForm = (exchange: Exchange) => /^multipart\//i.test(exchange.header("content-type") ?? "")

const formRefused = new Problem(
  415,
  'this route takes no multipart form, since its payload has no Service.file(); send JSON, or the file itself as the body: fetch(url, { method: "POST", body: file }), or curl --data-binary @file'
)

export const notFound = (path: string) =>
  new Problem(
    404,
    `${path} matches no route of this gateway, which serves /health/live, /health/ready, /health/writes, /health/rollout, and /call/NAME, /collections/NAME and the routes of the services and collections in its options`
  )
