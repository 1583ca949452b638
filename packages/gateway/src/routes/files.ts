/**
 * Serves the folder of the option `files` (GW75). Effect's static server evaluates conditions and ranges.
 *
 * A file's validator is a hash of its content, and it has no `Last-Modified`: reproducible images give all files of
 * all releases one date, and other builds give one file another date on each machine.
 */
import { Simulator } from "@distri/core/cloud/Simulator"
import * as Cache from "effect/Cache"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { FileSystem } from "effect/FileSystem"
import * as Headers from "effect/http/Headers"
import * as HttpMiddleware from "effect/http/HttpMiddleware"
import { HttpPlatform } from "effect/http/HttpPlatform"
import * as HttpRouter from "effect/http/HttpRouter"
import { HttpServerRequest } from "effect/http/HttpServerRequest"
import * as Response from "effect/http/HttpServerResponse"
import * as HttpStaticServer from "effect/http/HttpStaticServer"
import * as Mime from "effect/http/Mime"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as PlatformError from "effect/PlatformError"
import * as Stream from "effect/Stream"
import { createHash } from "node:crypto"
import { stat } from "node:fs/promises"
import { extname, resolve } from "node:path"
import type { GatewayOptions } from "../GatewayOptions.ts"
import { bytesType, isNavigation } from "../http/exchange.ts"
import { sentTargetOf } from "../http/nodeExchange.ts"

/** A name that begins with a dot, such as `.env`, in any spelling of a URL. */
const hidden = /^[^?]*(?:\/|\\|%2f|%5c)(?:\.|%2e)(?!well-known\/)/i

/** Those that Effect's table lacks, or has in a form that browsers refuse. */
const moreTypes: Readonly<Record<string, string>> = {
  ".cjs": "text/javascript",
  ".docx": "application/vnd.openxmlformats-officedocument.wordprocessingml.document",
  ".ico": "image/x-icon",
  ".m3u8": "application/vnd.apple.mpegurl",
  ".xlsx": "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
}

const pathOf = (url: string) => url.split("?", 1)[0]!

const typeOf = (path: string) =>
  moreTypes[extname(path).toLowerCase()] ?? Option.getOrUndefined(Mime.getType(path))

/** A path of the page may have dots too. An email address may even end like a file, unlike `logo@2x.png`. */
const isAsset = (path: string) =>
  typeOf(path) !== undefined && !/(?:@|%40)[a-z][\w.-]*$/i.test(path)

/** Whether the request gets `index.html` if no file has its path. */
const fallsBack = (request: HttpServerRequest) =>
  isNavigation(request) && !isAsset(pathOf(request.url))

const notFound = Effect.succeed(Response.empty({ status: 404 }))

/** With it, `distri dev` names the folder that Vite serves in its place, and the gateway hands a request back (DA23). */
const pageHeader = "distri-page"

const handBack = (request: HttpServerRequest) =>
  Response.empty({
    headers: { [pageHeader]: request.url, "distri-page-fallback": String(fallsBack(request)) }
  })

/** The program's own routes, and the files on the paths that those leave. */
export const withFiles = Effect.fnUntraced(function* (
  { files, routes }: GatewayOptions,
  basePath: string
) {
  // The simulator cannot wait for a real disk.
  if (!files || (yield* Simulator) !== undefined) return routes
  const root = resolve(files)
  const found = yield* Effect.promise(() => stat(root).catch(() => undefined))
  const isUnderDev = Boolean(process.env.DISTRI_UNDER_DEV)
  if (!found?.isDirectory() && !isUnderDev)
    yield* Effect.logWarning(`the option files names ${root}, which is no folder; build the page`)
  const route = HttpRouter.use(
    Effect.fnUntraced(function* (router) {
      const serve = yield* makeServer(root)
      const compress = HttpMiddleware.compression({ algorithms: ["gzip"] })
      yield* router.add("GET", "/*", (request) =>
        isUnderDev && request.headers[pageHeader] === encodeURIComponent(root)
          ? Effect.succeed(handBack(request))
          : compress(
              Effect.map(serve(request), (response) => complete(request, response, basePath))
            )
      )
      // No route, since that would collide with a wildcard of the program.
      yield* router.addGlobalMiddleware(
        Effect.catchIf(
          (error) => Object(error).reason?._tag === "RouteNotFound",
          (error) =>
            HttpServerRequest.use((request) =>
              Effect.flatMap(serve(request.modify({ headers: Headers.empty })), ({ status }) =>
                status === 404 ? Effect.fail(error) : Effect.succeed(toOtherMethod(request))
              )
            )
        )
      )
    })
  )
  // The fallback provides the router and the platform.
  return Layer.merge(routes ?? Layer.empty, route) as unknown as Layer.Layer<never>
})

const makeServer = Effect.fnUntraced(function* (root: string) {
  const [fs, platform] = [yield* FileSystem, yield* HttpPlatform]
  const etagOf = yield* makeEtags(fs)
  // A browser asks whether its copy is current, so a deploy shows at once.
  const serve = yield* HttpStaticServer.make({ root, cacheControl: "no-cache" }).pipe(
    Effect.provideService(FileSystem, { ...fs, stat: (path) => orNotFound(fs.stat(path)) }),
    Effect.provideService(HttpPlatform, {
      ...platform,
      fileResponse: (path, options) =>
        Effect.zipWith(platform.fileResponse(path, options), etagOf(path), (response, etag) =>
          Response.setHeader(Response.removeHeader(response, "last-modified"), "etag", etag)
        ).pipe(orNotFound)
    })
  )
  const find = (request: HttpServerRequest) =>
    serve.pipe(
      Effect.provideService(HttpServerRequest, request),
      Effect.catchReason("HttpServerError", "RouteNotFound", () => notFound)
    )
  return (request: HttpServerRequest) =>
    hidden.test(request.url)
      ? notFound
      : Effect.filterOrElse(
          find(request),
          ({ status }) => status !== 404 || !fallsBack(request),
          () => find(request.modify({ url: "/index.html" }))
        )
})

const makeEtags = Effect.fnUntraced(function* (fs: FileSystem) {
  const etags = yield* Cache.makeWith(
    ({ path }: { readonly path: string; readonly stamp: string }) =>
      Stream.runFold(
        fs.stream(path),
        () => createHash("sha256"),
        (hash, chunk) => hash.update(chunk)
      ).pipe(Effect.map((hash) => `"${hash.digest("base64url").slice(0, 22)}"`)),
    { capacity: 10_000, timeToLive: (exit) => (Exit.isSuccess(exit) ? Infinity : 0) }
  )
  // No program can set `ctime`, which `FileSystem` does not report.
  return (path: string) =>
    Effect.flatMap(
      Effect.promise(() => stat(path).catch(() => undefined)),
      (info) => Cache.get(etags, { path, stamp: `${info?.ino} ${info?.size} ${info?.ctimeMs}` })
    )
})

/** The errors of a path that no file can have. */
const impossible = new Set(["EILSEQ", "EINVAL", "EISDIR", "ELOOP", "ENAMETOOLONG", "ENOTDIR"])

const orNotFound = Effect.mapError((error: PlatformError.PlatformError) =>
  impossible.has(Object(error.reason.cause).code)
    ? PlatformError.systemError({ _tag: "NotFound", module: "FileSystem", method: "stat" })
    : error
)

const complete = (
  { headers, originalUrl, source, url }: HttpServerRequest,
  response: Response.HttpServerResponse,
  basePath: string
) => {
  const path = pathOf(url)
  // The relative links of a folder's page need its slash, also at `basePath` itself.
  const isBase = path === "/" && !/^[^?]*\/(?:\?|$)/.test(sentTargetOf(source) ?? originalUrl)
  if (response.status === 301 || (isBase && basePath !== "" && response.status !== 404)) {
    const folder = `${path}/`.replace(/^\/+/, "/").replaceAll("\\", "%5C")
    return Response.redirect(basePath + folder + url.slice(path.length), { status: 301 })
  }
  // A 304 repeats the headers of the 200, whose `ETag` is weak if it was compressed.
  const weak = `W/${response.headers["etag"]}`
  return Response.setHeaders(response, {
    vary: isAsset(path) ? "accept-encoding" : "accept, accept-encoding",
    ...(response.headers["content-type"] === bytesType && {
      "content-type": typeOf(path)?.replace(/^text\/.*/, "$&; charset=utf-8") ?? bytesType
    }),
    ...(response.status === 304 && headers["if-none-match"]?.includes(weak) && { etag: weak })
  })
}

const toOtherMethod = ({ method }: HttpServerRequest) =>
  Response.empty({
    status: method === "OPTIONS" ? 204 : 405,
    headers: { allow: "GET, HEAD, OPTIONS" }
  })
