/** Serves the folder of the option `files`. */
import { Simulator } from "@distri/core/cloud/Simulator"
import * as Effect from "effect/Effect"
import * as HttpMiddleware from "effect/http/HttpMiddleware"
import * as HttpRouter from "effect/http/HttpRouter"
import * as HttpServerRespondable from "effect/http/HttpServerRespondable"
import * as HttpServerResponse from "effect/http/HttpServerResponse"
import * as HttpStaticServer from "effect/http/HttpStaticServer"
import * as Layer from "effect/Layer"
import { stat } from "node:fs/promises"
import { resolve } from "node:path"
import type { GatewayOptions } from "../../GatewayOptions.ts"

/** A name that begins with a dot, such as `.env`, in any spelling of a URL. */
const hidden = /^[^?]*(?:\/|\\|%2f|%5c)(?:\.|%2e)(?!well-known\/)/i

/** The program's own routes, and the files on the paths that those leave. */
export const withFiles = Effect.fnUntraced(function* ({ files, routes }: GatewayOptions) {
  // The simulator cannot wait for a real disk.
  if (!files || (yield* Simulator) !== undefined) return routes
  const root = resolve(files)
  const found = yield* Effect.promise(() => stat(root).catch(() => undefined))
  if (!found?.isDirectory())
    yield* Effect.logWarning(`the option files names ${root}, which is no folder; build the page`)
  const route = HttpRouter.use(
    Effect.fnUntraced(function* (router) {
      // A browser asks whether its copy is current, so a deploy shows at once.
      const serve = yield* HttpStaticServer.make({ root, spa: true, cacheControl: "no-cache" })
      const respond = HttpMiddleware.compression({ algorithms: ["gzip"] })(
        serve.pipe(Effect.catch(HttpServerRespondable.toResponse))
      )
      yield* router.add("GET", "/*", ({ url }) =>
        hidden.test(url) ? Effect.succeed(HttpServerResponse.empty({ status: 404 })) : respond
      )
    })
  )
  // The fallback provides the router and the platform.
  return Layer.merge(routes ?? Layer.empty, route) as unknown as Layer.Layer<never>
})
