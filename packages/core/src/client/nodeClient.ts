/**
 * The client that a node provides to its handlers. It calls as that node, and is built at its first use.
 *
 * It has connections of its own, so that large bodies do not delay the log. The first goes through memory to
 * its own node, which serves every call that it can, even while it drains. Other nodes are dialled when needed.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import { outside } from "@distri/database/caller/gated"
import * as Collection from "@distri/database/collection/Collection"
import { useChecksOf, withUseChecks } from "@distri/database/collection/uses"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Placement, PreferredNode } from "@distri/rpc/nodes/Placement"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import type { Address } from "@distri/rpc/transport/Address"
import { Transport } from "@distri/rpc/transport/Transport"
import { makeRunCall, type RunCall } from "@distri/rpc/calls/call"
import { asNestedCall } from "@distri/rpc/calls/nestedCall"
import { OwnNode } from "@distri/rpc/calls/nodeSelector"
import type { Home } from "./protocol/Home.ts"
import type { ClientMembers, FullClient } from "./protocol/ClientMembers.ts"
import { gatedClient } from "./gatedClient.ts"
import { Link } from "./nodeLink.ts"

/** `key` and `makeClient` are arguments, because `Client.ts` is above this folder. */
export const layer = <I, R>(
  home: Home,
  key: Context.Key<I, ClientMembers>,
  makeClient: (runCall: RunCall) => Effect.Effect<ClientMembers, never, R>
) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const context = yield* Effect.context<never>()
      const build = Effect.gen(function* () {
        const parts = yield* Layer.build(partsOf(home, yield* NodeTable, { node: home.node }))
        const runCall = asNestedCall(yield* Effect.provide(makeRunCall, parts), yield* NodeTable)
        const client = yield* Effect.provide(makeClient(runCall), parts)
        const connect = Context.get(parts, ConnectionPool).connect(home.address)
        yield* Effect.ignore(Effect.timeout(connect, "1 second"))
        return { client: client as FullClient, runCall }
      }) as Effect.Effect<{ readonly client: FullClient; readonly runCall: RunCall }>
      // In the node's context, so that the client keeps nothing of the request that uses it first.
      let building: Fiber.Fiber<Effect.Success<typeof build>> | undefined
      const built = Effect.suspend(() =>
        Fiber.join((building ??= Effect.runForkWith(context)(build)))
      )
      const gate = home.gate.isGuarding ? home.gate : undefined
      const link = Context.make(Link, {
        gate,
        transport: yield* Transport,
        addresses: [home.address, toDialled(home.listener.address)],
        runCall: Effect.map(built, ({ runCall }) => runCall)
      })
      // A client that the program has provided stays, with its identity.
      if (Context.getOrUndefined(context, key) !== undefined) return link
      const client = deferred(Effect.map(built, ({ client }) => client))
      const place = home.isForWork ? outside : lostHandler
      const entrance = { gateIn: () => gate, place, narrows: true }
      return Context.add(link, key, gate ? gatedClient(entrance, client) : client)
    })
  )

const lostHandler = {
  name: "code that has lost the context of its handler, such as a callback of a promise,",
  isBackground: false
}

/** The address that a program dials for a node that listens on all interfaces. */
const toDialled = (address: Address) =>
  address.replace(/^0\.0\.0\.0:/, "127.0.0.1:").replace(/^\[::\]:/, "[::1]:") as Address

/**
 * The connections and the placement of a client in a node's process. `hello` has the node's name if the client
 * calls as that node.
 */
export const partsOf = (
  { address, cluster, node, placement, transport }: Home,
  table: NodeTable["Service"],
  hello: { readonly node?: NodeId }
) =>
  Layer.effect(
    Placement,
    Effect.map(Effect.context<Placement>(), (context) =>
      placement(Context.get(context, Placement), context)
    )
  ).pipe(
    Layer.provideMerge([
      ConnectionPool.layer({ seeds: [address], hello: { cluster, ...hello } }),
      Placement.layer,
      Layer.succeed(OwnNode, hello.node)
    ]),
    Layer.provideMerge([
      Layer.succeed(PreferredNode, { node, address }),
      // The node's own connections maintain its table. These only read it.
      Layer.succeed(NodeTable, { ...table, report: ignore, broke: ignore, heard: ignore })
    ]),
    Layer.provide(Layer.succeed(Transport, transport)),
    Layer.fresh
  )

const ignore = () => Effect.void

/** A client whose members wait for `client`. */
export const deferred = (client: Effect.Effect<FullClient>): FullClient => {
  const effect = <F>(select: (client: FullClient) => F) =>
    ((...args: Array<unknown>) =>
      Effect.flatMap(client, (ready) =>
        (select(ready) as Method<Effect.Effect<unknown>>)(...args)
      )) as F
  const stream = <F>(select: (client: FullClient) => F) =>
    ((...args: Array<unknown>) =>
      Stream.unwrap(
        Effect.map(client, (ready) => (select(ready) as Method<Stream.Stream<unknown>>)(...args))
      )) as F
  const methods: Required<FullClient["documents"]> = {
    execute: effect(({ documents }) => documents.execute),
    read: effect(({ documents }) => documents.read),
    get: effect(({ documents }) => documents.get),
    count: effect(({ documents }) => documents.count),
    explain: effect(({ documents }) => documents.explain),
    describe: effect(({ documents }) => documents.describe),
    builds: effect(({ documents }) => documents.builds),
    aggregate: effect(({ documents }) => documents.aggregate),
    distinct: effect(({ documents }) => documents.distinct),
    watch: stream(({ documents }) => documents.watch),
    live: stream(({ documents }) => documents.live)
  }
  const documents = withUseChecks(methods, {
    onUse: (...args) =>
      Effect.flatMap(
        client,
        (ready) => useChecksOf(ready.documents)?.onUse(...args) ?? Effect.undefined
      ),
    scan: effect(({ documents }) => useChecksOf(documents)!.scan)
  })
  return {
    call: effect(({ call }) => call),
    upload: effect(({ upload }) => upload),
    sendData: effect(({ sendData }) => sendData),
    sendDataWithParams: effect(({ sendDataWithParams }) => sendDataWithParams),
    subscribe: effect(({ subscribe }) => subscribe),
    transaction: effect(({ transaction }) => transaction),
    registerNode: effect(({ registerNode }) => registerNode),
    stream: stream(({ stream }) => stream),
    streamData: stream(({ streamData }) => streamData),
    live: stream(({ live }) => live),
    synced: Effect.flatMap(client, ({ synced }) => synced),
    collectStats: Effect.flatMap(client, ({ collectStats }) => collectStats),
    nodes: Stream.unwrap(Effect.map(client, ({ nodes }) => nodes)),
    documents,
    collection: (collection) => Collection.over(documents, collection)
  }
}

type Method<A> = (...args: Array<unknown>) => A
