/** Answers the `GET` route of a query that returns a `StoredFile` with its bytes (FI7; RFC 9110, 13 and 14). */
import type { Client } from "@distri/core/Client"
import { isStoredFile, type StoredFile } from "@distri/database/protocol/StoredFile"
import type { FileHost } from "@distri/functions/FileHost"
import { ReadFile } from "@distri/functions/files/ReadFile"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { bytesType, type Exchange } from "../http/exchange.ts"
import { type Failure, Problem } from "../http/problem.ts"
import { headersOf } from "./download.ts"

/** Those of the node in this process, if the gateway is its client. A call would copy each byte twice. */
export const OwnFiles = Context.Reference<FileHost["Service"] | undefined>(
  "@distri/gateway/OwnFiles",
  { defaultValue: () => undefined }
)

/** A `StoredFile`, which may be optional. */
export const isDownload = (success: Schema.Top): boolean => {
  const { ast } = success
  if (ast._tag === "Declaration")
    return ast.typeParameters.some(isStoredFile) && Schema.is(success)(Option.none())
  const present = (ast._tag === "Union" ? ast.types : [ast]).filter(
    ({ _tag }) => _tag !== "Null" && _tag !== "Undefined"
  )
  return present.length === 1 && isStoredFile(present[0]!)
}

export const sendStoredFile = (
  client: Client["Service"],
  exchange: Exchange,
  file: StoredFile
): Effect.Effect<void, Failure> => {
  const { fileId, size } = file
  // The bytes of an id never change. The whole id would let a client read them without the query.
  const etag = `"${fileId.slice(-12)}"`
  const tagsOf = (name: string) =>
    exchange
      .header(name)
      ?.split(",")
      .map((tag) => tag.trim())
  if (tagsOf("if-match")?.some((tag) => tag === "*" || tag === etag) === false)
    return Effect.fail(new Problem(412, "this is another file by now"))
  // The name may have changed, and a cache takes it from this reply.
  if (tagsOf("if-none-match")?.some((tag) => ["*", etag, `W/${etag}`].includes(tag)))
    return exchange.sendEmpty(
      { etag, "content-disposition": headersOf(file)["content-disposition"]! },
      304
    )

  const isGet = exchange.request.method === "GET"
  const isCurrent = (exchange.header("if-range") ?? etag) === etag
  const range = isGet && isCurrent ? rangeOf(exchange.header("range") ?? "", size) : undefined
  const { end, start } = range ?? { start: 0, end: size }
  if (range && start >= end)
    return Effect.fail(
      new Problem(416, `the file has ${size} bytes`, {
        headers: { "content-range": `bytes */${size}` }
      })
    )
  const headers = {
    ...headersOf(file),
    etag,
    "accept-ranges": "bytes",
    "content-length": String(end - start),
    ...(range && { "content-range": `bytes ${start}-${end - 1}/${size}` })
  }
  const part = { start, end: isGet ? end : 0 }
  return OwnFiles.use((own) => {
    const bytes = own?.read(fileId, part) ?? client.stream(ReadFile, { fileId, ...part })
    return exchange.sendStream<Failure>(bytesType, bytes, () => headers, range ? 206 : 200)
  })
}

/** Undefined for several ranges or a malformed one, which get the whole file. `end` is exclusive. */
const rangeOf = (header: string, size: number) => {
  const [, first, last] = /^bytes=(\d*)-(\d*)$/i.exec(header) ?? []
  // The end of an empty file is satisfiable, but no Content-Range can name it.
  if (!first && size === 0 && Number(last) > 0) return undefined
  if (!first) return last ? { start: Math.max(0, size - Number(last)), end: size } : undefined
  const [start, end] = [Number(first), last ? Number(last) + 1 : Infinity]
  return start < end ? { start, end: Math.min(end, size) } : undefined
}
