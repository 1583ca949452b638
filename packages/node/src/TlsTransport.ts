/**
 * Implements `Transport` over TLS 1.3. This process authenticates with its key, as a node or a client.
 *
 * ```
 *   dialer     accepts only the certificate of a node of this cloud
 *   listener   accepts any certificate or none, and reports the verified identity in `Connection.proof`
 * ```
 *
 * Nodes hold the cloud key, which signs the keys of clients (see `KeyFile.ts`).
 *
 * **Gotchas**
 *
 * - A connection counts towards the transport's `connectionsMax` once it is accepted, before its handshake.
 * - A listener answers handshakes only after its `run` is called. Until then a dial to it waits.
 */
import type * as Address from "@distri/rpc/transport/Address"
import { ListenFailed, Transport } from "@distri/rpc/transport/Transport"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Credentials from "./credentials.ts"
import * as Keyring from "./keyring.ts"
import * as TlsSockets from "./tlsSockets.ts"
import type { Key } from "./KeyFile.ts"

const make = Effect.fnUntraced(function* (key: Key) {
  const credentials = Credentials.make(key)
  const transport = yield* TlsSockets.makeTransport(
    () => credentials,
    /* remoteKind */ "node",
    keyMismatchMessage(key)
  )
  return key._tag === "Cloud"
    ? transport
    : Transport.of({
        ...transport,
        listen: (address) => Effect.fail(clientCannotListen(address, key.name))
      })
})

/**
 * The reason in the dial error if the remote node belongs to another cloud. The advice depends on the kind of
 * key, because a client should never be given the cloud key.
 */
const keyMismatchMessage = (key: Key) =>
  key._tag === "Client"
    ? `it has another cloud key than the one that signed the key of this client; make a new one, with "distri client ${key.name}"`
    : "it has another cloud key; DISTRI_KEY has to name the same key on all machines"

const clientCannotListen = (address: Address.Address, name: string) =>
  new ListenFailed({
    address,
    reason: "Other",
    detail: `this process has the key of the client ${name}; a node needs the cloud key: set DISTRI_KEY to it`
  })

/**
 * Provides TLS with `key`. With the cloud key it can listen on any address; with a client key it can only
 * dial.
 *
 * @category layers
 */
export const layer = (key: Key): Layer.Layer<Transport> =>
  Layer.merge(Layer.effect(Transport, make(key)), Keyring.layerKey(key))
