/**
 * Finds the address of a visitor, for the limits that count by it (GW60, GW61).
 *
 * Each proxy appends the address that it sees to a header, whose beginning the visitor may have written. So the
 * search begins at the socket, and goes one entry to the left for each trusted proxy. The result replaces the
 * request's header `distri-address`, which goes to the nodes as one of `forwardHeaders`.
 */
import { addressHeader } from "@distri/rpc/service/Limit"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { IncomingHttpHeaders } from "node:http"
import type { GatewayOptions } from "../GatewayOptions.ts"
import type { Dispatch } from "./dispatcher.ts"
import type { Exchange } from "./exchange.ts"
import { ipIn, isAmong, networkOf } from "./ip.ts"

type Options = Pick<GatewayOptions, "basePath" | "hosts" | "proxyHeader" | "tls" | "trustProxy">

/** The default of the option `trustProxy`, which `serve` takes from the environment. */
export const TrustProxy = Context.Reference<Options["trustProxy"]>("@distri/gateway/TrustProxy", {
  defaultValue: () => undefined
})

/** For the shares of visitors, which every gateway keeps, also one that names no address to the nodes (FA22). */
export const makeAddressOf = Effect.fnUntraced(function* (options: Options) {
  const { proxyHeader = defaultHeader, trustProxy = yield* TrustProxy } = options
  const find = makeFinder({ proxyHeader, trustProxy })
  const name = proxyHeader.toLowerCase()
  const bySocket = new WeakMap<object, string>()
  return ({ request: { headers, socket } }: Exchange) => {
    if (name in headers) return find(socket.remoteAddress, headers).address
    // Without a proxy, all requests of a socket have one address, which is slow to parse.
    const address = bySocket.get(socket) ?? find(socket.remoteAddress, headers).address
    bySocket.set(socket, address)
    return address
  }
})

/** The same, behind `withAddresses`. */
export const stampedAddressOf = (exchange: Exchange) => exchange.header(addressHeader)!

export const withAddresses = Effect.fnUntraced(function* (dispatch: Dispatch, options: Options) {
  const { trustProxy = yield* TrustProxy } = options
  const find = makeFinder({ ...options, trustProxy })
  const warned = new Set<string>()
  const stamped: Dispatch = (exchange, isOverLimit) => {
    const { headers, socket } = exchange.request
    const { address, doubt } = find(socket.remoteAddress, headers)
    headers[addressHeader] = address
    const answer = dispatch(exchange, isOverLimit)
    // Probes do not pass the proxy.
    if (doubt === undefined || warned.has(doubt) || /^\/(?:health\/|metrics$)/.test(exchange.path))
      return answer
    warned.add(doubt)
    return Effect.andThen(warn(`a request from the address ${address} ${doubt}`), answer)
  }
  return stamped
})

const warn = (cause: string) =>
  Effect.logWarning(`the limits by address may count wrongly: ${cause}`)

const defaultHeader = "x-forwarded-for"

/** `doubt` says why the address may not be the visitor's. It has no text of the request. */
export const makeFinder = ({ basePath, hosts, proxyHeader, tls, trustProxy }: Options) => {
  const name = proxyHeader?.toLowerCase() ?? defaultHeader
  const expectsProxy = Boolean(trustProxy ?? (proxyHeader || basePath || (hosts?.length && !tls)))
  // Only a program on this machine can connect from a loopback address.
  const isListed = isAmong(typeof trustProxy === "object" ? trustProxy : ["127.0.0.0/8", "::1"])
  const isTrusted = (ip: string | undefined, hops: number) =>
    typeof trustProxy === "number" ? hops < trustProxy : ip !== undefined && isListed(ip)
  const isPrivate = isAmong(privateRanges)
  const notNamed = `has no visitor's address in ${name}; let the proxy append it, or name its header in the option proxyHeader`

  return (peer: string | undefined, headers: IncomingHttpHeaders) => {
    const entries = headers[name] ? String(headers[name]).split(",") : []
    let [ip, hops] = [ipIn(peer), 0]
    for (; entries.length > 0 && isTrusted(ip, hops); hops++) {
      const entry = entries.pop()!
      ip = ipIn(name === "forwarded" ? /(?:^|;) *for="?([^;"]*)/i.exec(entry)?.[1] : entry)
    }
    const address = ip === undefined ? "unknown" : networkOf(ip)
    if (hops === 0 ? expectsProxy && isTrusted(ip, 0) : ip === undefined)
      return { address, doubt: notNamed }
    if (ip === undefined) return { address, doubt: noSocket }
    if (typeof trustProxy === "number" && hops < trustProxy) return { address, doubt: tooFew }
    const isProxy =
      hops === 0
        ? trustProxy !== 0 &&
          (entries.length > 0 ||
            "forwarded" in headers ||
            "x-real-ip" in headers ||
            (expectsProxy && trustProxy === undefined))
        : entries.length > 0 && isPrivate(ip)
    return {
      address,
      doubt: isProxy ? (trustProxy || hops > 0 ? notCovered : notTrusted) : undefined
    }
  }
}

const notTrusted =
  "seems to come from a proxy that is not trusted; all visitors behind it share one count until you set the option trustProxy (or DISTRI_TRUST_PROXY, with serve) to the addresses or the number of your proxies, or to 0 if there is none"
const notCovered =
  "names a further address, which is ignored; if it came from a proxy of yours, let the option trustProxy cover that too, and if from a visitor, nothing is wrong"
const tooFew =
  "has passed fewer proxies than the option trustProxy says, so its visitor could choose an address; lower that number, or list their addresses"
const noSocket =
  "came without a socket; call gateway.fetchFrom(address, request), or set the option trustProxy to the number of your proxies"

const privateRanges = [
  "10.0.0.0/8",
  "127.0.0.0/8",
  "172.16.0.0/12",
  "192.168.0.0/16",
  "fc00::/7",
  "::1"
]
