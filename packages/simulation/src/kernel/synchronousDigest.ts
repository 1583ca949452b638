/**
 * Effect's workflows hash their ids with Web Crypto, which costs a turn of the real event loop each time. No
 * layer can override that, so this module sets `Digest.sha256.implementation`, which Effect prefers.
 */
import * as Sha256 from "@distri/rpc/base/sha256"
import * as Digest from "effect/crypto/Digest"

/** Makes Effect's SHA-256 synchronous while `run` runs. The digests are the same. */
export const withSynchronousDigest = <A>(run: () => A): A => {
  const original = Digest.sha256.implementation
  Object.assign(Digest.sha256, { implementation: (data: Uint8Array) => Sha256.of(data) })
  try {
    return run()
  } finally {
    Object.assign(Digest.sha256, { implementation: original })
  }
}
