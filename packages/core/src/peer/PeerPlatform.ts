/**
 * What peers need of a platform: keys, and connections that prove them. `@distri/node` implements these
 * with certificates and TLS, `@distri/simulation` without.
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
import type { Address } from "../transport/Address.ts"
import type { Connection, ConnectionLost, Transport } from "../transport/Transport.ts"

/** @category services @since 0.1.0 */
export type Cryptography = Aead | Kdf | KeyAgreement | SecureRandom | Signature

/** 32 bytes. @category models @since 0.1.0 */
export type Secret = Redacted.Redacted<Uint8Array>

/**
 * The identity of this peer. Its private keys never leave the device.
 *
 * @category services
 * @since 0.1.0
 */
export class PeerKeys extends Context.Service<
  PeerKeys,
  {
    readonly name: string
    /** The name of the cloud. Everything that the peer signs contains it. */
    readonly cloud: string
    /** Ed25519. */
    readonly signing: Secret
    /** X25519. */
    readonly exchange: Secret
    /** Takes what `CloudKeys.certify` has made, so that the peer follows a change of the cloud key. */
    readonly renewed: (credential: string) => Effect.Effect<void>
  }
>()("@distri/core/peer/PeerKeys") {}

/**
 * Connections between peers. At both ends, `proof` says which key the other end holds.
 *
 * @category services
 * @since 0.1.0
 */
export class PeerTransport extends Context.Service<
  PeerTransport,
  Pick<Transport["Service"], "dial" | "listen"> & {
    /** Where others may reach a listener: one on all interfaces has several addresses. */
    readonly addressesOf: (listener: Address) => ReadonlyArray<Address>
    /** Opens a connection inside `carrier`, which a relay can neither read nor alter. */
    readonly tunnel: (
      carrier: Connection,
      side: "caller" | "callee"
    ) => Effect.Effect<Connection, ConnectionLost, Scope.Scope>
  }
>()("@distri/core/peer/PeerTransport") {}

/**
 * What a node does for peers with the cloud key.
 *
 * @category models
 * @since 0.1.0
 */
export interface CloudKeys {
  /** One for each line of the cloud key. */
  readonly sealing: Arr.NonEmptyReadonlyArray<Secret>
  /** What an invite says, if the cloud key has signed it. */
  readonly readInvite: (
    line: string
  ) => { readonly id: string; readonly name: string; readonly expiresMs: number } | undefined
  /** Makes the credential with which the holder of this Ed25519 key connects as the client `name`. */
  readonly certify: (name: string, publicKey: Uint8Array) => string
}

/**
 * Undefined in a process without the cloud key.
 *
 * @category references
 * @since 0.1.0
 */
export const CloudKeys = Context.Reference<CloudKeys | undefined>("@distri/core/peer/CloudKeys", {
  defaultValue: () => undefined
})
