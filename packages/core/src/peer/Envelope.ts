/**
 * Encrypts ("seals") bytes under a fresh key, and decrypts them again.
 *
 * Every call of `seal` generates its own key, so a nonce is never reused with a key. The result is an
 * encrypted body and the key that decrypts it. The body is stored as a file of its own (`toBytes`) or
 * hidden in a picture (`@distri/image`). Converting between the two needs no key.
 *
 * ```
 * content -> AES-256-GCM(fresh key, random nonce, "distri/img/1" || seal id)
 *         -> body = nonce (12 bytes) || ciphertext || tag (16 bytes)
 * ```
 *
 * **Gotchas.** The length of the content is visible. The layout above is a stored format, label included.
 */
import { concat } from "effect/Bytes"
import { Aead, aes256Gcm, key as makeAeadKey, toBytes as keyToBytes } from "effect/crypto/Aead"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as EnvelopeHeader from "./pure/EnvelopeHeader.ts"
import {
  type EnvelopeError,
  HeaderDamaged,
  type HeaderError,
  PayloadEmpty,
  PayloadTooLarge,
  type SealError,
  WrongKeyOrTampered
} from "./pure/EnvelopeError.ts"

export * from "./pure/EnvelopeError.ts"

/**
 * The maximum size of the content to seal: 16 MiB.
 *
 * @category constants
 */
export const contentMaxBytes = 16 * 1024 * 1024

/**
 * The size of a `ContentKey`.
 *
 * @category constants
 */
export const keyBytes = 32

/**
 * The 32-byte key of one envelope. Prints as `<redacted:ContentKey>`; `Redacted.value`
 * gives the bytes.
 *
 * @category schemas
 */
export const ContentKey = Schema.Redacted(
  Schema.Uint8Array.check(
    Schema.makeFilter((bytes) => bytes.length === keyBytes || "a content key has 32 bytes")
  ),
  { label: "ContentKey" }
)

/** @category models */
export type ContentKey = typeof ContentKey.Type

/**
 * Sealed bytes without their key: the part that is stored in a file or picture.
 *
 * @category models
 */
export interface SealedBody {
  /** 16 random bytes, authenticated together with the body: replacing either makes decryption fail. */
  readonly sealId: Uint8Array
  /** Nonce, ciphertext and tag: 28 bytes longer than the content. */
  readonly body: Uint8Array
}

/** @category models */
export interface Sealed extends SealedBody {
  readonly key: ContentKey
}

const nonceBytes = aes256Gcm.nonceLength
const domainLabel = Uint8Array.from("distri/img/1", (letter) => letter.charCodeAt(0))

/** The header's `bits`: in a picture, how many bits of each colour byte hold the body. A file has 0. */
const fileCarrierBits = 0

const additionalData = (sealId: Uint8Array) => concat([domainLabel, sealId])

/**
 * Seals `content`, 1 byte to 16 MiB, under a key of its own.
 *
 * @category functions
 */
export const seal: (content: Uint8Array) => Effect.Effect<Sealed, SealError, Aead | SecureRandom> =
  Effect.fnUntraced(function* (content) {
    if (content.length === 0) return yield* new PayloadEmpty()
    if (content.length > contentMaxBytes) {
      return yield* new PayloadTooLarge({ need: content.length, max: contentMaxBytes })
    }
    const aead = yield* Aead
    const random = yield* SecureRandom
    const sealId = yield* random.randomBytes(EnvelopeHeader.sealIdBytes)
    const nonce = yield* random.randomBytes(nonceBytes)
    // Every argument is made here, so a failure of the cipher is a bug or a broken platform.
    const aeadKey = yield* Effect.orDie(aead.generateKey(aes256Gcm))
    const ciphertextAndTag = yield* Effect.orDie(
      aead.encrypt(aeadKey, content, { nonce, aad: additionalData(sealId) })
    )
    const rawKey = yield* Effect.orDie(keyToBytes(aeadKey))
    return { key: contentKey(rawKey), sealId, body: concat([nonce, ciphertextAndTag]) }
  })

/**
 * Decrypts a sealed body. If any bit of the key, seal id or body differs, fails with `WrongKeyOrTampered`
 * and returns no partial content.
 *
 * @category functions
 */
export const unseal: (
  sealed: SealedBody,
  key: ContentKey
) => Effect.Effect<Uint8Array, WrongKeyOrTampered, Aead> = Effect.fnUntraced(
  function* ({ body, sealId }, key) {
    if (!Redacted.isRedacted(key))
      return yield* Effect.die(
        new TypeError("the key must be a ContentKey; make one with Envelope.contentKey(bytes)")
      )
    const aead = yield* Aead
    const aeadKey = yield* makeAeadKey(aes256Gcm, Redacted.value(key))
    return yield* aead.decrypt(aeadKey, body.subarray(nonceBytes), {
      nonce: body.subarray(0, nonceBytes),
      aad: additionalData(sealId)
    })
  },
  Effect.catchTag("CryptoError", (error) =>
    error.reason._tag === "Unsupported" ? Effect.die(error) : Effect.fail(new WrongKeyOrTampered())
  )
)

/**
 * Decrypts a file that `toBytes` made.
 *
 * @category functions
 */
export const open = (
  file: Uint8Array,
  key: ContentKey
): Effect.Effect<Uint8Array, EnvelopeError, Aead> =>
  Effect.flatMap(fromBytes(file), (sealed) => unseal(sealed, key))

/**
 * The sealed body as a file: 32 bytes of header, then the body. Its usual extension is `.dst`.
 *
 * @category functions
 */
export const toBytes = ({ body, sealId }: SealedBody): Uint8Array =>
  concat([EnvelopeHeader.write(fileCarrierBits, sealId, body.length), body])

/**
 * Parses a file that `toBytes` made. Fails with `HeaderDamaged` if the body's length differs from the
 * length in the header. The body is a view of `file`, not a copy.
 *
 * @category functions
 */
export const fromBytes: (file: Uint8Array) => Effect.Effect<SealedBody, HeaderError> =
  Effect.fnUntraced(function* (file) {
    const header = EnvelopeHeader.read(
      file,
      (bits, bodyBytes) =>
        bits === fileCarrierBits && EnvelopeHeader.headerBytes + bodyBytes === file.length
    )
    if (header._tag !== "EnvelopeHeader") return yield* header
    return { sealId: header.sealId, body: file.subarray(EnvelopeHeader.headerBytes) }
  })

/**
 * Concatenates the key and the file, for a service that returns both as one byte array.
 *
 * @category functions
 */
export const join = (key: ContentKey, file: Uint8Array): Uint8Array =>
  concat([Redacted.value(key), file])

/**
 * Reverses `join`: splits a reply into the 32-byte key and the file. Fails with `HeaderDamaged` if the
 * reply has 32 bytes or fewer. The file is a view of `reply`, not a copy.
 *
 * @category functions
 */
export const split = (
  reply: Uint8Array
): Effect.Effect<{ readonly key: ContentKey; readonly file: Uint8Array }, HeaderDamaged> =>
  reply.length <= keyBytes
    ? Effect.fail(new HeaderDamaged())
    : Effect.succeed({
        key: contentKey(reply.slice(0, keyBytes)),
        file: reply.subarray(keyBytes)
      })

/**
 * A key from its 32 bytes, for a program that stored them.
 *
 * @category constructors
 */
export const contentKey = (bytes: Uint8Array): ContentKey =>
  Redacted.make(bytes, { label: "ContentKey" })
