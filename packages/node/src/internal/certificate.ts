/**
 * Writes certificates of Ed25519 keys, with `node:crypto` alone.
 *
 * Nothing in them is random and none expires: there is nothing to renew, and no clock to be wrong. All
 * authorities have one name, so only the key identifiers tell them apart.
 */
import * as crypto from "node:crypto"

/**
 * @category models
 */
export interface Content {
  /** Whose certificate it is. The public half is enough. */
  readonly subject: crypto.KeyObject
  /** The private key that signs it. */
  readonly signer: crypto.KeyObject
  /** What it says of its subject: `distri:node`. */
  readonly uri: string
  /** Its subject may sign others. */
  readonly isAuthority: boolean
}

/** The certificate as PEM. */
export const make = ({ isAuthority, signer, subject, uri }: Content): string => {
  const [subjectBytes, signerBytes] = [publicBytes(subject), publicBytes(signer)]
  const serial = sha256(subjectBytes, signerBytes).subarray(0, 16)
  // Positive, and never shortened.
  serial[0] = (serial[0]! & 0x3f) | 0x40
  const body = sequence(
    tlv(0xa0, tlv(0x02, Buffer.of(2))),
    tlv(0x02, serial),
    ed25519,
    name("distri"),
    always,
    name(isAuthority ? "distri" : "distri key"),
    subjectBytes,
    tlv(
      0xa3,
      sequence(
        // Basic constraints, key usage, the identifiers of both keys, and the alternative name.
        extension("551d13", isAuthority ? sequence(yes) : sequence(), "critical"),
        extension("551d0f", tlv(0x03, Buffer.from(isAuthority ? [2, 4] : [7, 0x80])), "critical"),
        extension("551d0e", octets(keyId(subjectBytes))),
        extension("551d23", sequence(tlv(0x80, keyId(signerBytes)))),
        extension("551d11", sequence(tlv(0x86, Buffer.from(uri))))
      )
    )
  )
  const signature = tlv(0x03, Buffer.of(0), crypto.sign(null, body, signer))
  return pem("CERTIFICATE", sequence(body, ed25519, signature))
}

/** Bytes as text, in the form that all tools read. */
export const pem = (label: string, bytes: Uint8Array): string =>
  `-----BEGIN ${label}-----\n${Buffer.from(bytes)
    .toString("base64")
    .replaceAll(/.{64}(?=.)/g, "$&\n")}\n-----END ${label}-----\n`

/** The Ed25519 key of 32 random bytes. */
export const privateKey = (seed: Uint8Array): crypto.KeyObject => {
  const key = sequence(tlv(0x02, Buffer.of(0)), ed25519, octets(octets(seed)))
  return crypto.createPrivateKey({ key, format: "der", type: "pkcs8" })
}

/** A public Ed25519 key of its 32 bytes. */
export const publicKey = (bytes: Uint8Array): crypto.KeyObject =>
  crypto.createPublicKey({
    key: sequence(ed25519, tlv(0x03, Buffer.of(0), bytes)),
    format: "der",
    type: "spki"
  })

/** The public half of a key (SPKI). */
export const publicBytes = (key: crypto.KeyObject): Buffer =>
  (key.type === "public" ? key : crypto.createPublicKey(key)).export({
    type: "spki",
    format: "der"
  })

export const sha256 = (...parts: ReadonlyArray<Uint8Array>): Buffer =>
  crypto.createHash("sha256").update(Buffer.concat(parts)).digest()

const keyId = (bytes: Uint8Array) => sha256(bytes).subarray(0, 20)

/** A value of ASN.1: what it is, how long, and its parts. */
const tlv = (tag: number, ...parts: ReadonlyArray<Uint8Array>): Buffer => {
  const body = Buffer.concat(parts)
  const { length } = body
  const size =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.of(tag, ...size), body])
}
const sequence = (...parts: ReadonlyArray<Uint8Array>) => tlv(0x30, ...parts)
const octets = (bytes: Uint8Array) => tlv(0x04, bytes)
const oid = (hex: string) => tlv(0x06, Buffer.from(hex, "hex"))
const yes = tlv(0x01, Buffer.of(0xff))
const ed25519 = sequence(oid("2b6570"))
const name = (text: string) =>
  sequence(tlv(0x31, sequence(oid("550403"), tlv(0x0c, Buffer.from(text)))))
const extension = (id: string, value: Uint8Array, weight?: "critical") =>
  sequence(oid(id), ...(weight === undefined ? [] : [yes]), octets(value))
/** A machine without a battery begins in 1970. */
const always = sequence(
  tlv(0x17, Buffer.from("700101000000Z")),
  tlv(0x18, Buffer.from("99991231235959Z"))
)
