/**
 * The option `crossSiteForms`: the paths to which a page of any site may post (GW74).
 *
 * It lists no origins, because a browser sends `Origin: null` after a redirect or under `no-referrer`. Any site can
 * therefore forge such a request, so it has no login, and its response no CORS headers.
 */
import * as Service from "@distri/rpc/service/Service"
import * as Effect from "effect/Effect"
import type { GatewayOptions } from "../GatewayOptions.ts"
import { anonymous, guest } from "../auth.ts"
import type { Exchange } from "./exchange.ts"
import type { Route } from "./route.ts"

export const make = (
  { accounts, authenticate, crossSiteForms = [], routes }: GatewayOptions,
  services: ReadonlyArray<Service.Any>
) => {
  const hasLogin = typeof authenticate === "function"
  const [ofServices, ofRoutes] = [new Set<string>(), new Set<string>()]
  for (const given of crossSiteForms) {
    const refuse = (issue: string) =>
      new TypeError(`"${given}" in the option crossSiteForms ${issue}`)
    if (!/^\/[^?*\s]*$/.test(given)) throw refuse(`is no path; write it like "/login/callback"`)
    const path = withoutSlash(given).replaceAll(/:(\w+)/g, "{$1}")
    const service = services
      .map(Service.optionsOf)
      .find(({ http }) => http?.method === "POST" && http.path === path)
    if (service === undefined && ((routes ?? accounts) === undefined || path.includes("{")))
      throw refuse(
        "is neither the POST route of a service, nor a path without parameters of the option routes"
      )
    if (service !== undefined && hasLogin && !service.isUserOptional)
      throw refuse(
        "needs a login, which a form of another site never has; make the user of its service optional"
      )
    const paths = service === undefined ? ofRoutes : ofServices
    paths.add(path)
  }
  return {
    lists: ({ method, path }: Pick<Route, "method" | "path">) =>
      method === "POST" && ofServices.has(path),
    admits: ({ path, request }: Exchange, route: Route | undefined) =>
      request.method === "POST" &&
      (route ? ofServices.has(route.path) : ofRoutes.has(withoutSlash(path))),
    /** In place of the program's own, which would believe the visitor's cookies. */
    authenticate: () => Effect.succeed(hasLogin ? guest : anonymous)
  }
}

const withoutSlash = (path: string) => path.replace(/(?<=.)\/$/, "")
