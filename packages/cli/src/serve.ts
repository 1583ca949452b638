/**
 * Runs a program that has a node and a gateway, in production and under `distri dev`.
 *
 * ```ts
 * serve(app)
 * ```
 */
import { Address, Client, CloudNode } from "@distri/core"
import * as Options from "@distri/rpc/base/Options"
import { OnStart, type StartProgress } from "@distri/rpc/base/StartProgress"
import { guardLoggers } from "@distri/features/monitoring/failures/output"
import { Gateway } from "@distri/gateway"
import { standIn, TrustProxy, trustRule, withOptionsOf } from "@distri/gateway/Http"
import { sites } from "@distri/gateway/site"
import { DistriNode } from "@distri/node"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import { agentSlot } from "./dev/messages.ts"
import { type OnReady, restartable } from "./dev/restartable.ts"
import { isApp } from "./terminal/isApp.ts"

type ClientOrNode = Layer.Services<ReturnType<typeof Gateway.layer<never>>>
type Platform = Layer.Success<typeof DistriNode.layer>

/** An `App`, or two functions like its own. @category models */
export interface ServeOptions {
  /** The node's layer, for the settings of `DistriNode.settings`. */
  readonly node: (settings: DistriNode.Settings) => Layer.Layer<CloudNode, unknown, Platform>
  /** The gateway's layer, without a client. It may run in a process that has no node. */
  readonly gateway: (settings: {
    readonly listen: string
  }) => Layer.Layer<Gateway, unknown, ClientOrNode | Platform>
}

/**
 * Runs the node, and the gateway in its process, as the main program. On SIGTERM the gateway drains, and then
 * the node. During a long start, `/health/live` passes, and other requests get a 503 that says how far the node is.
 *
 * Reads the variables of `DistriNode.settings` and `DistriNode.layer`, and:
 *
 * - `DISTRI_HTTP`: where the gateway listens. Default `0.0.0.0:8080`, or `127.0.0.1:8080` if all of
 *   `DISTRI_NODES` are loopback addresses.
 * - `DISTRI_TRUST_PROXY`: the default of the gateway's `trustProxy`: a number, or addresses with commas.
 * - `DISTRI_ROLE`: `node` or `gateway` runs only that part. A gateway alone is a client of `DISTRI_NODES`.
 * - `DASHBOARD_TOKEN`: with it, the node of an `App` serves the dashboard, whose login asks for this token.
 * - `DISTRI_DASHBOARD`: where that listens. Default `127.0.0.1:7300`, because it has no TLS.
 * - `DASHBOARD_ALLOW`: `calls` or `edits` sets its option `allowCalls` or `allowEdits`. Default: it is read-only.
 *
 * @category running
 */
export const serve = (options: ServeOptions): void => {
  if (!isApp(options)) checkOptions(options)
  if (options?.node === undefined || options.gateway === undefined)
    throw new TypeError(
      "serve takes an App, or two functions that return layers: serve({ node, gateway })"
    )
  // A node does this itself, but a gateway may run alone.
  guardLoggers(Context.empty())
  const program = (onReady?: OnReady) => Effect.provide(run(options, onReady), DistriNode.layer)
  const offerToDev = agentSlot.get()
  if (offerToDev) offerToDev(restartable((options as { readonly page?: string }).page, program))
  else DistriNode.runMain(program())
}

const checkOptions = Options.checker<ServeOptions>(
  "serve",
  { node: Options.callback, gateway: Options.callback },
  { synonyms: { app: "node" } }
)

const run = Effect.fnUntraced(function* (options: ServeOptions, onReady: OnReady = () => {}) {
  const role = process.env.DISTRI_ROLE || "both"
  if (!["both", "gateway", "node"].includes(role))
    return yield* refusal("DISTRI_ROLE", `"${role}" is no role; write node or gateway, or unset it`)
  const { seeds } = DistriNode.clientSettings()
  const isLocal = seeds.every((seed) => Address.isLoopback(seed as Address.Address))
  const listen = yield* addressOf("DISTRI_HTTP", isLocal ? "127.0.0.1:8080" : "0.0.0.0:8080")
  const proxies = yield* trustedProxies
  const startGateway = (layer: ReturnType<ServeOptions["gateway"]>) =>
    Effect.map(Effect.provideService(buildGateway(layer), TrustProxy, proxies), onReady)
  if (role === "gateway")
    return yield* Effect.suspend(() => startGateway(options.gateway({ listen }))).pipe(
      Effect.andThen(Effect.never),
      Effect.scoped,
      Effect.provide(Client.layer({ seeds }))
    )
  const node = options.node(yield* Effect.promise(DistriNode.settings))
  const halted = CloudNode.use((running) => running.halted)
  const dashboard = isApp(options) ? startDashboard(seeds) : Effect.void
  const whileNodeRuns = <E, R>(beside: Effect.Effect<void, E, R>) =>
    dashboard.pipe(
      Effect.andThen(beside),
      Effect.andThen(halted),
      Effect.scoped,
      Effect.provide(node)
    )
  if (role === "node") return yield* whileNodeRuns(Effect.sync(() => onReady({})))
  const gateway = withOptionsOf(() => options.gateway({ listen }))
  // `distri dev` holds the requests back itself.
  if (process.env.DISTRI_UNDER_DEV) return yield* whileNodeRuns(startGateway(gateway.layer))
  let progress: StartProgress | undefined
  const reason = Effect.map(
    Effect.suspend(() => progress?.current ?? Effect.undefined),
    (step) => `the node is starting${step ? `, and ${step.doing}` : ""}`
  )
  const takeOver = yield* standIn(gateway.options ?? { listen }, reason)
  return yield* whileNodeRuns(takeOver(startGateway(gateway.layer))).pipe(
    Effect.provideService(OnStart, (started) => void (progress = started))
  )
}, Effect.scoped)

const buildGateway = Effect.fnUntraced(function* (layer: ReturnType<ServeOptions["gateway"]>) {
  const gateway = Context.get(yield* Layer.build(layer), Gateway)
  const { url } = gateway
  // `distri dev` offers the gateway at another address.
  if (!process.env.DISTRI_UNDER_DEV) yield* Effect.logInfo(`the gateway listens on ${url}`)
  return { url, site: sites.get(gateway) }
})

const startDashboard = Effect.fnUntraced(function* (seeds: ReadonlyArray<string>) {
  const token = process.env.DASHBOARD_TOKEN
  // `distri dev` has its own.
  if (!token || process.env.DISTRI_UNDER_DEV) return
  const listen = yield* addressOf("DISTRI_DASHBOARD", "127.0.0.1:7300")
  const allow = process.env.DASHBOARD_ALLOW || undefined
  if (![undefined, "calls", "edits"].includes(allow))
    return yield* refusal(
      "DASHBOARD_ALLOW",
      `"${allow}" is unknown; write calls or edits, or unset it`
    )
  const options = { listen, token, allowCalls: allow === "calls", allowEdits: allow === "edits" }
  const { Dashboard } = yield* Effect.promise(() => import("@distri/dashboard"))
  const client = Client.layer({ seeds, operator: true })
  const layer = Layer.provide(Dashboard.layer(options), client)
  const { url } = Context.get(yield* Layer.build(layer), Dashboard)
  yield* Effect.logInfo(`the dashboard listens on ${url}`)
})

const addressOf = (variable: string, fallback: string) =>
  Effect.mapError(
    Effect.fromResult(Address.parse(process.env[variable] || fallback)),
    ({ message }) => refusal(variable, message)
  )

const trustedProxies = Effect.suspend(() => {
  const text = process.env.DISTRI_TRUST_PROXY?.trim()
  if (!text) return Effect.undefined
  const proxies = /^\d+$/.test(text) ? Number(text) : text.split(/[\s,]+/)
  const issue = `"${text}" names no proxies; write their number, or addresses such as 10.0.0.0/8,::1`
  return trustRule(proxies) === true
    ? Effect.succeed(proxies)
    : Effect.fail(refusal("DISTRI_TRUST_PROXY", issue))
})

/** Without a stack, since the message says what to do. */
const refusal = (variable: string, issue: string) => {
  const error = new DistriNode.SettingRefused({ variable, issue })
  return Object.assign(error, { stack: error.message })
}
