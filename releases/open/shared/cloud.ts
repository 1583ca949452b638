/** Starts nodes on stored data, and talks to them. All ports are free ones on loopback. */
import { type Address, Client, CloudNode, type CloudNodeOptions, Database } from "distri"
import { type Service, StorageStats } from "distri"
import { DistriNode } from "distri/node"
import { Context, Effect, Layer, Scope } from "effect"
import { RpcGroup } from "effect/rpc"
import * as path from "node:path"
import { freePorts } from "../../../packages/harness/ports.ts"
import { patiently, reaches } from "./assertions.ts"

export type Platform = Layer.Success<typeof DistriNode.layer>

/** A node's name and address, and where it keeps the database. */
export type Place = Pick<
  CloudNodeOptions<unknown>,
  "name" | "listen" | "seeds" | "data" | "engine" | "log" | "restore" | "database"
>

/** An effect, so that each start takes new ports. */
export type Places = Effect.Effect<ReadonlyArray<Place>>

export const alone = (place: Partial<Place>): Places =>
  Effect.succeed([
    { name: "a", listen: "127.0.0.1:0", data: place.engine ? undefined : ":memory:", ...place }
  ])

/** Nodes whose data folders are in `folder`, and have their names. */
export const inFolders = (
  folder: string,
  log: NonNullable<Place["log"]>,
  names: ReadonlyArray<string> = ["a", "b", "c"]
): Places =>
  Effect.promise(async () => {
    const addresses = (await freePorts(names.length)).map((port) => `127.0.0.1:${port}`)
    return names.map((name, index) => ({
      name,
      listen: addresses[index]!,
      seeds: addresses.toSpliced(index, 1),
      data: path.join(folder, name),
      log
    }))
  })

export interface Cloud<Provided> {
  readonly cluster: string
  readonly node: (place: Place) => Layer.Layer<Provided | CloudNode | Database, unknown, Platform>
  /** The cloud key, or the path of its file. */
  readonly key?: string | undefined
  /** The key of the program's client. Without one, the program is the operator. */
  readonly clientKey?: string | undefined
}

/** A cloud that has only the database. */
export const withoutServices = (cluster: string) => ({
  cluster,
  node: (place: Place) => CloudNode.layer(RpcGroup.make(), { cluster, ...place })
})

/** The running nodes of a cloud. */
export class Nodes extends Context.Service<
  Nodes,
  ReadonlyArray<{ readonly address: Address.Address; readonly database: Database["Service"] }>
>()("releases/Nodes") {}

export const addresses = Nodes.useSync((nodes) => nodes.map(({ address }) => address))

/** Builds a layer as a process of its own would. */
const onPlatform = <A, E>(layer: Layer.Layer<A, E, Platform>, key: string | undefined) =>
  Layer.fresh(Layer.provide(layer, key === undefined ? DistriNode.layer : DistriNode.layerKey(key)))

/** Runs a program with a client of the running nodes. */
export const withClient = <A, E, R>(
  { cluster, clientKey, key }: Omit<Cloud<never>, "node">,
  program: Effect.Effect<A, E, R>
) =>
  Effect.flatMap(addresses, (seeds) =>
    Effect.provide(
      program,
      onPlatform(Client.layer({ seeds, cluster, operator: !clientKey }), clientKey ?? key)
    )
  )

const database: Place["database"] = ({ _tag }) => _tag === "Client"

/** Starts the nodes, runs the program with the services of the first and a client, and stops them. */
export const onCloud = <Provided, A, E, R>(
  { clientKey, cluster, key, node }: Cloud<Provided>,
  places: Places,
  program: Effect.Effect<A, E, R>
) =>
  Effect.gen(function* () {
    // If they stopped one after the other, the last would wait for a majority that is gone.
    const together = yield* Scope.fork(yield* Effect.scope, "parallel")
    const contexts = yield* Effect.forEach(
      yield* places,
      (place) =>
        Layer.buildWithScope(
          onPlatform(node(clientKey ? { database, ...place } : place), key),
          together
        ),
      { concurrency: "unbounded" }
    )
    const nodes = contexts.map((context) => ({
      address: Context.get(context, CloudNode).address,
      database: Context.get(context, Database)
    }))
    return yield* withClient({ cluster, clientKey, key }, Effect.scoped(program)).pipe(
      Effect.provideService(Nodes, nodes),
      Effect.provideContext(contexts[0]!)
    )
  }).pipe(Effect.scoped)

export const call = <S extends Service.Any>(service: S, payload: Service.Payload<S>) =>
  Client.use((client) => client.call(service, payload, patiently))

/** Waits until the log archive in the storage contains every write. */
export const archived = reaches("the log archive", call(StorageStats, undefined), {
  archiveLagMs: 0,
  restorable: { toMs: Number }
})
