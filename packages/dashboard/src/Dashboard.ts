/**
 * Serves a live status page for a cloud: its write availability, nodes, workflows, services, collections and
 * events.
 *
 * The dashboard is a `Client` of the cloud, in a node's process or in one of its own. It polls the nodes
 * only while a page is open.
 *
 * ```ts
 * Dashboard.layer({ listen: "127.0.0.1:7300" }).pipe(Layer.provide(Client.layer({ seeds, operator: true })))
 * ```
 */
import { Client } from "@distri/core/Client"
import * as Options from "@distri/rpc/base/Options"
import * as Tracing from "@distri/rpc/wire/Tracing"
import * as Address from "@distri/rpc/transport/Address"
import { ListenFailed, Transport } from "@distri/rpc/transport/Transport"
import type { Credentials, GatewayOptions } from "@distri/gateway"
import * as Http from "@distri/gateway/Http"
import * as Context from "effect/Context"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import { hash, timingSafeEqual } from "node:crypto"
import { activityRoutes } from "./routes/activity.ts"
import { assetRoutes } from "./routes/assets.ts"
import { callRoutes } from "./routes/calls.ts"
import { faultRoute, resizeRoute, statusRoute } from "./routes/cloud.ts"
import { collectionRoutes } from "./routes/collections.ts"
import { documentRoutes } from "./routes/documents.ts"
import { failureRoutes } from "./routes/failures.ts"
import { userRoutes } from "./routes/users.ts"
import { workRoutes } from "./routes/work.ts"
import { makeSampler } from "./overview/sampler.ts"
import { Supervisor } from "./protocol/Supervisor.ts"

/** @category models */
export interface DashboardOptions extends Pick<GatewayOptions, "hosts" | "tls"> {
  /** Default `127.0.0.1:7300`. Port 0 takes a free port. */
  readonly listen?: string | undefined
  /**
   * The secret that the login asks for: at least 16 random characters. Required if the cloud has a cloud
   * key, if `listen` is not a loopback address, if `hosts` is set, or behind a proxy.
   */
  readonly token?: string | undefined
  /**
   * Lets the page call the application's services, and cancel, retry or delete runs and jobs. Default false:
   * the page is read-only.
   */
  readonly allowCalls?: boolean | undefined
  /**
   * Like `allowCalls`, and also lets the page change documents, ban users and log them out, and call as any user. The
   * nodes log each of these. Default false.
   */
  readonly allowEdits?: boolean | undefined
  /** The time between two polls of the nodes. Default 2 s, at least 100 ms. */
  readonly interval?: Duration.Input | undefined
}

/** @category services */
export class Dashboard extends Context.Service<
  Dashboard,
  {
    /** Where the page is, such as `http://127.0.0.1:7300`. */
    readonly url: string
  }
>()("@distri/dashboard/Dashboard, which Dashboard.layer(options) provides") {
  /**
   * Listens until the layer is released. The page shows what the provided `Client` may read. If a
   * `Supervisor` is provided too, the page can inject faults, even without `allowCalls`.
   */
  static readonly layer = (
    options: DashboardOptions = {}
  ): Layer.Layer<
    Dashboard,
    Address.InvalidAddress | ListenFailed,
    Client | SecureRandom | Transport
  > => Tracing.detach(Layer.effect(Dashboard, make(options)))
}

const checkOptions = Options.checker<DashboardOptions>(
  "Dashboard.layer",
  {
    listen: true,
    token: Options.text,
    allowCalls: Options.boolean,
    allowEdits: Options.boolean,
    interval: Options.duration,
    hosts: Options.list,
    tls: true
  },
  { synonyms: { password: "token", secret: "token", port: "listen" } }
)

const make = Effect.fnUntraced(function* (options: DashboardOptions) {
  checkOptions(options)
  const {
    allowCalls = false,
    allowEdits = false,
    hosts = [],
    interval = "2 seconds",
    listen = "127.0.0.1:7300",
    tls,
    token
  } = options
  const intervalMs = Duration.toMillis(interval)
  if (intervalMs < 100) throw new TypeError("the option interval must be at least 100 ms")
  const address = yield* Effect.fromResult(Address.parse(listen))
  const isExposed = !Address.isLoopback(address) || hosts.length > 0
  const hasCloudKey = (yield* Transport).isProven === true
  const trimmedToken = token?.trim()
  const issue = findTokenIssue(trimmedToken, isExposed, hasCloudKey)
  if (issue !== undefined)
    return yield* new ListenFailed({
      address,
      reason: "Other",
      detail: `${issue}; "openssl rand -hex 16" makes one`
    })

  const client = yield* Client
  const supervisor = Option.getOrUndefined(yield* Effect.serviceOption(Supervisor))
  // A closing scope would interrupt the sampler's polls. This one closes after the server has drained.
  const sampler = yield* Scope.provide(
    makeSampler(client, intervalMs, supervisor),
    yield* Scope.fork(yield* Effect.scope)
  )
  const allowed = { calls: allowCalls || allowEdits, edits: allowEdits }
  const routes = [
    ...assetRoutes,
    statusRoute(sampler, allowed, supervisor),
    ...activityRoutes(client),
    ...callRoutes(client, allowed),
    ...collectionRoutes(client),
    ...documentRoutes(client, allowed),
    ...failureRoutes(client),
    ...userRoutes(client, allowed),
    ...workRoutes(client, allowed),
    ...(supervisor ? [faultRoute(supervisor), resizeRoute(supervisor)] : [])
  ]
  const server: GatewayOptions = {
    listen,
    hosts,
    tls,
    authenticate: trimmedToken === undefined ? "anyone" : tokenAuthenticator(trimmedToken),
    drainTimeout: "2 seconds",
    limits: { bodyBytesMax: 16 * 1024 * 1024, streamsMax: 64, requestsMax: 512 }
  }
  const url = yield* Http.serve(routes, server, trimmedToken ? undefined : proxyRefusal).pipe(
    // The HTTP server is the gateway's, so its error text names the gateway.
    Effect.catchTag("ListenFailed", ({ detail, reason }) =>
      Effect.fail(
        new ListenFailed({ address, reason, detail: detail.replace("gateway", "dashboard") })
      )
    )
  )
  return Dashboard.of({ url })
})

const proxyRefusal = new Http.Problem(
  403,
  "a proxy has forwarded this request, so the dashboard needs the option token"
)

/** Returns why the dashboard must not start with this token, or without one. */
const findTokenIssue = (token: string | undefined, isExposed: boolean, hasCloudKey: boolean) => {
  if (token !== undefined)
    return /^[!-~]{16,}$/.test(token)
      ? undefined
      : "the dashboard's token needs at least 16 ASCII characters, without spaces"
  if (hasCloudKey) return "the cloud has a key, so the dashboard needs the option token"
  return isExposed
    ? "other machines could read the database, so the dashboard needs the option token"
    : undefined
}

/** `timingSafeEqual` needs inputs of equal length, so the tokens are hashed first. */
const digest = (text: string) => hash("sha256", text, "buffer")

const tokenAuthenticator =
  (expected: string) =>
  ({ token = "" }: Credentials) =>
    Effect.succeed(
      timingSafeEqual(digest(token), digest(expected)) ? { id: "operator" } : undefined
    )
