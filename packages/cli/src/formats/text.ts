/** Turns the bytes of a file into text: decompresses gzip, and detects the encoding. */
import * as NodeStream from "@effect/platform-node/NodeStream"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { createGunzip } from "node:zlib"
import type { Bytes } from "../Files.ts"
import { UserError, failCommand } from "../Program.ts"

export type Text = Stream.Stream<string, UserError>

/**
 * Returns the text, and its first chunk (`start`), from which the caller detects the format. Reads `bytes`
 * more than once. `encodingAdvice`: see `decode`.
 */
export const openText = Effect.fnUntraced(function* (
  bytes: Bytes,
  encoding?: string,
  encodingAdvice?: string
) {
  const isGzip = (yield* firstBytes(bytes)).startsWith("\x1f\x8b")
  const uncompressed = isGzip ? gunzip(bytes) : bytes
  const prefix = yield* firstBytes(uncompressed)
  // The magic numbers of zip (also .xlsx) and of .xls.
  if (prefix.startsWith("PK\x03\x04") || prefix.startsWith("\xd0\xcf\x11\xe0"))
    return yield* failCommand(
      "the input is a spreadsheet or a zip archive; save it as CSV, or unpack it"
    )
  if (prefix.includes("distri snapshot") && prefix.includes("\0"))
    return yield* failCommand(`the input is a backup; use "distri restore"`)
  // Bytes 2 and 3 are zero in the byte order mark of UTF-32LE, and in the length of a small BSON document.
  if (prefix.includes("\0\0\0") || prefix.slice(2, 4) === "\0\0")
    return yield* failCommand(
      "the input is binary or UTF-32; save it as UTF-8. Convert BSON with bsondump first"
    )
  const text = decode(uncompressed, encoding ?? detectEncoding(prefix), encodingAdvice)
  return { text, start: yield* Stream.mkString(Stream.take(text, 1)) }
})

/** Up to 64 leading bytes of the first chunk, as a string with one character per byte. */
const firstBytes = (bytes: Bytes) =>
  Effect.map(Stream.runHead(bytes), (chunk) =>
    Buffer.from(Option.getOrElse(chunk, () => new Uint8Array())).toString("latin1", 0, 64)
  )

const gunzip = (bytes: Bytes): Bytes =>
  NodeStream.pipeThroughDuplex(bytes, {
    evaluate: () => createGunzip({ chunkSize: 65_536 }),
    onError: (error) =>
      new UserError({ issue: `the gzip data is damaged: ${(error as Error).message}` })
  })

/** Without a byte order mark, UTF-16 shows in the zero bytes of its ASCII characters. */
const detectEncoding = (prefix: string): string => {
  if (prefix.startsWith("\xff\xfe")) return "utf-16le"
  if (prefix.startsWith("\xfe\xff")) return "utf-16be"
  const firstZeroAt = prefix.indexOf("\0")
  if (firstZeroAt < 0) return "utf-8"
  return firstZeroAt % 2 === 0 ? "utf-16be" : "utf-16le"
}

/**
 * Unlike `Stream.decodeText`, fails on invalid bytes instead of replacing them. `encodingAdvice` tells the
 * user how to name another encoding, if the command has a way.
 */
export const decode = (bytes: Bytes, encoding: string, encodingAdvice?: string): Text =>
  Effect.try({
    try: () => new TextDecoder(encoding, { fatal: true }),
    catch: () =>
      new UserError({
        issue: `unknown encoding "${encoding}"; use a name such as windows-1252, macintosh or shift_jis`
      })
  }).pipe(
    Effect.map((decoder) =>
      // The final `undefined` flushes the decoder, which fails if the input ends inside a character.
      Stream.mapEffect(Stream.concat(bytes, Stream.make(undefined)), (chunk) =>
        Effect.try({
          try: () => decoder.decode(chunk, { stream: chunk !== undefined }),
          catch: () =>
            new UserError({
              issue: `the input is not valid ${encoding.toUpperCase()}; save it as UTF-8${encodingAdvice === undefined ? "" : `, or ${encodingAdvice}`}`
            })
        })
      )
    ),
    Stream.unwrap
  )
