/** Incremental SHA-256, for snapshots. */
import { sha256 } from "@noble/hashes/sha2.js"

export interface Sha256 {
  readonly update: (bytes: Uint8Array) => unknown
  readonly digest: () => Uint8Array
}

/** A portable JavaScript implementation. Callers of `Snapshot` can pass a faster native one. */
export const make = (): Sha256 => sha256.create()
