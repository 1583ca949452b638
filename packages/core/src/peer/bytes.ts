/** Helpers for UTF-8, hashing, random ids, and the encryption of small secrets. */
import { concat } from "effect/Bytes"
import * as Aead from "effect/crypto/Aead"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Hex from "effect/encoding/Hex"
import * as Sha256 from "@distri/rpc/base/sha256"

export const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text)
export const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

export const sha256Hex = (bytes: Uint8Array): string => Hex.encode(Sha256.of(bytes))

/** Hashes `parts` into a fixed-length string that is safe as a document id and as a file name. */
export const hashParts = (...parts: ReadonlyArray<string>): string =>
  sha256Hex(utf8(JSON.stringify(parts)))

export const randomBytes = (size: number) => SecureRandom.use((random) => random.randomBytes(size))

export const randomId = Effect.map(randomBytes(16), Hex.encode)

const { nonceLength } = Aead.aes256Gcm

/**
 * Encrypts with AES-256-GCM, and returns the nonce followed by the ciphertext. `label` is the associated
 * data, so `unseal` needs the same one.
 */
export const seal = Effect.fnUntraced(function* (
  key: Uint8Array,
  label: string,
  secret: Uint8Array
) {
  const { encrypt } = yield* Aead.Aead
  const nonce = yield* randomBytes(nonceLength)
  const options = { nonce, aad: utf8(label) }
  return concat([nonce, yield* encrypt(yield* Aead.key(Aead.aes256Gcm, key), secret, options)])
}, Effect.orDie)

/** Decrypts the result of `seal`. Fails if `key` or `label` differs, or if `sealed` was altered. */
export const unseal = Effect.fnUntraced(function* (
  key: Uint8Array,
  label: string,
  sealed: Uint8Array
) {
  const { decrypt } = yield* Aead.Aead
  const options = { nonce: sealed.subarray(0, nonceLength), aad: utf8(label) }
  return yield* decrypt(yield* Aead.key(Aead.aes256Gcm, key), sealed.subarray(nonceLength), options)
})
