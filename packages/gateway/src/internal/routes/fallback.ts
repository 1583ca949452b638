/** Serves the application's routes (`GatewayOptions.routes`) with Effect's HTTP server. */
import type { layerHttpServices } from "@effect/platform-node/NodeHttpServer"
import * as ByteSize from "effect/ByteSize"
import * as Effect from "effect/Effect"
import { MaxBodySize } from "effect/http/HttpIncomingMessage"
import * as HttpRouter from "effect/http/HttpRouter"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as Layer from "effect/Layer"
import { notFound } from "../http/dispatcher.ts"
import type { Exchange } from "../http/exchange.ts"
import type { Problem } from "../http/problem.ts"
import { failTooLarge } from "../http/requestBody.ts"
import { importCommonJs } from "../importCommonJs.ts"
import type { Settings } from "../settings.ts"

/** The services that a layer of routes requires, and that the gateway does not provide. */
export type Requirements<R> = Exclude<
  HttpRouter.Request.Without<R> | HttpRouter.Request.Only<"Requires" | "GlobalRequires", R>,
  HttpRouter.HttpRouter | Layer.Success<typeof layerHttpServices>
>

/** Builds `routes`, and returns a handler that serves one request and ends when its response closes. */
export const make = Effect.fnUntraced(function* (
  routes: Layer.Layer<never>,
  { formatError, limits: { bodyBytesMax } }: Settings
) {
  const notFoundResponse = HttpServerRequest.use(({ url }) =>
    Effect.map(formatError(notFound(url)), ({ json, status, type }) =>
      HttpServerResponse.text(json, { status, contentType: type })
    )
  )
  // This module imports `ws`.
  const NodeHttpServer = yield* importCommonJs(() => import("@effect/platform-node/NodeHttpServer"))
  const platform = yield* Layer.build(NodeHttpServer.layerHttpServices)
  const routeRequest = yield* Effect.provide(HttpRouter.toHttpEffect(routes), platform)
  const app = routeRequest.pipe(
    // Replaces a 404 that has no body with the gateway's own 404.
    Effect.filterOrElse(
      ({ body, status }) => status !== 404 || body._tag !== "Empty",
      () => notFoundResponse
    ),
    Effect.catchReason("HttpServerError", "RouteNotFound", () => notFoundResponse),
    Effect.provideService(MaxBodySize, ByteSize.bytes(bodyBytesMax)),
    Effect.provide(platform)
  )
  const handle = yield* NodeHttpServer.makeHandler(app, { scope: yield* Effect.scope })
  return ({ request, response }: Exchange): Effect.Effect<void, Problem> =>
    Number(request.headers["content-length"]) > bodyBytesMax
      ? failTooLarge(bodyBytesMax)
      : Effect.callback((resume) => {
          // The gateway handles `checkContinue` itself, so Node.js does not send `100 Continue`.
          if (request.headers.expect !== undefined) response.writeContinue()
          response.once("close", () => resume(Effect.void))
          handle(request, response)
        })
})
