/**
 * Encodes X.509 certificates for Ed25519 keys, using only `node:crypto`.
 *
 * The certificates are deterministic and never expire, so they need neither renewal nor a correct clock. All
 * certificate authorities share one name and differ only in their key identifiers.
 */
import * as crypto from "node:crypto"

export interface CertificateOptions {
  /** The key to certify. The public key is enough. */
  readonly subject: crypto.KeyObject
  /** The issuer's private key. */
  readonly signer: crypto.KeyObject
  /** The subject alternative name, such as `distri:node`. */
  readonly uri: string
  /** Whether the subject is a certificate authority. */
  readonly isAuthority: boolean
}

/** Returns the signed certificate as PEM. */
export const make = ({ isAuthority, signer, subject, uri }: CertificateOptions): string => {
  const [subjectSpki, signerSpki] = [exportSpki(subject), exportSpki(signer)]
  const serial = sha256(subjectSpki, signerSpki).subarray(0, 16)
  // Makes the DER integer positive and free of leading zeros.
  serial[0] = (serial[0]! & 0x3f) | 0x40
  // RFC 5280, 4.1: version 3 (encoded as 2), serial, algorithm, issuer, validity, subject, key, extensions.
  const toBeSigned = sequence(
    tlv(tags.version, integer(Buffer.of(2))),
    integer(serial),
    ed25519Algorithm,
    distinguishedName("distri"),
    validity,
    distinguishedName(isAuthority ? "distri" : "distri key"),
    subjectSpki,
    tlv(
      tags.extensions,
      sequence(
        extension(oids.basicConstraints, isAuthority ? sequence(derTrue) : sequence(), "critical"),
        extension(oids.keyUsage, isAuthority ? keyCertSign : digitalSignature, "critical"),
        extension(oids.subjectKeyIdentifier, octetString(keyId(subjectSpki))),
        extension(
          oids.authorityKeyIdentifier,
          sequence(tlv(tags.keyIdentifier, keyId(signerSpki)))
        ),
        extension(oids.subjectAltName, sequence(tlv(tags.uri, Buffer.from(uri))))
      )
    )
  )
  const signature = bitString(crypto.sign(null, toBeSigned, signer))
  return pem("CERTIFICATE", sequence(toBeSigned, ed25519Algorithm, signature))
}

/** Encodes bytes as PEM. */
export const pem = (label: string, bytes: Uint8Array): string =>
  `-----BEGIN ${label}-----\n${Buffer.from(bytes)
    .toString("base64")
    .replaceAll(/.{64}(?=.)/g, "$&\n")}\n-----END ${label}-----\n`

/** Creates an Ed25519 private key from a 32-byte seed. */
export const privateKey = (seed: Uint8Array): crypto.KeyObject => {
  const key = sequence(integer(Buffer.of(0)), ed25519Algorithm, octetString(octetString(seed)))
  return crypto.createPrivateKey({ key, format: "der", type: "pkcs8" })
}

/** Creates an Ed25519 public key from its 32 raw bytes. */
export const publicKey = (bytes: Uint8Array): crypto.KeyObject =>
  crypto.createPublicKey({
    key: sequence(ed25519Algorithm, bitString(bytes)),
    format: "der",
    type: "spki"
  })

/** The public key as DER-encoded SubjectPublicKeyInfo. */
export const exportSpki = (key: crypto.KeyObject): Buffer =>
  (key.type === "public" ? key : crypto.createPublicKey(key)).export({
    type: "spki",
    format: "der"
  })

export const sha256 = (...parts: ReadonlyArray<Uint8Array>): Buffer =>
  crypto.createHash("sha256").update(Buffer.concat(parts)).digest()

/** The DER contents of object identifiers, in hexadecimal. */
const oids = {
  ed25519: "2b6570",
  commonName: "550403",
  basicConstraints: "551d13",
  keyUsage: "551d0f",
  subjectKeyIdentifier: "551d0e",
  authorityKeyIdentifier: "551d23",
  subjectAltName: "551d11"
}

/** The context-specific tags of RFC 5280. */
const tags = { version: 0xa0, extensions: 0xa3, keyIdentifier: 0x80, uri: 0x86 }

const keyId = (bytes: Uint8Array) => sha256(bytes).subarray(0, 20)

/** Encodes an ASN.1 DER value: tag, length, contents. */
const tlv = (tag: number, ...parts: ReadonlyArray<Uint8Array>): Buffer => {
  const body = Buffer.concat(parts)
  const { length } = body
  const lengthBytes =
    length < 0x80 ? [length] : length < 0x100 ? [0x81, length] : [0x82, length >> 8, length & 0xff]
  return Buffer.concat([Buffer.of(tag, ...lengthBytes), body])
}
const sequence = (...parts: ReadonlyArray<Uint8Array>) => tlv(0x30, ...parts)
const set = (item: Uint8Array) => tlv(0x31, item)
const integer = (bytes: Uint8Array) => tlv(0x02, bytes)
const bitString = (bytes: Uint8Array, unusedBits = 0) => tlv(0x03, Buffer.of(unusedBits), bytes)
const utf8String = (text: string) => tlv(0x0c, Buffer.from(text))
const utcTime = (text: string) => tlv(0x17, Buffer.from(text))
const generalizedTime = (text: string) => tlv(0x18, Buffer.from(text))
const octetString = (bytes: Uint8Array) => tlv(0x04, bytes)
const oid = (hex: string) => tlv(0x06, Buffer.from(hex, "hex"))
const derTrue = tlv(0x01, Buffer.of(0xff))
// The key usages, one bit each.
const keyCertSign = bitString(Buffer.of(0x04), 2)
const digitalSignature = bitString(Buffer.of(0x80), 7)
const ed25519Algorithm = sequence(oid(oids.ed25519))
const distinguishedName = (text: string) =>
  sequence(set(sequence(oid(oids.commonName), utf8String(text))))
const extension = (id: string, value: Uint8Array, criticality?: "critical") =>
  sequence(oid(id), ...(criticality === undefined ? [] : [derTrue]), octetString(value))
/** Starts in 1970, because a machine without a clock battery boots with that date. */
const validity = sequence(utcTime("700101000000Z"), generalizedTime("99991231235959Z"))
