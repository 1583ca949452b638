/**
 * The transport over TLS 1.3: each end proves that it is a node, a client, or neither.
 *
 * ```
 *   dialler    takes only the certificate of a node of this cloud
 *   listener   takes any certificate or none, and says in `Connection.proof` what it proves
 * ```
 *
 * **Gotchas**
 *
 * - A connection counts from the moment when it has come, before its handshake.
 * - Nothing comes back from a listener that does not `run`, so a dial to it waits.
 */
import type * as Address from "@distri/core/transport/Address"
import { ListenFailed, Transport } from "@distri/core/transport/Transport"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Credentials from "./internal/credentials.ts"
import * as TlsSockets from "./internal/tlsSockets.ts"
import type { Key } from "./KeyFile.ts"

const make = Effect.fnUntraced(function* (key: Key) {
  const credentials = Credentials.make(key)
  const transport = yield* TlsSockets.transport(() => credentials, "node", foreignKey(key))
  return key._tag === "Cloud"
    ? transport
    : Transport.of({ ...transport, listen: (address) => Effect.fail(isClient(address, key.name)) })
})

/** A client must not be told to take the cloud key. */
const foreignKey = (key: Key) =>
  key._tag === "Client"
    ? `it has another cloud key than the one that signed the key of this client; make a new one, with "distri client ${key.name}"`
    : "it has another cloud key; DISTRI_KEY has to name the same key on all machines"

const isClient = (address: Address.Address, name: string) =>
  new ListenFailed({
    address,
    reason: "Other",
    detail: `this process has the key of the client ${name}; a node needs the cloud key: set DISTRI_KEY to it`
  })

/**
 * TLS with this key. Listens on any address; with the key of a client it only dials.
 *
 * @category layers
 * @since 0.1.0
 */
export const layer = (key: Key): Layer.Layer<Transport> => Layer.effect(Transport, make(key))
