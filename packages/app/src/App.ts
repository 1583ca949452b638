/**
 * A whole application as one object: what it serves, what it stores, and what it does in the background.
 *
 * ```ts
 * export const app = App.make({ name: "shop", api: Api, collections: Model, handlers: [Orders], workers: [mailer] })
 * ```
 *
 * It only arranges the layers that exist. Each of these gets what those below it provide:
 *
 * ```
 *   workers
 *   ClusterDistri.layer
 *   CloudNode.layer               Gateway.layer
 *   handlers, accounts.layer      routes
 *   provide                       provide
 * ```
 */
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { join, resolve } from "node:path"
import * as Rpc from "effect/rpc/Rpc"
import { HttpRouter } from "effect/http/HttpRouter"
import { ClusterDistri } from "@distri/cluster"
import { layerAllWorkers, layerNoRunner } from "@distri/cluster/WholeProgram"
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import * as NodePart from "@distri/features/node/NodePart"
import { type OpenRoutes, tellSimulator } from "@distri/core/cloud/Simulator"
import { withDefaults } from "@distri/rpc/base/withDefaults"
import { Load } from "@distri/rpc/base/Load"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import { Gateway, type GatewayOptions } from "@distri/gateway"
import type { User } from "@distri/gateway/GatewayOptions"
import { checkExposed } from "@distri/gateway/Http"
import { type Caller, callerOf } from "./caller.ts"
import { type AnyLayer, merged, type Parts, partsOf } from "./parts.ts"
import type { Checked, NodeServices, Platform, Provided } from "./types.ts"
import { checkOptions, type Options } from "./options.ts"

export type { Options }

const TypeId = "~distri/App"

/**
 * What `serve`, `TestCloud.layer`, `Sim.check` and the commands take. `A`: what its node provides besides
 * `CloudNode` and `Database`, which a test can use.
 *
 * @category models
 */
export interface App<A = never> {
  readonly [TypeId]: typeof TypeId
  /** One node with its handlers and workers. `options` override those of the application. */
  readonly node: <E = never>(
    options: CloudNodeOptions<E>
  ) => Layer.Layer<NodeServices | Load | SecureRandom | A, unknown, Platform>
  /** The gateway, which needs a node or a `Client`. `options` override those of the application. */
  readonly gateway: (
    options?: GatewayOptions
  ) => Layer.Layer<Gateway, unknown, ClientOrNode | Load | SecureRandom>
  /** The absolute path of the option `page`. */
  readonly page: string | undefined
}

type ClientOrNode = Layer.Services<ReturnType<typeof Gateway.layer<never>>>

/**
 * Makes an application. It denies by default: clients reach only its `api`, and each collection needs rules or `open`.
 * Throws a `TypeError` for options that cannot work.
 *
 * @category constructors
 */
export const make = <
  const Api,
  const Internal,
  const Handlers,
  const Workers,
  const Provide,
  const Routes,
  const Work = {},
  U extends User = User,
  Names extends keyof Options = never
>(
  options: Checked<Api, Internal, Handlers, Workers, Provide, Work, Routes, U, Names> &
    Record<Names, unknown>
): App<Provided<Workers, Provide, Work>> => {
  const given = options as Options
  const caller = callerOf(make)
  const parts = caller.blame(() => {
    checkOptions(given)
    return partsOf(given)
  })
  const page = given.page === undefined ? undefined : resolve(caller.folder, given.page)
  return {
    [TypeId]: TypeId,
    node: (settings) =>
      Layer.unwrap(
        Effect.map(withoutEngineInTests(given), (own) => nodeLayer(own, parts, settings, caller))
      ) as never,
    gateway: (settings) => gatewayLayer(given, parts, page, settings) as never,
    page
  }
}

/** A test must not write into the program's real database, as it must not into its storage (SO4). */
const withoutEngineInTests = (options: Options) =>
  Effect.map(StandIn, (standIn): Options =>
    standIn === undefined ? options : { ...options, node: { ...options.node, engine: undefined } }
  )

/** Long enough to look into last week's failure. Without a limit, finished work would fill the nodes. */
const keepFinished = "7 days"

/** Long enough to see a deploy go wrong, and to roll it back. */
const migrateAfter = "10 minutes"

/** Its gateway may have users that its services do not name. */
const denying = NodePart.layer("app", { hasUsers: true })

const nodeLayer = (
  given: Options,
  parts: Parts,
  settings: CloudNodeOptions<unknown>,
  caller: Caller
) => {
  const { accounts, name, node, work } = given
  // So that a test without the gateway fails too.
  checkExposed(parts.exposed, { ...given.gateway, accounts })
  tellSimulator(factsOf(given, parts))
  const own = {
    ...node,
    migrateAfter: node?.migrateAfter ?? migrateAfter,
    cluster: name,
    collections: parts.collections
  }
  // The spread keeps the symbols of `DistriNode.settings`.
  const options = { ...settings, ...withDefaults(own as CloudNodeOptions<unknown>, settings) }
  const hasRunner = work === undefined ? parts.workers.size > 0 : work !== false
  const base = CloudNode.layer(RpcGroup.make(...parts.served), options).pipe(
    Layer.provide([denying, accounts?.layer ?? Layer.empty, checkedHandlers(parts, caller)]),
    Layer.provideMerge([parts.provide, forGateway, hasRunner ? Layer.empty : layerNoRunner])
  )
  const workers = checkedWorkers(parts, caller)
  if (!hasRunner) return Layer.provideMerge(workers, base)
  const runner = ClusterDistri.layer(
    withDefaults<ClusterDistri.Options>({ keepFinished }, work || {})
  )
  return layerAllWorkers.pipe(
    Layer.provide(workers),
    Layer.provideMerge(runner),
    withoutClient,
    Layer.provideMerge(base)
  )
}

/** What a check cannot learn from the node. Its gateway has no page, public name or certificate. */
const factsOf = (options: Options, parts: Parts) => {
  const gateway = { ...options.gateway, files: undefined, hosts: [], tls: undefined }
  const gatewayWith = (routes: AnyLayer) =>
    gatewayLayer({ ...options, gateway }, { ...parts, routes }, undefined, {
      listen: "127.0.0.1:8080"
    })
  return {
    exposed: new Set(parts.exposed.map(({ _tag }) => _tag)),
    openRoutes: parts.routes && openRoutes(parts.routes, gatewayWith)
  }
}

/** `TestCloud` hides its platform, of which a gateway on top of the node needs this much. */
const forGateway = Layer.merge(Layer.effect(Load, Load), Layer.effect(SecureRandom, SecureRandom))

/** The runner's `Client` calls as the node. A gateway or a test on top of the node must not find it. */
const withoutClient = <E, R>(runner: Layer.Layer<Client, E, R>) =>
  Layer.flatMap(runner, (context) => Layer.succeedContext(Context.omit(Client)(context)))

const gatewayLayer = (
  { accounts, gateway }: Options,
  { exposed, provide, routes }: Parts,
  page: string | undefined,
  settings: GatewayOptions | undefined
) => {
  const files = page === undefined ? gateway?.files : join(page, "dist")
  const own = { ...gateway, services: exposed, accounts, routes, files }
  return Layer.provide(
    Gateway.layer(withDefaults(own as object as GatewayOptions, settings)),
    provide
  )
}

// Builds the handlers and the workers of an application, and names the slips that the compiler would have found.

/** Effect keeps the handler of a service under this, followed by its name. */
const handlerPrefix = Rpc.make("").key

/** The keys of what exists only once the node runs. */
const ofNode =
  /^(@distri\/core\/(client\/|cloud\/|database\/|Topics)|effect\/(cluster|persistence|workflow)\/)/

const isGuard = (key: string, all: ReadonlyMap<string, unknown>) =>
  key.endsWith("/guard") && all.has(key.slice(0, -"/guard".length))

const checkedHandlers = ({ handlers, served }: Parts, caller: Caller): AnyLayer =>
  Layer.suspend(() => {
    const found = new Map<string, { readonly path: string; readonly handler: unknown }>()
    const record = (path: string, { mapUnsafe }: Context.Context<never>) => {
      for (const [key, handler] of mapUnsafe) {
        // An upload and a presence bring a query of their own.
        if (!key.startsWith(handlerPrefix) || isGuard(key, mapUnsafe)) continue
        const name = key.slice(handlerPrefix.length)
        const first = found.get(key)
        if (first !== undefined && first.handler !== handler)
          throw caller.refusal(`${name} has two handlers, ${first.path} and ${path}; remove one`)
        if (!served.some((service) => service.key === key))
          throw caller.refusal(
            `${name} has a handler, ${path}, and is not listed; export it from the module in api, or add it to api or internal`
          )
        found.set(key, { path, handler })
      }
    }
    const requireAll = () => {
      const name = served.find(({ key }) => !found.has(key))?._tag
      if (name !== undefined)
        throw caller.refusal(`${name} has no handler; add ${name}.toLayer(...) to handlers`)
    }
    const layers = Array.from(handlers, ([layer, path]) =>
      explained(layer, caller, (key) =>
        ofNode.test(key)
          ? `${path} needs a running node, so it belongs in workers`
          : lacks(path, key)
      ).pipe(Layer.tap((context) => Effect.sync(() => record(path, context))))
    )
    return Layer.tap(merged(layers), () => Effect.sync(requireAll))
  })

const checkedWorkers = ({ workers }: Parts, caller: Caller): AnyLayer =>
  merged(
    Array.from(workers, ([layer, path]) =>
      explained(layer, caller, (key) =>
        ofNode.test(key) ? `${path} needs the runner; remove work: false` : lacks(path, key)
      )
    )
  )

const lacks = (path: string, key: string) => `${path} needs ${key}; add its layer to provide`

/** Replaces the error for a missing service, which speaks of layers. */
const explained = (layer: AnyLayer, caller: Caller, explain: (key: string) => string): AnyLayer =>
  Layer.fromBuild((memoMap, scope) =>
    Effect.catchDefect(Layer.buildWithMemoMap(layer, memoMap, scope), (defect) => {
      const key = String(Object(defect).key)
      const isMissing = Context.isServiceNotFoundError(defect) || ofNode.test(key)
      return Effect.die(isMissing ? caller.refusal(explain(key)) : defect)
    })
  )

/**
 * Lets `distri check` find the routes of an application, and send requests to them (SIM69).
 *
 * `gatewayWith` makes the application's gateway with other routes.
 */
const openRoutes = (routes: AnyLayer, gatewayWith: (routes: AnyLayer) => Layer.Any) =>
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
