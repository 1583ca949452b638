/**
 * The services that a platform provides for peers: keys and authenticated connections. `@distri/node`
 * implements them with certificates and TLS; `@distri/simulation` simulates them.
 *
 * The cloud key is the secret that all nodes share. A credential is the certificate, signed with that key,
 * that binds a peer's name to its public key.
 */
import * as Context from "effect/Context"
import type { Aead } from "effect/crypto/Aead"
import type { Kdf } from "effect/crypto/Kdf"
import type { KeyAgreement } from "effect/crypto/KeyAgreement"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import type { Signature } from "effect/crypto/Signature"
import type * as Arr from "effect/Array"
import type * as Effect from "effect/Effect"
import type * as Redacted from "effect/Redacted"
import type * as Scope from "effect/Scope"
import type { Address } from "@distri/rpc/transport/Address"
import type { Connection, ConnectionLost, Transport } from "@distri/rpc/transport/Transport"

/** @category services */
export type Cryptography = Aead | Kdf | KeyAgreement | SecureRandom | Signature

/** A 32-byte secret key. @category models */
export type Secret = Redacted.Redacted<Uint8Array>

/**
 * The identity of this peer. Its private keys never leave the device.
 *
 * @category services
 */
export class PeerKeys extends Context.Service<
  PeerKeys,
  {
    readonly name: string
    /** The name of the cloud. Everything that the peer signs contains it. */
    readonly cloud: string
    /** The Ed25519 private key. */
    readonly signing: Secret
    /** The X25519 private key, for key agreement. */
    readonly exchange: Secret
    /**
     * Installs a renewed credential from `CloudKeys.certify`. The peer fetches one periodically, because the
     * cloud key that signs it may be rotated.
     */
    readonly renewed: (credential: string) => Effect.Effect<void>
  }
>()("@distri/core/peer/PeerKeys") {}

/**
 * Mutually authenticated connections between peers: `Connection.proof` identifies the key of the other end.
 *
 * @category services
 */
export class PeerTransport extends Context.Service<
  PeerTransport,
  Pick<Transport["Service"], "dial" | "listen"> & {
    /** The addresses at which others can reach a listener. A listener on all interfaces has several. */
    readonly addressesOf: (listenAddress: Address) => ReadonlyArray<Address>
    /**
     * Opens an end-to-end encrypted connection inside `carrier`, a connection through a relaying node. That
     * node can neither read nor alter the data. The `"caller"` is the peer that asked to connect.
     */
    readonly tunnel: (
      carrier: Connection,
      side: "caller" | "callee"
    ) => Effect.Effect<Connection, ConnectionLost, Scope.Scope>
  }
>()("@distri/core/peer/PeerTransport") {}

/**
 * The operations for peers that need the cloud key. Only nodes have them.
 *
 * @category models
 */
export interface CloudKeys {
  /**
   * The master keys (key-encryption keys) of `cloud/Vault.ts`, which encrypts the shares of grants. There is
   * one for each cloud key, so several during a rotation. The vault stores its data key under each of them.
   */
  readonly sealing: Arr.NonEmptyReadonlyArray<Secret>
  /**
   * Parses an invite, the token that admits one peer. Returns undefined unless it is signed with the cloud
   * key. `id` identifies the invite, `name` is the name that the peer gets, and `expiresMs` is a Unix time.
   */
  readonly readInvite: (
    token: string
  ) => { readonly id: string; readonly name: string; readonly expiresMs: number } | undefined
  /** Makes the credential with which the holder of this Ed25519 key connects as the client `name`. */
  readonly certify: (name: string, publicKey: Uint8Array) => string
}

/**
 * Undefined in a process without the cloud key.
 *
 * @category references
 */
export const CloudKeys = Context.Reference<CloudKeys | undefined>("@distri/core/peer/CloudKeys", {
  defaultValue: () => undefined
})
