/**
 * Incremental SHA-256. Uses `node:crypto` if available, which is ten times faster than the portable fallback.
 * Web Crypto cannot hash incrementally.
 */
import * as Sha256 from "@distri/store/value/Sha256"

interface NodeCrypto {
  readonly createHash: (algorithm: "sha256") => Sha256.Sha256
  readonly hash?: (algorithm: "sha256", text: string, encoding: "base64") => string
}

const encoder = new TextEncoder()

export const nodeCrypto = (
  globalThis as {
    readonly process?: { readonly getBuiltinModule?: (name: string) => NodeCrypto | undefined }
  }
).process?.getBuiltinModule?.("node:crypto")

export const make = (): Sha256.Sha256 => {
  if (nodeCrypto === undefined) return Sha256.make()
  const hash = nodeCrypto.createHash("sha256")
  // `digest` returns a `Buffer`, which does not compare equal to a `Uint8Array` with the same bytes.
  return { update: (bytes) => hash.update(bytes), digest: () => new Uint8Array(hash.digest()) }
}

/** The digest of `parts`, one after the other. A string counts as its UTF-8. */
export const of = (...parts: ReadonlyArray<Uint8Array | string>): Uint8Array => {
  const hash = make()
  for (const part of parts) hash.update(typeof part === "string" ? encoder.encode(part) : part)
  return hash.digest()
}
