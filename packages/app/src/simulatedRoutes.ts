/** Lets `distri check` find the routes of an application, and send requests to them (SIM69). */
import type { OpenRoutes } from "@distri/core/cloud/Simulator"
import { Gateway } from "@distri/gateway"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { HttpRouter } from "effect/http/HttpRouter"
import * as Layer from "effect/Layer"
import type { AnyLayer } from "./parts.ts"

/** `gatewayWith` makes the application's gateway with other routes. */
export const openRoutes = (routes: AnyLayer, gatewayWith: (routes: AnyLayer) => Layer.Any) =>
  Effect.gen(function* () {
    const names: Array<string> = []
    const noting = Layer.effect(
      HttpRouter,
      HttpRouter.useSync((router) => listing(router, names))
    )
    const context = yield* Layer.build(
      gatewayWith(Layer.provide(routes, noting)) as Layer.Layer<Gateway>
    )
    const { fetch, url } = Context.get(context, Gateway)
    return { names, send: (path: string, init: object) => fetch!(new Request(url + path, init)) }
  }) as OpenRoutes

/** A router does not tell its routes, so this one notes each that is added. */
const listing = (router: HttpRouter, names: Array<string>, prefix = ""): HttpRouter => ({
  ...router,
  prefixed: (more) => listing(router.prefixed(more), names, prefix + more),
  add: (method, path, ...rest) => {
    names.push(`${method} ${prefix}${path}`)
    return router.add(method, path, ...rest)
  },
  addAll: (routes) => {
    names.push(...routes.map(({ method, path }) => `${method} ${prefix}${path}`))
    return router.addAll(routes)
  }
})
