/** The options that fit a gateway to the proxy or load balancer in front of it. */
import * as Service from "@distri/rpc/service/Service"
import * as Address from "@distri/rpc/transport/Address"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { GatewayOptions } from "../GatewayOptions.ts"
import { checkExposed } from "../exposed.ts"
import * as Settings from "../settings.ts"

export type Deployment = Effect.Success<ReturnType<typeof make>>

/** The settings of a gateway, with those of its HTTP server. */
export const make = Effect.fnUntraced(function* (options: GatewayOptions) {
  const { basePath = "", keepAliveTimeout, stopDelay } = options
  if (typeof basePath !== "string" || !/^(?:\/(?!\.+(?:\/|$))[\w.~-]+)*\/?$/.test(basePath))
    throw new TypeError(`the option basePath is a path like "/api", not "${basePath}"`)
  const settings = yield* Settings.make(options)
  const exposesData = settings.services.length + settings.collections.length > 0
  const hasProxy = settings.hosts.size > 0 || basePath !== ""
  const closed = settings.services.find(needsUser)
  if (closed && options.authenticate === undefined)
    yield* Effect.logWarning(
      `${closed._tag} needs a user, but nobody can log in at this gateway; give it the option accounts or authenticate`
    )
  const isBalanced = exposesData && (hasProxy || !Address.isLoopback(settings.address))
  const delay = durationOf("stopDelay", stopDelay ?? (isBalanced ? "5 seconds" : 0))
  return {
    ...settings,
    basePath: basePath.replace(/\/$/, ""),
    // `distri dev` holds the requests back itself.
    stopDelay: process.env.DISTRI_UNDER_DEV ? Duration.zero : delay,
    // Longer than the 600 s of Google's load balancers, which would otherwise reuse a closing connection.
    keepAliveTimeout: durationOf("keepAliveTimeout", keepAliveTimeout ?? "620 seconds")
  }
})

const needsUser = (service: Service.Any) => {
  const { isUserOptional, user } = Service.optionsOf(service)
  return user !== undefined && !isUserOptional
}

const socketOptions = ["listen", "tls", "keepAliveTimeout", "stopDelay"] as const

/** Checks the options of a gateway in another server, which may be reachable from anywhere (GW31). */
export const checkMounted = (options: GatewayOptions): void => {
  Settings.checkOptions(options)
  for (const name of socketOptions)
    if (options[name] !== undefined)
      throw new TypeError(
        `a mounted gateway has no option "${name}", since it has no socket; set that on the server in which it is mounted`
      )
  if (options.authenticate === undefined && options.accounts === undefined)
    throw new TypeError(
      `a mounted gateway cannot know who reaches its server; give it the option authenticate (a function, or "anyone")`
    )
  checkExposed(Settings.servicesOf(options), options)
}

const durationOf = (name: string, input: Duration.Input) => {
  const duration = Option.getOrUndefined(Duration.fromInput(input))
  // A timer of Node.js takes at most 24 days.
  if (duration && Duration.between(duration, { minimum: Duration.zero, maximum: Duration.days(1) }))
    return duration
  throw new TypeError(`the option ${name} is a duration like "5 seconds", of at most a day`)
}

/**
 * A request's target as the routes know it: without the origin, which a proxy may send (RFC 9112, 3.2.2),
 * and without `basePath`, which a proxy may have removed already.
 */
export const localTarget = (target: string, basePath: string): string => {
  const path = target.startsWith("/")
    ? target
    : withoutPrefix(target, originPattern.exec(target)?.[0])
  return withoutPrefix(path, basePath)
}

const originPattern = /^https?:\/\/[^/?]*/i

const withoutPrefix = (target: string, prefix = "") => {
  if (prefix === "" || !target.startsWith(prefix)) return target
  const rest = target.slice(prefix.length)
  if (rest.startsWith("/")) return rest
  return rest === "" || rest.startsWith("?") ? `/${rest}` : target
}
