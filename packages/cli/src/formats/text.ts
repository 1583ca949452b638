/** Turns the bytes of a file into text: decompresses gzip, and detects the encoding. */
import * as NodeStream from "@effect/platform-node/NodeStream"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { createGunzip } from "node:zlib"
import type { Bytes } from "../Files.ts"
import { UserError, failCommand } from "../Program.ts"

export type Text = Stream.Stream<string, UserError>

/** The longest text of one document. Well above the limit of a stored one, to allow for spaces and escapes. */
export const recordMaxLength = 8 * 1024 * 1024

/**
 * Returns the text, its encoding, and its first chunk (`start`), from which the caller detects the format.
 * Reads `bytes` more than once. `encodingAdvice`: see `decode`.
 */
export const openText = Effect.fnUntraced(function* (
  bytes: Bytes,
  givenEncoding?: string,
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
  const marked = byteOrderMarks.find(([mark]) => prefix.startsWith(mark))?.[1]
  if (marked !== "utf-8" && prefix.includes("distri snapshot") && prefix.includes("\0"))
    return yield* failCommand(`the input is a backup; use "distri restore"`)
  // Bytes 2 and 3 are zero in the byte order mark of UTF-32LE, and in the length of a small BSON document.
  if (marked !== "utf-8" && (prefix.includes("\0\0\0") || prefix.slice(2, 4) === "\0\0"))
    return yield* failCommand(
      "the input is binary or UTF-32; save it as UTF-8. Convert BSON with bsondump first"
    )
  const { encoding } = yield* makeDecoder(givenEncoding ?? marked ?? detectEncoding(prefix))
  if (marked !== undefined && marked !== encoding)
    return yield* failCommand(
      `the input begins with the byte order mark of ${marked.toUpperCase()}; leave out --encoding`
    )
  const text = decode(uncompressed, encoding, encodingAdvice)
  return { text, encoding, start: yield* Stream.mkString(Stream.take(text, 1)) }
})

const byteOrderMarks = [
  ["\xef\xbb\xbf", "utf-8"],
  ["\xff\xfe", "utf-16le"],
  ["\xfe\xff", "utf-16be"]
] as const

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

/** UTF-16 shows in the zero bytes of its ASCII characters. They must be the majority: a few prove nothing. */
const detectEncoding = (prefix: string): string => {
  const units = prefix.match(/../gs) ?? []
  const isMostlyZero = (at: number) =>
    units.filter((unit) => unit[at] === "\0").length * 2 > units.length
  return isMostlyZero(0) ? "utf-16be" : isMostlyZero(1) ? "utf-16le" : "utf-8"
}

const makeDecoder = (encoding: string) =>
  Effect.try({
    try: () => new TextDecoder(encoding, { fatal: true }),
    catch: () =>
      new UserError({
        issue: `unknown encoding "${encoding}"; use a name such as windows-1252, macintosh or shift_jis`
      })
  })

/**
 * Unlike `Stream.decodeText`, fails on invalid bytes instead of replacing them. `encodingAdvice` tells the
 * user how to name another encoding, if the command has a way.
 */
export const decode = (bytes: Bytes, encoding: string, encodingAdvice?: string): Text =>
  makeDecoder(encoding).pipe(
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
