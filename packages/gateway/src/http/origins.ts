/**
 * Keeps pages of other sites from using the gateway through a visitor's browser (GW4).
 *
 * Such a page either sends its own `Origin`, or points its own host name at the gateway (DNS rebinding) and
 * so sends a foreign `Host`. An IP address or `localhost` cannot be rebound, so it is always allowed.
 */
import type { Settings } from "../settings.ts"
import type { Exchange } from "./exchange.ts"
import { type Headers, Problem } from "./problem.ts"
import type { Route } from "./route.ts"

const addressOrLocalhost = /^(?:\d+\.\d+\.\d+\.\d+|\[[\da-f:.]+\]|localhost)(?::\d+)?$/i

export const checkHost = ({ hosts }: Settings, { request }: Exchange): Problem | undefined => {
  const { host = "" } = request.headers
  if (addressOrLocalhost.test(host)) return undefined
  const hostName = host.toLowerCase().replace(/:\d+$/, "")
  return hosts.has(hostName)
    ? undefined
    : new Problem(421, `"${host}" is not a name of this gateway; add it to the option hosts`)
}

const proxyHeaders = [
  "x-forwarded-for",
  "forwarded",
  "x-real-ip",
  "x-forwarded-host",
  "x-forwarded-proto",
  "via"
]

export const hasProxyHeader = (exchange: Exchange): boolean =>
  proxyHeaders.some((name) => exchange.header(name) !== undefined)

/** A proxy makes a loopback address public (GW80). Unless configured, nginx adds no header, but uses HTTP/1.0. */
export const checkProxy = ({ proxyHeader, proxyRefusal }: Settings, exchange: Exchange) => {
  if (proxyRefusal === undefined) return undefined
  const isForwarded =
    hasProxyHeader(exchange) ||
    exchange.request.httpVersion === "1.0" ||
    (proxyHeader !== undefined && exchange.header(proxyHeader) !== undefined)
  return isForwarded ? proxyRefusal : undefined
}

/** Rejects a cross-origin request unless `origins` or `crossSiteForms` admits it. Only the first gets CORS headers. */
export const checkOrigin = (
  { crossSiteForms, origins, tls }: Settings,
  exchange: Exchange,
  route: Route | undefined
): Problem | undefined => {
  const { request, response } = exchange
  const { host, origin } = request.headers
  if (origins.size > 0) response.setHeader("vary", "origin")
  // Even without `tls`, the gateway's own origin may be https: a proxy can terminate TLS in front of it.
  if (origin === undefined || origin === `https://${host}`) return undefined
  if (tls === undefined && !request.isHttps && origin === `http://${host}`) return undefined
  // A page under `Referrer-Policy: no-referrer` hides its origin even from itself. No page can set this header.
  if (origin === "null" && request.headers["sec-fetch-site"] === "same-origin") return undefined
  if (!origins.has(origin)) {
    exchange.isCrossSite = crossSiteForms.admits(exchange, route)
    if (exchange.isCrossSite) return undefined
    return new Problem(
      403,
      `pages of "${origin}" may not use this gateway; add it to the option origins, or for a provider's form, add its path to crossSiteForms`
    )
  }
  response.setHeader("access-control-allow-origin", origin)
  response.setHeader("access-control-allow-credentials", "true")
  response.setHeader("access-control-expose-headers", "etag, location, retry-after")
  return undefined
}

/** The response headers for a CORS preflight request, or `undefined` for any other request. */
export const preflightHeadersFor = ({
  request: { headers, method }
}: Exchange): Headers | undefined =>
  method === "OPTIONS" && headers["access-control-request-method"] !== undefined
    ? {
        "access-control-allow-methods": "GET, POST, PUT, PATCH, DELETE",
        "access-control-allow-headers": headers["access-control-request-headers"] ?? "",
        "access-control-max-age": "600"
      }
    : undefined
