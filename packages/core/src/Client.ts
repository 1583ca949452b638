/**
 * Calls the services and the database of a cloud from an application.
 *
 * A call is sent to one node, and retried on another when that is safe, so the caller does not notice a node
 * that stops, is overloaded or crashes. `Placement` chooses the node, `rpc/calls/pure/RetryPolicy.ts` decides on
 * retries, and `rpc/calls/call.ts` starts each call. `client/members.ts` assembles a client. A handler gets one
 * from its node (`client/nodeClient.ts`).
 *
 * ```ts
 * const client = yield* Client
 * const small = yield* client.call(Thumbnail, photo)         // typed
 * const raw = yield* client.sendData(photo, "Thumbnail")     // bytes, by name
 * ```
 */
import * as Context from "effect/Context"
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type { unifySymbol } from "effect/Unify"
import type * as Address from "@distri/rpc/transport/Address"
import type { Transport } from "@distri/rpc/transport/Transport"
import { clientKey } from "./client/protocol/clientKey.ts"
import { gatedClient, ofOwnClient } from "./client/gatedClient.ts"
import * as Members from "./client/members.ts"
import type {
  ClientMembers,
  ClientOptions,
  FullClient,
  Internals
} from "./client/protocol/ClientMembers.ts"
import { makeOthers } from "./client/otherMembers.ts"
import { makeDatabase } from "./client/database/remoteDatabase.ts"

/** @category services */
export class Client extends Context.Service<Client, ClientMembers>()(clientKey) {
  // Who provides a client may omit `LiveQueries`, and who takes it gets a `FullClient`.
  declare static readonly [Effect.TypeId]: Effect.Variance<FullClient, never, Client>
  declare static readonly [unifySymbol]?: Effect.EffectUnify<typeof Client>
  declare static readonly [Symbol.iterator]: () => Effect.EffectIterator<
    Effect.Effect<FullClient, never, Client>
  >
  declare static readonly use: <A, E, R>(
    f: (client: FullClient) => Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E, R | Client>
  declare static readonly useSync: <A>(
    f: (client: FullClient) => A
  ) => Effect.Effect<A, never, Client>

  /**
   * A client of the cloud that `seeds` belong to. Connections open in the background; the first
   * call waits for one.
   *
   * - `seeds`: initial addresses, such as `127.0.0.1:7400`. The client discovers the other nodes.
   * - `cluster`: connect only to a cloud with this name. Default: any.
   * - `warm`: the number of connections kept open, default 2. Placement chooses among them, so 1 means no
   *   choice. With 0, the first call dials a node.
   * - `placement`: a custom rule for choosing the node. Default: the less loaded of two random nodes.
   * - `timeCalls`: record the metric `rpc.client.call.duration`. Default false, as it adds work to each call.
   * - `operator`: for a script or a dashboard that has the cloud key. It may use all documents, jobs and runs, whatever
   *   the rules and the nodes' option `database` say. With a client key it gains nothing. Default false.
   * - `name`: in a cloud without a key, such as under `distri dev`, the client has exactly the rights of the client key
   *   with this name. In a cloud with a key, only the key counts.
   */
  static readonly layer = (
    options: ClientOptions
  ): Layer.Layer<Client, Address.InvalidAddress, Transport | SecureRandom.SecureRandom> =>
    Members.layer((make) => Layer.effectContext(Effect.map(make, asProvided)), options, makeRest)
}

/**
 * The client of `Client.layer` again, for when a layer beside it provides that of a node (`OwnClient.ts`).
 *
 * @internal
 */
export const ProvidedClient = Context.Service<FullClient>("@distri/core/client/ProvidedClient")

const asProvided = (ungated: FullClient) => {
  const client = gatedClient(ofOwnClient, ungated)
  return Context.add(Context.make(Client, client), ProvidedClient, client)
}

/** @internal */
export const makeRest = Effect.fnUntraced(function* (internals: Internals) {
  return { ...(yield* makeDatabase(internals)), ...(yield* makeOthers(internals)) }
})
