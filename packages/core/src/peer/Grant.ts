/**
 * The cryptography of a grant, which contains the resource's content key, wrapped (encrypted) for the viewer.
 * Also defines a peer's card. Grants are signed and stored, so their field names and this key derivation must
 * not change:
 *
 * ```
 *   wrapping key = HKDF-SHA256(X25519(ephemeral key, viewer's key) || share,
 *                              salt: grant id, info: "distri/grant/1" || owner || viewer || content id)
 * ```
 *
 * The share is a random secret that the cloud stores, and releases once for each view (one access to the
 * resource). Neither side can unwrap alone: the cloud lacks the viewer's key (PE10), and the viewer lacks the
 * share. Unwrapping does not need the owner, which may be offline.
 *
 * **Gotchas**: after one view, a modified client can keep the share, the key and the resource.
 */
import { concat } from "effect/Bytes"
import * as Kdf from "effect/crypto/Kdf"
import * as KeyAgreement from "effect/crypto/KeyAgreement"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as Envelope from "./Envelope.ts"
import { randomBytes, seal, unseal, utf8 } from "./bytes.ts"
import { PeerId } from "@distri/rpc/transport/PeerId"
import type { PeerKeys, Secret } from "./PeerPlatform.ts"
import { Content, GrantId, PeerName, Views } from "./Records.ts"
import { defineStatement } from "./Signed.ts"

const Bytes = Schema.Uint8ArrayFromBase64

/**
 * A peer's signed name and X25519 key-exchange public key (`exchange`), for which owners wrap content keys
 * (PE8).
 *
 * @category schemas
 */
export const Card = defineStatement("card", Schema.Struct({ name: PeerName, exchange: Bytes }))

/** Signs the card of a peer. @category constructors */
export const cardOf = Effect.fnUntraced(function* (keys: Omit<PeerKeys["Service"], "renewed">) {
  const exchange = yield* publicKeyOf(Redacted.value(keys.exchange))
  return yield* Card.sign(keys, { name: keys.name, exchange })
}, Effect.orDie)

/**
 * An expiry time in milliseconds since 1970, up to the year 9999, or `null` for no expiry.
 *
 * @category schemas
 */
export const ExpiresMs = Schema.NullOr(
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: 253_402_300_799_999 }))
)

const TermsSchema = Schema.Struct({
  id: GrantId,
  owner: PeerId,
  viewer: PeerId,
  ...Content.fields,
  views: Views,
  expiresMs: ExpiresMs,
  /** The X25519 public key that the owner generated for this grant alone. */
  ephemeral: Bytes,
  /** The content key, encrypted with the wrapping key. */
  wrapped: Bytes
})

/**
 * The grant as the owner signs it. `views` and `expiresMs` are initial values: the owner can change them
 * later in the cloud, without signing again.
 *
 * @category schemas
 */
export const Terms = defineStatement("grant", TermsSchema)
/** @category models */
export type Terms = typeof TermsSchema.Type

/** The fields that the wrapping key depends on. `contentId` is the hash of the encrypted resource. */
type KeyBinding = Pick<Terms, "contentId" | "id" | "owner" | "viewer">

/** Begins the HKDF info, and is the associated data of the wrapped key. */
const label = "distri/grant/1"

/** Wraps the content key for the viewer, with a new ephemeral key and a new share. @category functions */
export const wrap = Effect.fnUntraced(function* (
  binding: KeyBinding,
  contentKey: Envelope.ContentKey,
  viewerPublicKey: Uint8Array
) {
  const ephemeralPrivateKey = yield* randomBytes(32)
  const share = yield* randomBytes(32)
  const wrappingKey = yield* deriveWrappingKey(binding, ephemeralPrivateKey, viewerPublicKey, share)
  const wrapped = yield* seal(wrappingKey, label, Redacted.value(contentKey))
  return { share, wrapped, ephemeral: yield* publicKeyOf(ephemeralPrivateKey) }
})

/**
 * Decrypts the content key. Fails unless both the viewer's private key and the share are correct.
 *
 * @category functions
 */
export const unwrap = Effect.fnUntraced(function* (
  terms: Terms,
  viewerPrivateKey: Secret,
  share: Uint8Array
) {
  const wrappingKey = yield* deriveWrappingKey(
    terms,
    Redacted.value(viewerPrivateKey),
    terms.ephemeral,
    share
  )
  return Envelope.contentKey(yield* unseal(wrappingKey, label, terms.wrapped))
})

const { x25519 } = KeyAgreement

const deriveWrappingKey = Effect.fnUntraced(function* (
  { contentId, id, owner, viewer }: KeyBinding,
  ownPrivateKey: Uint8Array,
  otherPublicKey: Uint8Array,
  share: Uint8Array
) {
  const { deriveSharedSecret } = yield* KeyAgreement.KeyAgreement
  const { derive } = yield* Kdf.Kdf
  const sharedSecret = yield* deriveSharedSecret(
    yield* KeyAgreement.privateKey(x25519, ownPrivateKey),
    yield* KeyAgreement.publicKey(x25519, otherPublicKey)
  )
  const info = utf8(label + owner + viewer + contentId)
  return yield* derive(Kdf.hkdfSha256, concat([sharedSecret, share]), {
    salt: utf8(id),
    info,
    length: 32
  })
})

const publicKeyOf = Effect.fnUntraced(function* (privateKey: Uint8Array) {
  const { publicKeyOf: derivePublicKey } = yield* KeyAgreement.KeyAgreement
  const key = yield* KeyAgreement.privateKey(x25519, privateKey)
  return yield* KeyAgreement.toBytes(yield* derivePublicKey(key))
})
