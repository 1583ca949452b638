/** Turns a key of any length and characters into a part of a document's id. The result is a stored format. */
import * as Base64 from "@distri/store/value/Base64"
import * as Sha256 from "./sha256.ts"

/** SHA-256 in Base64. */
export const digestOf = (text: string): string => {
  // A native object for the hash costs more than hashing a key.
  if (Sha256.nodeCrypto?.hash) return Sha256.nodeCrypto.hash("sha256", text, "base64")
  return Base64.encode(Sha256.of(text))
}

/** 22 characters of SHA-256, so that no caller can choose a key that shares the document of another. */
export const keyDigest = (...parts: ReadonlyArray<string | number | null>): string =>
  // JSON separates the parts, and escapes the lone surrogates that UTF-8 would replace.
  digestOf(JSON.stringify(parts)).slice(0, 22)
