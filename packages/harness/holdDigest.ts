/**
 * A test kernel does not wait for Web Crypto, with which Effect's workflows hash their ids. A fiber that a microtask
 * resumes runs between the kernel's events, so the digest must stay synchronous for the whole test.
 */
import * as Sha256 from "@distri/rpc/base/sha256"
import * as Digest from "effect/crypto/Digest"

const original = Digest.sha256.implementation
let holderCount = 0

/** Makes Effect's SHA-256 synchronous until the returned function is called. */
export const holdSynchronousDigest = (): (() => void) => {
  holderCount += 1
  Object.assign(Digest.sha256, { implementation: (data: Uint8Array) => Sha256.of(data) })
  return () => {
    holderCount -= 1
    if (holderCount === 0) Object.assign(Digest.sha256, { implementation: original })
  }
}
