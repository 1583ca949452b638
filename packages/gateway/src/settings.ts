/** Validates the options of a gateway, and applies their defaults. */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { DatabaseServices } from "@distri/database/node/DatabaseServices"
import type * as Query from "@distri/functions/Query"
import { memoryBudgets } from "@distri/rpc/base/memoryBudgets"
import * as Options from "@distri/rpc/base/Options"
import { withDefaults } from "@distri/rpc/base/withDefaults"
import { addressHeader, needsAddress } from "@distri/rpc/service/Limit"
import { Load } from "@distri/rpc/base/Load"
import * as Service from "@distri/rpc/service/Service"
import * as User from "@distri/rpc/service/User"
import * as Address from "@distri/rpc/transport/Address"
import { ListenFailed } from "@distri/rpc/transport/Transport"
import type { GatewayLimits, GatewayOptions } from "./GatewayOptions.ts"
import * as Auth from "./auth.ts"
import { checkExposed } from "./exposed.ts"
import * as CrossSiteForms from "./http/crossSiteForms.ts"
import * as ErrorFormat from "./http/errorFormat.ts"
import { checkTrust } from "./http/ip.ts"
import { Problem } from "./http/problem.ts"

export type Settings = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (options: GatewayOptions) {
  checkOptions(options)
  if (typeof options.docs === "object") checkDocs(options.docs)
  const { collections = [], hosts = [], origins = [], tls } = options
  const address = yield* Effect.fromResult(Address.parse(options.listen ?? "127.0.0.1:8080"))
  // The dashboard uses these settings too, and needs no `Load`.
  const load = Option.getOrUndefined(yield* Effect.serviceOption(Load))
  const services = servicesOf(options)
  if (!collections.every(({ document }) => Schema.isSchema(document)))
    throw new TypeError("the option collections takes the classes of Collection.make, not names")
  checkExposed(services, options)
  const isLocalOnly = services.length + collections.length > 0 && options.authenticate === undefined
  if (isLocalOnly && (hosts.length > 0 || options.basePath))
    throw new TypeError(`hosts and basePath are for a proxy, but ${noLogin}`)
  if (isLocalOnly && !Address.isLoopback(address))
    return yield* new ListenFailed({
      address,
      reason: "NotLoopback",
      detail: `other machines could use the gateway without a login; give it the option authenticate (a function, or "anyone"), or listen on 127.0.0.1`
    })
  const namesAddress = services.some((service) => needsAddress(Service.optionsOf(service)))
  return {
    address,
    tls,
    proxyRefusal: isLocalOnly ? proxyRefusal : undefined,
    proxyHeader: options.proxyHeader?.toLowerCase(),
    hasFiles: Boolean(options.files),
    services,
    queries: services.filter((each): each is Query.Any => Service.optionsOf(each).kind === "query"),
    collections,
    auth: Auth.make(options, services),
    formatError: ErrorFormat.make(options.errors),
    forwardHeaders: headerNamesOf(options).concat(namesAddress ? addressHeader : []),
    hosts: new Set(hosts.map(hostnameOf)),
    origins: new Set(origins.map(originOf)),
    crossSiteForms: CrossSiteForms.make(options, services),
    limits: limitsOf(options, load?.memory?.heapBytes),
    patchBasesBytesMax: memoryBudgets(load?.memory?.heapBytes).views,
    drainTimeout: Duration.fromInputUnsafe(options.drainTimeout ?? "20 seconds")
  }
})

const noLogin = `this gateway has no login, so it serves only its own machine; give it the option accounts or authenticate, or make it public with authenticate: "anyone"`

const proxyRefusal = new Problem(403, `a proxy has forwarded this request, but ${noLogin}`)

const wholeNumber: Options.Rule = (value) =>
  (Number.isSafeInteger(value) && (value as number) > 0) || "a positive whole number"

export const checkOptions = Options.checker<GatewayOptions>(
  "Gateway.layer",
  {
    listen: Options.text,
    services: (value) =>
      typeof value === "object" || typeof value === "function" || "a list or an RpcGroup",
    collections: Options.list,
    authenticate: true,
    user: (value) => User.isUser(value) || "the class of User.make",
    accounts: (value) => "respond" in Object(value) || "the result of BetterAuth.make",
    authorize: Options.callback,
    metricsToken: Options.text,
    forwardHeaders: true,
    hosts: Options.list,
    origins: Options.list,
    crossSiteForms: Options.list,
    tls: true,
    routes: (value) => Layer.isLayer(value) || "a layer of routes",
    files: Options.text,
    errors: ErrorFormat.table,
    docs: (value) =>
      typeof value === "object" || typeof value === "boolean" || "false or an object",
    limits: {
      bodyBytesMax: wholeNumber,
      bufferBytesMax: wholeNumber,
      streamsMax: wholeNumber,
      requestsMax: wholeNumber
    },
    drainTimeout: Options.duration,
    basePath: true,
    trustProxy: checkTrust,
    proxyHeader: (value) =>
      (typeof value === "string" && /^[\w-]+$/.test(value)) || "the name of a header",
    stopDelay: true,
    keepAliveTimeout: true
  },
  {
    synonyms: {
      auth: "authenticate",
      cors: "origins",
      port: "listen",
      prefix: "basePath",
      proxies: "trustProxy",
      proxy: "trustProxy",
      static: "files",
      formatError: "use errors: { format }"
    }
  }
)

const checkDocs = Options.checker<Exclude<GatewayOptions["docs"], false | undefined>>(
  "the option docs of Gateway.layer",
  { title: Options.text, version: true, description: Options.text }
)

/** The option `services` is a list of services, or an `RpcGroup`, which holds them in `requests`. */
export const servicesOf = ({ services = [] }: GatewayOptions) => {
  const list = "requests" in services ? Array.from(services.requests.values()) : services
  for (const { _tag: name } of list) {
    if (name === undefined)
      throw new TypeError("the option services takes the classes of Service.make, not names")
    if (DatabaseServices.requests.has(name))
      throw new TypeError(
        `${name} would expose every collection; use the option collections instead`
      )
  }
  return list as ReadonlyArray<Service.Any>
}

const headerNamesOf = ({ forwardHeaders: names = [] }: GatewayOptions): ReadonlyArray<string> => {
  if (!Array.isArray(names) || !names.every((name) => /^[\w-]+$/.test(name)))
    throw new TypeError(
      `the option forwardHeaders lists whole names of headers: ["accept-language"]`
    )
  return names.map((name) => name.toLowerCase())
}

const hostnameOf = (host: string) => {
  const url = /[*/]/.test(host) ? null : URL.parse(`http://${host}`)
  if (url === null)
    throw new TypeError(`"${host}" is not a host name; write it like api.example.com`)
  return url.hostname
}

const originOf = (origin: string) => {
  const url = origin.includes("*") ? null : URL.parse(origin)
  if (!url?.host)
    throw new TypeError(`"${origin}" is not an origin; list each like https://app.example.com`)
  return `${url.protocol}//${url.host}`
}

const mebibyte = 1024 * 1024

const limitsOf = (
  { limits: given }: GatewayOptions,
  heapBytes: number | undefined
): GatewayLimits => {
  const bodyBytesMax = given?.bodyBytesMax ?? mebibyte
  const bufferBytesMax = Math.min(
    64 * mebibyte,
    Math.max(memoryBudgets(heapBytes).bodies, bodyBytesMax)
  )
  const limits = withDefaults(
    { bodyBytesMax, bufferBytesMax, streamsMax: 4000, requestsMax: 10_000 },
    given
  )
  if (limits.bodyBytesMax > limits.bufferBytesMax)
    throw new TypeError("limits.bufferBytesMax must be at least limits.bodyBytesMax")
  return limits
}
