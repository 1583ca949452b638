/** Serves the application's routes (`GatewayOptions.routes`) with Effect's HTTP server. */
import type { Client } from "@distri/core/Client"
import { chargeTo } from "@distri/rpc/admission/chargeFiber"
import { CurrentHeaders } from "@distri/rpc/request/Claims"
import { addressHeader } from "@distri/rpc/service/Limit"
import { CurrentRequest } from "@distri/rpc/request/RequestContext"
import type { layerHttpServices } from "@effect/platform-node/NodeHttpServer"
import * as ByteSize from "effect/ByteSize"
import * as Cause from "effect/Cause"
import type * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import { identity } from "effect/Function"
import * as Headers from "effect/http/Headers"
import { MaxBodySize } from "effect/http/HttpIncomingMessage"
import * as HttpBody from "effect/http/HttpBody"
import * as HttpEffect from "effect/http/HttpEffect"
import * as HttpRouter from "effect/http/HttpRouter"
import { causeResponse } from "effect/http/HttpServerError"
import { fromWeb, HttpServerRequest } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { Readable } from "node:stream"
import { selectHeaders } from "../auth.ts"
import { asParty, notFound } from "../http/dispatcher.ts"
import type { Exchange } from "../http/exchange.ts"
import { type About, defectProblem } from "../http/failures.ts"
import type { NodeExchange } from "../http/nodeExchange.ts"
import type { Problem } from "../http/problem.ts"
import { failTooLarge, tooLarge } from "../http/requestBody.ts"
import { WebExchange } from "../http/webExchange.ts"
import { importCommonJs } from "../importCommonJs.ts"
import type { Settings } from "../settings.ts"
import { limitNodeBody, limitWebBody, untilExcess } from "./bodyLimit.ts"

/** The services that a layer of routes requires, and that the gateway does not provide. */
export type Requirements<R> = Exclude<
  HttpRouter.Request.Without<R> | HttpRouter.Request.Only<"Requires" | "GlobalRequires", R>,
  HttpRouter.HttpRouter | Layer.Success<typeof layerHttpServices>
>

/** What the gateway provides to a layer of routes. */
export type Provided =
  | HttpRouter.HttpRouter
  | Layer.Success<typeof layerHttpServices>
  | HttpRouter.Request<"Error" | "GlobalError", unknown>
  | HttpRouter.Request<
      "Requires" | "GlobalRequires",
      Client | Layer.Success<typeof layerHttpServices>
    >

/** On a socket, the `Vary` of a response replaces the one that the check of the origin has set. */
const varyByOrigin = (response: HttpServerResponse.HttpServerResponse) => {
  const { vary } = response.headers
  return HttpServerResponse.setHeader(response, "vary", vary ? `origin, ${vary}` : "origin")
}

/** The calls that a route makes count for its visitor. */
const withAddress = Effect.provideServiceEffect(
  CurrentHeaders,
  HttpServerRequest.useSync(({ headers }) => selectHeaders([addressHeader], headers))
)

/** On a socket, a route runs in a fiber of Effect's server, which knows only Node's request. */
const exchanges = new WeakMap<object, Exchange>()

const withParty = <A, E, R>(route: Effect.Effect<A, E, R>) =>
  HttpServerRequest.use(({ source }) => asParty(exchanges.get(source)!, route))

/** The route that has failed for a request. The router's context is gone once the failure has passed all middleware. */
const failedRoutes = new WeakMap<object, HttpRouter.RouteContext["Service"]>()

/** Effect answers an unexpected failure with a 500 that has no body. This adds one, with a reference (DA33). */
const withReference =
  (random: SecureRandom["Service"], formatError: Settings["formatError"]) =>
  <A, E, R>(app: Effect.Effect<A, E, R>) =>
    Effect.catchCause(
      app,
      Effect.fnUntraced(function* (cause) {
        const [{ body, status }, { reasons }] = yield* causeResponse(cause)
        if (status !== 500 || body._tag !== "Empty" || reasons.length === 0)
          return yield* Effect.failCause(cause)
        const { source } = yield* HttpServerRequest
        const about: About = { exchange: exchanges.get(source)!, ...failedRoutes.get(source) }
        const problem = yield* Effect.flatMap(defectProblem(random, cause, about), formatError)
        const options = { status: problem.status, contentType: problem.type }
        // Effect sends a response that is a defect, and still tells its error reporters of the other reasons.
        const response = Cause.die(HttpServerResponse.text(problem.json, options))
        return yield* Effect.failCause(Cause.combine(cause, response))
      })
    )

/** In the process of a node, a route uses that node's thread (FA9). */
const charged = HttpRouter.middleware((handler) =>
  Effect.gen(function* () {
    const [matched, { party }] = [yield* HttpRouter.RouteContext, yield* CurrentRequest]
    const name = `the route ${matched.route.method} ${matched.route.path}`
    return yield* Effect.onError(
      party === undefined ? handler : chargeTo(party, name, handler),
      () => HttpServerRequest.useSync(({ source }) => void failedRoutes.set(source, matched))
    )
  })
)

/** A `Response` over a stream of Node.js, such as a file, throws an uncaught error if it is cancelled at its end. */
const withWebBody = (response: HttpServerResponse.HttpServerResponse) => {
  const { body, headers } = response
  return body._tag === "Raw" && body.body instanceof Readable
    ? response.pipe(
        HttpServerResponse.setBody(HttpBody.raw(ReadableStream.from(body.body))),
        HttpServerResponse.setHeaders(headers)
      )
    : response
}

/** Builds `routes`, and returns a handler that serves one request and ends when its response closes. */
export const make = Effect.fnUntraced(function* (
  routes: Layer.Layer<never>,
  { formatError, forwardHeaders, limits: { bodyBytesMax }, origins }: Settings
) {
  const responseOf = (problem: Problem) =>
    Effect.map(formatError(problem), ({ json, status, type }) =>
      HttpServerResponse.text(json, { status, contentType: type })
    )
  const notFoundResponse = HttpServerRequest.use(({ url }) => responseOf(notFound(url)))
  // This module imports `ws`.
  const NodeHttpServer = yield* importCommonJs(() => import("@effect/platform-node/NodeHttpServer"))
  const platform = yield* Layer.build(NodeHttpServer.layerHttpServices)
  const routeRequest = yield* Effect.provide(
    HttpRouter.toHttpEffect(Layer.provide(routes, charged.layer)),
    platform
  )
  const app = routeRequest.pipe(
    // Replaces a 404 that has no body with the gateway's own 404.
    Effect.filterOrElse(
      ({ body, status }) => status !== 404 || body._tag !== "Empty",
      () => notFoundResponse
    ),
    Effect.catchReason("HttpServerError", "RouteNotFound", () => notFoundResponse),
    untilExcess(() => responseOf(tooLarge(bodyBytesMax))),
    withReference(yield* SecureRandom, formatError),
    forwardHeaders.includes(addressHeader) ? withAddress : identity,
    Effect.provideService(MaxBodySize, ByteSize.bytes(bodyBytesMax)),
    Effect.provide(platform)
  )
  // A closing scope interrupts new requests, and first of all those that run. This one closes after the drain.
  const scope = yield* Scope.fork(yield* Effect.scope)
  const handle = yield* NodeHttpServer.makeHandler(
    withParty(origins.size > 0 ? Effect.map(app, varyByOrigin) : app),
    { scope }
  )
  const serveSocket = (exchange: NodeExchange) =>
    Effect.callback<void>((resume) => {
      const { request, response } = exchange
      exchanges.set(request, exchange)
      limitNodeBody(exchange, bodyBytesMax)
      // The gateway handles `checkContinue` itself, so Node.js does not send `100 Continue`.
      if (request.headers.expect !== undefined) response.writeContinue()
      response.once("close", () => resume(Effect.void))
      handle(request, response)
    })
  const serveWeb = (exchange: WebExchange) => {
    const { request, response } = exchange
    const source = limitWebBody(exchange.source, bodyBytesMax)
    exchanges.set(source, exchange)
    return HttpEffect.toHandled(app, ({ method }, result) =>
      Effect.contextWith((context: Context.Context<never>) =>
        response.relay(
          HttpServerResponse.toWeb(withWebBody(result), { withoutBody: method === "HEAD", context })
        )
      ).pipe(Effect.interruptible)
    ).pipe(
      Effect.provideService(
        HttpServerRequest,
        fromWeb(source).modify({ url: request.url!, headers: Headers.fromInput(request.headers) })
      ),
      // It has answered the failure already.
      Effect.ignoreCause
    )
  }
  return (exchange: Exchange): Effect.Effect<void, Problem> => {
    const received = exchange.request instanceof Readable ? exchange.request.readableLength : 0
    if (Number(exchange.header("content-length") ?? received) > bodyBytesMax)
      return failTooLarge(bodyBytesMax)
    return exchange instanceof WebExchange
      ? serveWeb(exchange)
      : serveSocket(exchange as NodeExchange)
  }
})
