/**
 * A client for code that runs beside a node, in its process, such as a gateway. It needs no seeds and no key.
 *
 * It reaches its node through memory, and prefers it. In all else it is like a `Client.layer` with the node's
 * transport: it has the rights of a holder of the cloud key, and not those of a node.
 *
 * Background work has the rights of its node instead, as a handler has: `makeForWork`.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Transport } from "@distri/rpc/transport/Transport"
import { makeRunCall } from "@distri/rpc/calls/call"
import { Home } from "./client/protocol/Home.ts"
import { Client, makeRest, ProvidedClient } from "./Client.ts"
import type { FullClient } from "./client/protocol/ClientMembers.ts"
import * as Members from "./client/members.ts"
import { Link } from "./client/nodeLink.ts"
import * as NodeClient from "./client/nodeClient.ts"

const make = Effect.flatMap(makeRunCall, (runCall) =>
  Members.make(/* warmConnections */ 0, runCall, runCall, makeRest)
)

/** The `Client` that a node provides to its handlers. */
export const layerForHandlers = (home: Home) =>
  NodeClient.layer(home, Client, (runCall) =>
    Members.make(/* warmConnections */ 0, runCall, runCall, makeRest)
  )

/** The client of the `CloudNode` in the context, if there is one, and that node's option `database`. */
export const find = Effect.map(
  Effect.serviceOption(Home),
  Option.map((home) => ({
    database: home.database,
    layer: Layer.provide(Layer.effect(Client, make), NodeClient.partsOf(home, home.table, {}))
  }))
)

const ofNodes = new WeakSet<object>()

/** The client that the program has provided, and never one that calls as a node. */
export const provided = Effect.contextWith((context: Context.Context<never>) => {
  const client = Context.getOrUndefined(context, Client)
  return Effect.succeed(
    client !== undefined && ofNodes.has(client)
      ? Context.getOrUndefined(context, ProvidedClient)
      : client
  )
})

/**
 * What background work needs, to call as the `CloudNode` in the context. `client` gives way to one that the program
 * provides, outside or beside it. Where `link` is in the context, that one may call services for nodes too.
 * `beforeUse` runs before each use of `client`.
 */
export const makeForWork = Effect.fnUntraced(function* (
  beforeUse: Effect.Effect<void> = Effect.void
) {
  const home = Context.getUnsafe(yield* Effect.context<never>(), Home)
  const built = yield* Layer.build(layerForHandlers({ ...home, isForWork: true })).pipe(
    Effect.provideService(NodeTable, home.table),
    Effect.provideService(Transport, home.platform)
  )
  const link = Context.make(Link, Context.getUnsafe(built, Link)) as Context.Context<never>
  const own = Context.getOrUndefined(built, Client) as FullClient | undefined
  if (own === undefined) {
    const given = Option.getOrThrow(yield* Effect.serviceOption(Client)) as FullClient
    return { link, client: NodeClient.deferred(Effect.as(beforeUse, given)) }
  }
  const client = NodeClient.deferred(
    Effect.andThen(
      beforeUse,
      Effect.map(provided, (other) => (other as FullClient | undefined) ?? own)
    )
  )
  ofNodes.add(client)
  return { link, client }
})
