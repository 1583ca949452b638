/**
 * Sends a stream of `Service.FilePart` as a file. Its type and name may come from any user, so no file can run
 * as a page or a script of the site (GW34).
 */
import { baseName, FilePart } from "@distri/rpc/service/files"
import type * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Stream from "effect/Stream"
import { bytesType, type Exchange } from "../http/exchange.ts"
import * as MediaType from "../http/mediaType.ts"
import type { Headers, Problem } from "../http/problem.ts"

type Part = typeof FilePart.Type
type Head = Exclude<Part, Uint8Array>

export const isFilePart = ({ ast }: Schema.Top): boolean =>
  SchemaAST.resolveIdentifier(ast) === SchemaAST.resolveIdentifier(FilePart.ast)

export const sendFile = <E>(
  exchange: Exchange,
  parts: Stream.Stream<Part, E>
): Effect.Effect<void, E | Problem> => {
  let head: Head = { type: bytesType }
  let count = 0
  const bytes = Stream.filter(parts, (part): part is Uint8Array => {
    count++
    if (part instanceof Uint8Array) return true
    if (count > 1) throw new TypeError("{ type, name } has to be the first item of a file's stream")
    head = part
    return false
  })
  return exchange.sendStream(bytesType, bytes, () => headersOf(head))
}

/** A page of the site could load these as its code, whatever the other headers say. */
const code = /script|^text\/css|^application\/wasm/
/** A browser shows these without running anything. */
const shown =
  /^(?:image\/(?:png|jpeg|gif|webp|avif|bmp)|(?:audio|video)\/[\w.-]+|text\/plain)(?:$|;)/

export const headersOf = ({ name = "", type: given }: Head): Headers => {
  const parsed = MediaType.parse(given)
  const type = parsed && !code.test(parsed.essence) ? String(parsed).replace(";", "; ") : bytesType
  // Proxies limit the size of headers. The end of a name has its extension.
  const encoded = encodeURIComponent(baseName(name.slice(-255))).replaceAll(
    /['()*]/g,
    (char) => `%${char.charCodeAt(0).toString(16)}`
  )
  const fileName = encoded && `; filename*=UTF-8''${encoded}`
  return {
    "content-type": type,
    "content-disposition": `${shown.test(type) ? "inline" : "attachment"}${fileName}`,
    "content-security-policy": "sandbox"
  }
}
