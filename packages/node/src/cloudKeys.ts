/**
 * Implements `CloudKeys` from the cloud key, the secret that all nodes share. A node uses it to verify
 * invites, issue certificates to peers, and encrypt the secrets that it stores for peers.
 */
import { CloudKeys } from "@distri/core/peer/PeerPlatform"
import * as Arr from "effect/Array"
import * as Layer from "effect/Layer"
import * as Redacted from "effect/Redacted"
import * as crypto from "node:crypto"
import * as Invite from "./Invite.ts"
import * as KeyFile from "./KeyFile.ts"
import * as Certificate from "./certificate.ts"

/** Provides nothing unless `key` is the cloud key. */
export const layer = (key: KeyFile.Key): Layer.Layer<never> =>
  key._tag === "Cloud" ? Layer.succeed(CloudKeys, make(key)) : Layer.empty

export const make = (key: KeyFile.CloudKey): CloudKeys => {
  // While the cloud key is rotated, there are two signing keys, each with its CA certificate (authority).
  const authorities = key.signers.map(KeyFile.authority)
  return {
    // `Vault` stores its data key under each of these master keys, so their order does not matter.
    sealing: Arr.map(key.signers, deriveMasterKey),
    readInvite: (line) => {
      const invite = Invite.read(line)
      return invite !== undefined && authorities.includes(invite.authority) ? invite : undefined
    },
    certify: (name, publicKey) => KeyFile.certify(name, Certificate.publicKey(publicKey), key)
  }
}

/** The stored data key is encrypted with this key, so the derivation must not change. */
const deriveMasterKey = (signer: crypto.KeyObject) => {
  const privateKey = Buffer.from(signer.export({ format: "jwk" }).d!, "base64url")
  return Redacted.make(
    new Uint8Array(crypto.hkdfSync("sha256", privateKey, "", "distri/seal/1", 32))
  )
}
