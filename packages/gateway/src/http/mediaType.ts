/** Reads a media type as browsers do. */
import * as Result from "effect/Result"
import { MIMEType } from "node:util"

/** Proxies limit the size of headers. */
const lengthMax = 500

/**
 * Leaves out malformed parameters, and puts `charset` in lower case. Send only the result to a browser: it would read
 * `text/plain;a=b,text/html` as a list, and take the last type.
 */
export const parse = (text: string): MIMEType | undefined => {
  if (text.length > lengthMax) return undefined
  const type = Result.getOrUndefined(Result.try(() => new MIMEType(text)))
  const charset = type?.params.get("charset")
  if (charset) type!.params.set("charset", charset.toLowerCase())
  return type
}

/** The type of an upload, for its handler. */
export const normalize = (text: string): string =>
  parse(text)?.toString() ?? text.split(";", 1)[0]!.trim().toLowerCase()
