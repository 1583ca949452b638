/**
 * The cryptography of peers, on the synchronous functions of `node:crypto`.
 *
 * Effect's own layers use promises, which never resolve during a simulated run. This module has only the
 * algorithms that peers use: Ed25519, X25519, HKDF and AES-256-GCM. Keys come from `SecureRandom`, so the
 * seed determines them.
 */
import type { Cryptography } from "@distri/core/peer/PeerPlatform"
import * as Context from "effect/Context"
import * as Aead from "effect/crypto/Aead"
import { CryptoError, InvalidArgument } from "effect/crypto/CryptoError"
import { Kdf } from "effect/crypto/Kdf"
import * as KeyAgreement from "effect/crypto/KeyAgreement"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Signature from "effect/crypto/Signature"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as crypto from "node:crypto"

export const layer: Layer.Layer<
  Exclude<Cryptography, SecureRandom>,
  never,
  SecureRandom
> = Layer.effectContext(
  Effect.map(SecureRandom, (random) =>
    Context.make(Aead.Aead, aead(random)).pipe(
      Context.add(Kdf, kdf),
      Context.add(KeyAgreement.KeyAgreement, keyAgreement),
      Context.add(Signature.Signature, signature)
    )
  )
)

const dieUnsupported = (feature: string) =>
  Effect.die(new Error(`the simulator does not support ${feature}`))

const tryCrypto = (
  module: CryptoError["module"],
  method: string,
  run: () => Uint8Array | ArrayBuffer
) =>
  Effect.try({
    try: () => new Uint8Array(run()),
    catch: (cause) =>
      new CryptoError({
        module,
        method,
        reason: new InvalidArgument({ description: String(cause) })
      })
  })

const tagBytes = 16
const noBytes = new Uint8Array()

const aesKeyBytes = (key: Aead.Key) =>
  key.algorithm.name === "aes256Gcm" ? Aead.toBytes(key) : dieUnsupported(key.algorithm.name)

const aead = (random: SecureRandom["Service"]) =>
  Aead.Aead.of({
    generateKey: (algorithm) =>
      Effect.flatMap(random.randomBytes(algorithm.keyLength), (bytes) =>
        Aead.key(algorithm, bytes)
      ),
    encrypt: (key, plaintext, { aad = noBytes, nonce }) =>
      Effect.flatMap(aesKeyBytes(key), (bytes) =>
        tryCrypto("Aead", "encrypt", () => {
          const cipher = crypto.createCipheriv("aes-256-gcm", bytes, nonce).setAAD(aad)
          return Buffer.concat([cipher.update(plaintext), cipher.final(), cipher.getAuthTag()])
        })
      ),
    decrypt: (key, ciphertext, { aad = noBytes, nonce }) =>
      Effect.flatMap(aesKeyBytes(key), (bytes) =>
        tryCrypto("Aead", "decrypt", () => {
          const decipher = crypto.createDecipheriv("aes-256-gcm", bytes, nonce, {
            authTagLength: tagBytes
          })
          decipher.setAAD(aad).setAuthTag(ciphertext.subarray(-tagBytes))
          return Buffer.concat([
            decipher.update(ciphertext.subarray(0, -tagBytes)),
            decipher.final()
          ])
        })
      )
  })

const kdf = Kdf.of({
  derive: (algorithm, secret, { info = noBytes, length, salt }) =>
    algorithm._tag === "Hkdf"
      ? tryCrypto("Kdf", "derive", () =>
          crypto.hkdfSync(algorithm.hash.name, secret, salt, info, length)
        )
      : dieUnsupported(algorithm.name)
})

/** The last byte of the object identifier of each curve (RFC 8410). */
const oidSuffixes: Record<string, string | undefined> = { x25519: "6e", ed25519: "70" }

type Key =
  | Signature.PrivateKey
  | Signature.PublicKey
  | KeyAgreement.PrivateKey
  | KeyAgreement.PublicKey

const rawBytesOf = (key: Key) =>
  Signature.isPrivateKey(key) || Signature.isPublicKey(key)
    ? Signature.toBytes(key)
    : KeyAgreement.toBytes(key)

/** Converts a raw key for `node:crypto`, by prepending the fixed DER header of its format. */
const importKey = Effect.fnUntraced(function* (key: Key) {
  const oidSuffix = oidSuffixes[key.algorithm.name] ?? (yield* dieUnsupported(key.algorithm.name))
  const bytes = yield* rawBytesOf(key)
  const der = (headerHex: string) =>
    ({ key: Buffer.concat([Buffer.from(headerHex, "hex"), bytes]), format: "der" }) as const
  return Signature.isPrivateKey(key) || KeyAgreement.isPrivateKey(key)
    ? crypto.createPrivateKey({
        ...der(`302e020100300506032b65${oidSuffix}04220420`),
        type: "pkcs8"
      })
    : crypto.createPublicKey({ ...der(`302a300506032b65${oidSuffix}032100`), type: "spki" })
})

/** The member `x` of a JSON Web Key is the raw public key (RFC 8037). */
const publicKeyBytesOf = (key: Key) =>
  Effect.map(importKey(key), (keyObject) =>
    Buffer.from(keyObject.export({ format: "jwk" }).x!, "base64url")
  )

const generateKeyPair = () =>
  dieUnsupported("generateKeyPair; make a key of 32 bytes of SecureRandom")

const signature = Signature.Signature.of({
  generateKeyPair,
  sign: (key, data) =>
    Effect.map(importKey(key), (keyObject) => new Uint8Array(crypto.sign(null, data, keyObject))),
  verify: (key, signatureBytes, data) =>
    Effect.map(importKey(key), (publicKey) => crypto.verify(null, data, publicKey, signatureBytes)),
  publicKeyOf: (key) =>
    Effect.flatMap(publicKeyBytesOf(key), (bytes) =>
      Signature.publicKey(key.algorithm as never, bytes)
    )
})

const keyAgreement = KeyAgreement.KeyAgreement.of({
  generateKeyPair,
  deriveSharedSecret: (privateKey, publicKey) =>
    Effect.flatMap(
      Effect.all({ privateKey: importKey(privateKey), publicKey: importKey(publicKey) }),
      (keys) => tryCrypto("KeyAgreement", "deriveSharedSecret", () => crypto.diffieHellman(keys))
    ),
  publicKeyOf: (key) =>
    Effect.flatMap(publicKeyBytesOf(key), (bytes) => KeyAgreement.publicKey(key.algorithm, bytes))
})
