/**
 * Takes a `multipart/form-data` body apart as it arrives: the fields before its one file, and then the file.
 *
 * **Gotchas**: Effect's parser also ends a part when the form is broken. So the file is complete only once
 * `end` has left no `problem`.
 */
import * as MultipartParser from "effect/http/MultipartParser"
import * as MediaType from "./mediaType.ts"
import { badRequest, type Problem } from "./problem.ts"
import { collect } from "./requestBody.ts"
import { notText, type Parameter, textDecoder } from "./urlEncoded.ts"

export interface FileHead {
  readonly name: string
  readonly type: string
}

type OnChunk = (chunk: Uint8Array | null) => void

export class Form {
  /** The text fields before the file. */
  readonly fields: Array<Parameter> = []
  file: FileHead | undefined
  /** The bytes of the file that have arrived. The reader removes them. */
  readonly chunks: Array<Uint8Array> = []
  /** The first thing that is wrong with the form. */
  problem: Problem | undefined

  readonly #fileField: string | undefined
  readonly #isDeclared: (name: string) => boolean
  readonly #parser: MultipartParser.Parser
  #fileBytes = 0
  #isClosed = false

  /** Without `fileField`, the file may be in any field. */
  constructor(type: string, fileField: string | undefined, isDeclared: (name: string) => boolean) {
    this.#fileField = fileField
    this.#isDeclared = isDeclared
    const onError = ({ _tag }: { readonly _tag: string }) => {
      // What follows the last boundary is no part.
      if (!this.#isClosed) this.#refuse(syntaxIssues[_tag] ?? syntaxIssues["BadHeaders"]!)
    }
    this.#parser = MultipartParser.make({
      headers: { "content-type": type },
      // The parser would keep the chunks of a text field one by one, however small they are.
      isFile: () => true,
      onFile: (part) => {
        if (this.#isClosed) return () => {}
        return MultipartParser.defaultIsFile(part) ? this.#readFile(part) : this.#readText(part)
      },
      onField: () => onError({ _tag: "BadHeaders" }),
      onError,
      onDone: () => (this.#isClosed = true)
    })
  }

  /** Returns how many of the bytes are not those of the file. A later call may correct that downwards. */
  write(chunk: Uint8Array): number {
    const before = this.#fileBytes
    this.#parser.write(chunk)
    return chunk.length - (this.#fileBytes - before)
  }

  end(): void {
    this.#parser.end()
    if (this.file === undefined)
      this.#refuse(`the form has no file${this.#fileField ? ` in "${this.#fileField}"` : ""}`)
  }

  #readFile({ headers, filename, name }: MultipartParser.PartInfo): OnChunk {
    const type = MediaType.normalize(String(headers["content-type"] ?? ""))
    let hasBegun = false
    const begin = () => {
      hasBegun = true
      if (this.file !== undefined)
        return this.#refuse("the form has a second file; send each file in a request of its own")
      if (name !== (this.#fileField ?? name))
        return this.#refuse(`the form has a file in "${name}"; it belongs in "${this.#fileField}"`)
      // Browsers escape a quotation mark in this way.
      this.file = { name: (filename ?? "").replaceAll("%22", '"'), type }
    }
    // A browser sends an input without a file as an empty file without a name.
    if (filename !== "") begin()
    return (chunk) => {
      if (chunk === null) return
      if (!hasBegun) begin()
      this.#fileBytes += chunk.length
      this.chunks.push(chunk)
    }
  }

  #readText(part: MultipartParser.PartInfo): OnChunk {
    const { name } = part
    const chunks: Array<Uint8Array> = []
    if (name === this.#fileField)
      this.#refuse(`the form has text in "${name}"; send a file there: curl -F ${name}=@PATH`)
    return (chunk) => {
      if (chunk !== null) return collect(chunks, chunk)
      if (this.file === undefined) {
        const text = textDecoder(part.contentTypeParameters["charset"])(Buffer.concat(chunks))
        if (text === undefined) this.#refuse(notText(name))
        else this.fields.push([name, text])
      } else if (this.#isDeclared(name))
        this.#refuse(`the field "${name}" follows the file; ${orderHint}`)
    }
  }

  #refuse(detail: string): void {
    this.problem ??= badRequest(detail)
  }
}

export const orderHint = "put the file last in the form, since the handler starts when it begins"

const syntaxIssues: Readonly<Record<string, string>> = {
  InvalidBoundary:
    "the Content-Type of the form has no boundary; do not set that header, so that fetch or curl does",
  BadHeaders: "a part of the form has invalid headers, or no name",
  EndNotReached: "the form ends before its last boundary, so it is incomplete"
}
