/**
 * What a transport has proved of the other end of a connection.
 *
 * Only the transport knows keys and certificates; everything above it decides by this.
 */
import type { PeerId } from "../peer/PeerId.ts"

/**
 * - `Local`: nothing is proved, and no other machine can connect. What the other end says of itself is
 *   believed.
 * - `Nothing`: it has no certificate of this cloud, and is no node.
 * - `Node`: it has the cloud key. Which node it is, its hello says.
 * - `Client`: it has a client key with this name.
 *
 * @category models
 * @since 0.1.0
 */
export type Proof =
  | { readonly _tag: "Local" }
  | { readonly _tag: "Nothing" }
  | { readonly _tag: "Node" }
  | { readonly _tag: "Client"; readonly id: PeerId; readonly name: string }

/**
 * Of a transport that has no keys.
 *
 * @category constants
 * @since 0.1.0
 */
export const local: Proof = { _tag: "Local" }

/**
 * Whether a client key can be made for this name. `cloud` is the holder of the cloud key.
 *
 * @category predicates
 */
export const isClientName = (name: string): boolean =>
  name !== "cloud" && /^[a-z\d][a-z\d_-]{0,31}$/.test(name)
