/** Identifies a key's holder: the SHA-256 of its DER-encoded public key (SPKI), as unpadded base64url. */
import * as Schema from "effect/Schema"

/** @category schemas */
export const PeerId = Schema.String.check(
  Schema.isPattern(/^[\w-]{43}$/, { expected: "the id of a peer, which findPeer(name) gives" })
).pipe(Schema.brand("@distri/core/peer/PeerId"))

/** @category models */
export type PeerId = typeof PeerId.Type
