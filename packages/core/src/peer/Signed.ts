/**
 * Signs and verifies the two kinds of statement that a peer makes: its card and its grants. `Signed` and the
 * JSON in its payload are wire and stored formats.
 *
 * Nodes store and serve these statements, so a node could substitute one. A `PeerId` is the hash of the
 * signer's public key, so the id is enough to detect that. The signature covers the exact bytes sent,
 * which include the kind and the cloud's name (as in DSSE, the Dead Simple Signing Envelope).
 */
import * as Signature from "effect/crypto/Signature"
import * as Effect from "effect/Effect"
import * as Base64Url from "effect/encoding/Base64Url"
import * as Redacted from "effect/Redacted"
import * as Schema from "effect/Schema"
import * as Sha256 from "@distri/rpc/base/sha256"
import { textOf, utf8 } from "./bytes.ts"
import { BadSignature, WrongKind } from "./PeerError.ts"
import { PeerId } from "@distri/rpc/transport/PeerId"
import type { PeerKeys } from "./PeerPlatform.ts"

/** `payload` is JSON, and `by` is the signer's Ed25519 public key. @category schemas */
export const Signed = Schema.Struct({
  payload: Schema.Uint8Array.check(Schema.isMaxLength(2048)),
  by: Schema.Uint8Array,
  signature: Schema.Uint8Array
})
/** @category models */
export type Signed = typeof Signed.Type

/** The DER prefix of a 32-byte Ed25519 public key in SPKI form. */
const spkiPrefix = Uint8Array.of(0x30, 0x2a, 0x30, 5, 6, 3, 0x2b, 0x65, 0x70, 3, 0x21, 0)

/** The peer id that belongs to the key `by`. Does not verify the signature. @category getters */
export const signerOf = ({ by: publicKey }: Pick<Signed, "by">): PeerId =>
  PeerId.make(Base64Url.encode(Sha256.of(spkiPrefix, publicKey)))

/** Defines one kind of statement. @category constructors */
export const defineStatement = <A, I>(kind: string, bodySchema: Schema.Codec<A, I>) => {
  const Payload = Schema.fromJsonString(
    Schema.Struct({ kind: Schema.Literal(kind), cloud: Schema.String, body: bodySchema })
  )
  const [encode, decode] = [Schema.encodeEffect(Payload), Schema.decodeEffect(Payload)]

  return {
    /** Fails if `body` does not fit its schema. */
    sign: (
      { cloud, signing: privateKey }: Pick<PeerKeys["Service"], "cloud" | "signing">,
      body: A
    ) =>
      Effect.flatMap(encode({ kind, cloud, body }), (text) =>
        signPayload(Redacted.value(privateKey), utf8(text))
      ),

    /** Returns the body, if `signer` has signed it for this cloud. */
    verify: Effect.fnUntraced(function* (signed: Signed, signer: PeerId, cloud: string) {
      if (signerOf(signed) !== signer || !(yield* hasValidSignature(signed)))
        return yield* new BadSignature({ kind })
      const payload = yield* Effect.option(decode(textOf(signed.payload)))
      if (payload._tag === "None" || payload.value.cloud !== cloud)
        return yield* new WrongKind({ kind, cloud })
      return payload.value.body
    })
  }
}

const signPayload = Effect.fnUntraced(function* (privateKey: Uint8Array, payload: Uint8Array) {
  const { publicKeyOf, sign } = yield* Signature.Signature
  const key = yield* Signature.privateKey(Signature.ed25519, privateKey)
  const publicKey = yield* Signature.toBytes(yield* publicKeyOf(key))
  return { payload, by: publicKey, signature: yield* sign(key, payload) } satisfies Signed
}, Effect.orDie)

const hasValidSignature = Effect.fnUntraced(
  function* ({ by: publicKey, payload, signature }: Signed) {
    const { verify } = yield* Signature.Signature
    return yield* verify(
      yield* Signature.publicKey(Signature.ed25519, publicKey),
      signature,
      payload
    )
  },
  Effect.orElseSucceed(() => false)
)
