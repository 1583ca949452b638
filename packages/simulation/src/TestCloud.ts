/**
 * A cloud of one node inside the test's process, for testing handlers. It has no port, no key and no disk.
 *
 * ```ts
 * Effect.gen(function* () {
 *   const client = yield* Client
 *   assert.equal(yield* client.call(Greet, "Earth").pipe(Me.as({ id: "ada" })), "Hello, Earth!")
 * }).pipe(Effect.provide(TestCloud.layer(app)))
 * ```
 *
 * **Gotchas**
 *
 * - The layer also provides the real clock, because a node needs time to pass. `TestClock.adjust` is of no use
 *   inside it; to control time or inject faults, use `Sim`.
 * - Its `Client` has the rights of the cloud key. To call as the holder of a client key, use `TestCloud.client`.
 */
import * as Clock from "effect/Clock"
import * as Console from "effect/Console"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Random from "effect/Random"
import * as References from "effect/References"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type * as Scope from "effect/Scope"
// oxlint-disable-next-line eslint/no-restricted-imports -- it reads only the source of the program
import { readFileSync } from "node:fs"
// oxlint-disable-next-line eslint/no-restricted-imports -- only to watch queries, as a real node does
import nodeCrypto from "node:crypto"
// oxlint-disable-next-line eslint/no-restricted-imports -- see above
import { syncBuiltinESMExports } from "node:module"
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import * as Collection from "@distri/database/collection/Collection"
import { Database } from "@distri/database/node/Database"
import { rawOf } from "@distri/database/node/RawDatabase"
import type { DbRead } from "@distri/functions/DbRead"
import type { DbWrite } from "@distri/functions/DbWrite"
import { asSystem } from "@distri/functions/System"
import * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as DroppedWrites from "@distri/functions/DroppedWrites"
import * as ImpureQueries from "@distri/functions/queries/ImpureQueries"
import { Load } from "@distri/rpc/base/Load"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import { MemoryBucket } from "@distri/database/protocol/storage/MemoryBucket"
import { StandIn } from "@distri/database/protocol/storage/Storage"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import type { Transport } from "@distri/rpc/transport/Transport"
import type { Services } from "./program/Program.ts"

type MakeNode<A, E, R> = (options: CloudNodeOptions) => Layer.Layer<A, E, R>

/** The services of a node, as a list or a group. @category models */
export type Offered<Rpcs extends Rpc.Any> = ReadonlyArray<Rpcs> | RpcGroup.RpcGroup<Rpcs>

/**
 * Runs the cloud until the scope closes, and provides a `Client` of it. Takes an `App`, a function that makes
 * a node, or services with the layers of their handlers and middleware. Each use starts an
 * empty cloud. Of the node's log, only errors are shown, such as the defect of a handler, and the warning
 * of a write without `yield*`.
 *
 * @category layers
 */
export const layer: {
  <A, E, R>(
    app: MakeNode<A, E, R> | { readonly node: MakeNode<A, E, R> }
  ): Layer.Layer<A | Client, E, Exclude<R, Services>>
  <Rpcs extends Rpc.Any, const Handlers extends ReadonlyArray<Layer.Any>>(
    services: Offered<Rpcs>,
    ...handlers: Handlers
  ): Layer.Layer<
    Client | CloudNode | Database,
    Layer.Error<Handlers[number]>,
    Exclude<
      | Layer.Services<Handlers[number]>
      | Exclude<Rpc.ToHandler<Rpcs> | MiddlewareOf<Rpcs>, Layer.Success<Handlers[number]>>,
      Services
    >
  >
} = (source: unknown, ...handlers: ReadonlyArray<Layer.Layer<never>>) => {
  const node = appOf(source, handlers)({ listen, leaveOnStop: false })
  const own = Layer.unwrap(CloudNode.useSync(({ address }) => Client.layer({ seeds: [address] })))
  return own.pipe(
    Layer.merge(Layer.effect(Platform, Effect.context<Transport | SecureRandom.SecureRandom>())),
    Layer.provideMerge(node),
    Layer.provide(platform),
    Layer.provideMerge(Layer.sync(StandIn, () => new MemoryBucket())),
    Layer.provideMerge(Layer.succeed(Clock.Clock, Clock.Clock.defaultValue())),
    Layer.fresh
  ) as never
}

const Platform = Context.Service<Context.Context<Transport | SecureRandom.SecureRandom>>(
  "@distri/simulation/TestCloud"
)

/**
 * Another client of the cloud, with the rights of the client key `name`, to test `callers`, `trust` and `database`.
 *
 * @category constructors
 */
export const client = (
  name: string
): Effect.Effect<Client["Service"], never, CloudNode | Scope.Scope> =>
  Effect.gen(function* () {
    const { address } = yield* CloudNode
    const platform = Context.getUnsafe(yield* Effect.context<never>(), Platform)
    const building = Layer.build(Layer.fresh(Client.layer({ seeds: [address], name })))
    return Context.get(yield* Effect.provideContext(building, platform), Client)
  }).pipe(Effect.orDie)

/**
 * A collection of the cloud's database, to arrange and to assert. Creates it if it is missing. Unlike
 * `client.collection`, this knows no rules, and works with `database: "nodes"` too.
 *
 * @category getters
 */
export const collection = <S extends Collection.DocumentSchema>(
  definition: Collection.Collection<string, S>
) =>
  Database.use((database) => {
    const stored = Collection.over(rawOf(database).documents, definition)
    return Effect.as(Effect.orDie(stored.create), stored)
  })

/**
 * Runs `block` as a mutation, without rules. Use it to arrange a collection that has triggers, which refuses the writes
 * of `collection`.
 *
 * @category combinators
 */
export const mutate = <A, E, R>(
  block: Effect.Effect<A, E, R>
): Effect.Effect<A, E, Exclude<R, DbRead | DbWrite> | Database> =>
  LocalMutations.make.pipe(
    Effect.flatMap((run) => Effect.orDie(run("TestCloud.mutate", asSystem(block)))),
    Effect.flatMap(Effect.fromResult),
    Effect.scoped
  )

type App = MakeNode<CloudNode, unknown, unknown>

/** An address in the cloud's own `MemoryNetwork`. */
const listen = "127.0.0.1:7400"

const appOf = (source: unknown, handlers: ReadonlyArray<Layer.Layer<never>>): App => {
  const group = Array.isArray(source) ? RpcGroup.make(...(source as Array<never>)) : source
  // A group is a function too.
  if ("requests" in Object(group))
    return (options) =>
      Layer.provide(
        CloudNode.layer(group as RpcGroup.RpcGroup<never>, options),
        Layer.mergeAll(Layer.empty, ...handlers)
      )
  if (typeof source === "function" && !("payloadSchema" in source)) return source as App
  if (typeof Object(source).node === "function") return Object(source).node
  throw new TypeError(
    "TestCloud.layer takes an App, a function that makes a node, or a list of services and their handlers: TestCloud.layer([Greet], greet)"
  )
}

// `it.effect` replaces the console with one that shows nothing.
const realConsole = Layer.succeed(Console.Console, Console.Console.defaultValue())

const platform = Layer.mergeAll(
  MemoryTransport.layer,
  Load.layerNoop,
  // The ids of a test need not be secret.
  Layer.effect(
    SecureRandom.SecureRandom,
    Effect.map(Random.Random, (random) =>
      SecureRandom.make((size) =>
        Uint8Array.from({ length: size }, () => random.nextDoubleUnsafe() * 256)
      )
    )
  ),
  Layer.succeed(References.MinimumLogLevel, "Error"),
  realConsole,
  ImpureQueries.layerWithGlobals(nodeCrypto, syncBuiltinESMExports),
  Layer.provide(
    DroppedWrites.layer((path) => readFileSync(path, "utf8")),
    realConsole
  )
)
