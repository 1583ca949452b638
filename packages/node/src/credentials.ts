/**
 * Builds the TLS credentials of this process, and derives the remote identity from a certificate.
 *
 * Each line of the cloud key (see `KeyFile.ts`) yields one certificate authority (CA). A node generates its
 * own TLS key and certificate when it starts, and keeps them in memory only.
 */
import { PeerId } from "@distri/rpc/transport/PeerId"
import type { Proof } from "@distri/rpc/transport/Proof"
import * as crypto from "node:crypto"
import * as tls from "node:tls"
import * as KeyFile from "./KeyFile.ts"
import * as Certificate from "./certificate.ts"

export interface Credentials {
  readonly context: tls.SecureContext
  /** The public keys of the trusted CAs. */
  readonly caKeys: ReadonlyArray<crypto.KeyObject>
}

export const nodeUri = "distri:node"

/** A cloud key issues a new node certificate. A client key already contains its certificate. */
export const make = (key: KeyFile.Key): Credentials => {
  const { authorities, certificate, privateKey } =
    key._tag === "Cloud" ? issueNodeCertificate(key) : key
  return fromAuthorities(authorities, {
    key: privateKey.export({ type: "pkcs8", format: "pem" }),
    cert: certificate
  })
}

/** Trusts the cloud's CA certificates. Without `identity`, this process connects anonymously. */
export const fromAuthorities = (
  caPems: ReadonlyArray<string>,
  identity: Pick<tls.SecureContextOptions, "cert" | "key"> = {}
): Credentials => ({
  caKeys: caPems.map((pem) => new crypto.X509Certificate(pem).publicKey),
  context: tls.createSecureContext({
    ...identity,
    ca: [...caPems],
    minVersion: "TLSv1.3",
    // Disables session tickets, because a resumed session presents no certificate.
    secureOptions: crypto.constants.SSL_OP_NO_TICKET
  })
})

const issueNodeCertificate = ({ signers }: KeyFile.CloudKey) => {
  const { privateKey } = crypto.generateKeyPairSync("ed25519")
  const [activeCa, ...otherCas] = signers
  const nodeOptions = { subject: privateKey, signer: activeCa, uri: nodeUri, isAuthority: false }
  // During a key rotation, the other CAs cross-sign the active one, because a client key that was issued
  // before the rotation trusts only the old CA.
  const crossSigned = otherCas.map((signer) =>
    Certificate.make({ subject: activeCa, signer, uri: "distri:cloud", isAuthority: true })
  )
  return {
    privateKey,
    certificate: [Certificate.make(nodeOptions), ...crossSigned].join(""),
    authorities: signers.map(KeyFile.authority)
  }
}

/** Returns the identity in the remote certificate. The handshake has already proved possession of its key. */
export const proofOf = (
  { caKeys }: Credentials,
  certificate: crypto.X509Certificate | undefined
): Proof => {
  if (certificate === undefined || !caKeys.some((key) => certificate.verify(key)))
    return { _tag: "Nothing" }
  if (certificate.subjectAltName === `URI:${nodeUri}`) return { _tag: "Node" }
  const name = KeyFile.clientNameIn(certificate)
  if (name === undefined) return { _tag: "Nothing" }
  const id = Certificate.sha256(Certificate.exportSpki(certificate.publicKey))
  return { _tag: "Client", id: PeerId.make(id.toString("base64url")), name }
}
