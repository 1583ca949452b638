/**
 * The result of authenticating the other end of a connection.
 *
 * Only the transport handles keys and certificates. The layers above it authorize by the `Proof`.
 */
import type { PeerId } from "./PeerId.ts"

/**
 * - `Local`: there is no authentication, and only this machine can connect. The identity that the other
 *   end claims is trusted.
 * - `Nothing`: the other end has no certificate of this cloud, so it is anonymous and cannot be a node.
 * - `Node`: the other end has the cloud key, the secret that all nodes share. It is a node if its hello
 *   states a node name, and otherwise a client that holds that key.
 * - `Client`: the other end has a client key, issued for `name`. `id` is the hash of its public key.
 *
 * @category models
 */
export type Proof =
  | { readonly _tag: "Local" }
  | { readonly _tag: "Nothing" }
  | { readonly _tag: "Node" }
  | { readonly _tag: "Client"; readonly id: PeerId; readonly name: string }

/** The proof of every connection on a transport without keys. */
export const local: Proof = { _tag: "Local" }

/** Without a key, a caller may claim to be the client `name`, and then has the rights of that client key alone. */
export const withClaim = (proof: Proof, name: string | undefined): Proof =>
  proof._tag === "Local" && name !== undefined && isClientName(name)
    ? { _tag: "Client", id: name.padEnd(43, "_") as PeerId, name }
    : proof

/** Whether `name` is valid for a client key. `cloud` is reserved for the holder of the cloud key. */
export const isClientName = (name: string): boolean =>
  name !== "cloud" && /^[a-z\d][a-z\d_-]{0,31}$/.test(name)
