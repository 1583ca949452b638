/**
 * Reads and writes a sequence of JSON documents.
 *
 * The reader finds the end of a document by its braces. So one reader handles JSON Lines, an array, and
 * indented documents one after the other (`jq`, `mongoexport --pretty`), and knows the line of each.
 */
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { UserError, failCommand } from "../terminal/Program.ts"
import { parse, stringify } from "../values/extendedJson.ts"
import { recordMaxLength, type Text } from "./text.ts"

/** A document, and the line of the file where it begins. */
export interface LocatedDocument {
  readonly document: Fields
  readonly line: number
  /** The path of a number that stays text, because a double would lose some of its digits. */
  readonly numberAsText?: string | undefined
  /** The field that `--id` has copied to `_id`. */
  readonly idField?: string
  /** The columns of a CSV file that name a field inside another. */
  readonly dottedColumns?: ReadonlyArray<ReadonlyArray<string>>
  /** The columns of a CSV row that have given no field, and whether its file has the column `_id`. */
  readonly emptyCells?: {
    readonly paths: ReadonlyArray<ReadonlyArray<string>>
    readonly isExport: boolean
  }
}

export const toLines = <E, R>(documents: Stream.Stream<Fields, E, R>) =>
  Stream.mapArray(documents, (batch) => [
    batch.map((document) => `${stringify(document)}\n`).join("")
  ])

export const toArray = <E, R>(documents: Stream.Stream<Fields, E, R>) =>
  Stream.intersperseAffixes(
    Stream.mapArray(documents, (batch) => [
      batch.map((document) => stringify(document)).join(",\n")
    ]),
    { start: "[\n", middle: ",\n", end: "\n]\n" }
  )

export const fromJson = (text: Text): Stream.Stream<LocatedDocument, UserError> =>
  Stream.suspend(() => {
    const splitter = new Splitter()
    return Stream.concat(
      Stream.map(text, (chunk) => splitter.push(chunk)),
      Stream.sync(() => splitter.end())
    ).pipe(
      Stream.mapEffect((parts) => Effect.forEach(parts, parsePart)),
      Stream.flattenIterable
    )
  })

/** The text of one document, or a syntax error that the splitter found. */
type Part = { readonly line: number } & ({ readonly text: string } | { readonly issue: string })

const parsePart = ({ line, ...part }: Part) => {
  if ("issue" in part) return failCommand(`line ${line}: ${part.issue}`)
  let numberAsText: string | undefined
  const onNumberAsText = (path: string) => {
    // An id becomes a string anyway.
    if (!/^_id$|(^|\.)\$id$/.test(path)) numberAsText ??= path
  }
  return Effect.mapBoth(parse(part.text, { onNumberAsText }), {
    onSuccess: (document): LocatedDocument => ({ document, line, numberAsText }),
    onFailure: (issue) => new UserError({ issue: `line ${line}: ${withFileLine(issue, line)}` })
  })
}

/** The parser counts lines from the start of the part. Converts the line in `issue` to one of the file. */
const withFileLine = (issue: string, firstLine: number) =>
  issue.replace(/(?<=^the data is not JSON: at line )\d+/, (lineInPart) =>
    String(firstLine + Number(lineInPart) - 1)
  )

/** Splits text that arrives in chunks into its top-level JSON objects, without parsing them. */
class Splitter {
  #line = 1
  #isInArray = false
  /** The number of open braces in the current document. 0 between documents. */
  #depth = 0
  #isInString = false
  #isEscaped = false
  /** Where the current document begins, and its text from earlier chunks. */
  #current = { line: 1, text: "" }

  push(chunk: string): Array<Part> {
    const parts: Array<Part> = []
    let documentStart = 0
    for (let at = 0; at < chunk.length; at += 1) {
      const character = chunk[at]!
      if (character === "\n") this.#line += 1
      if (this.#depth > 0) {
        this.#updateDepth(character)
        if (this.#depth === 0)
          parts.push({
            line: this.#current.line,
            text: this.#current.text + chunk.slice(documentStart, at + 1)
          })
      } else if (character === "{") {
        this.#depth = 1
        this.#current = { line: this.#line, text: "" }
        documentStart = at
      } else if (character === (this.#isInArray ? "]" : "[")) this.#isInArray = !this.#isInArray
      else if (!/[\s,]/.test(character)) {
        const [found] = chunk.slice(at, at + 40).split(/[\r\n]/)
        return [...parts, { line: this.#line, issue: `expected a JSON object, found ${found}` }]
      }
    }
    if (this.#depth === 0) return parts
    this.#current.text += chunk.slice(documentStart)
    if (this.#current.text.length > recordMaxLength)
      parts.push({
        line: this.#current.line,
        issue:
          "the object is not closed within 8 MiB; check its braces and quotes. If it wraps a list of documents, extract the list first"
      })
    return parts
  }

  end(): Array<Part> {
    // An unclosed document goes to the parser, which reports the error.
    if (this.#depth > 0) return [this.#current]
    return this.#isInArray
      ? [{ line: this.#line, issue: "the array is not closed, so the input is incomplete" }]
      : []
  }

  #updateDepth(character: string): void {
    if (this.#isEscaped) this.#isEscaped = false
    else if (character === '"') this.#isInString = !this.#isInString
    else if (this.#isInString) this.#isEscaped = character === "\\"
    else if (character === "{") this.#depth += 1
    else if (character === "}") this.#depth -= 1
  }
}
