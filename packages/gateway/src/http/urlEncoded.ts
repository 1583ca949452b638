/** Parses a query string or a form. `URLSearchParams` would replace the bytes that are no text, without a word. */
import * as Result from "effect/Result"
import { badRequest, type Problem } from "./problem.ts"

export type Parameter = readonly [name: string, text: string]

export const notText = (name: string) =>
  `the parameter "${name.slice(0, 64)}" is not text in UTF-8; encode it so, or name a form's charset in its Content-Type`

/** The function returns undefined for bytes that are not of `charset`, and if `charset` is unknown. */
export const textDecoder = (charset = "utf-8") => {
  const decoder = Result.try(() => new TextDecoder(charset, { fatal: true, ignoreBOM: true }))
  return (bytes: Uint8Array) =>
    Result.getOrUndefined(Result.flatMap(decoder, (known) => Result.try(() => known.decode(bytes))))
}

const utf8 = textDecoder()
const byteOf = (escape: string) => String.fromCharCode(Number.parseInt(escape.slice(1), 16))

/** Each character of `source` is one byte. It may begin with the `?` of a query string. */
export const parse = (
  source: string,
  decode = utf8
): Result.Result<ReadonlyArray<Parameter>, Problem> => {
  const parameters: Array<Parameter> = []
  if (source === "") return Result.succeed(parameters)
  const textOf = (part: string) =>
    /[%\x80-\xff]/.test(part)
      ? decode(Buffer.from(part.replaceAll(/%[\da-f]{2}/gi, byteOf), "latin1"))
      : part
  for (const pair of source.replace(/^\?/, "").replaceAll("+", " ").split("&")) {
    if (pair === "") continue
    const key = pair.includes("=") ? pair.slice(0, pair.indexOf("=")) : pair
    const [name, text] = [textOf(key), textOf(pair.slice(key.length + 1))]
    if (name === undefined || text === undefined) return Result.fail(badRequest(notText(key)))
    parameters.push([name, text])
  }
  return Result.succeed(parameters)
}
