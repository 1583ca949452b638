/**
 * Compresses and hashes the segments of the log archive. The calls are synchronous, so a simulation stays
 * deterministic; the blocks are small enough for that. Without `node:zlib`, blocks are stored as they are.
 */
import * as Sha256 from "@distri/rpc/base/sha256"
import type { Tools } from "./pure/LogSegment.ts"

type Zlib = Record<
  "brotliCompressSync" | "brotliDecompressSync",
  (bytes: Uint8Array, options: object) => Uint8Array
>

const zlib = () =>
  (
    globalThis as {
      readonly process?: { readonly getBuiltinModule?: (name: string) => Zlib | undefined }
    }
  ).process?.getBuiltinModule?.("node:zlib")

/** `BROTLI_PARAM_QUALITY`. */
const quality = 1

export const segmentTools: Tools = {
  makeHash: Sha256.make,
  compress: (bytes) => zlib()?.brotliCompressSync(bytes, { params: { [quality]: 1 } }) ?? bytes,
  decompress: (bytes, maxOutputLength) => {
    const buffer = zlib()?.brotliDecompressSync(bytes, { maxOutputLength })
    if (buffer === undefined)
      throw new Error("reading the log archive requires node:zlib; use Node.js")
    // `slice` does not copy a `Buffer`.
    return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length)
  }
}
