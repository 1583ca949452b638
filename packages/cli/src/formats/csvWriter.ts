/**
 * Writes documents as CSV that `csvReader.ts` reads back with the same types.
 *
 * The header depends on all documents, so they are written to a temporary file first.
 */
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Csv from "effect/encoding/Csv"
import * as Stream from "effect/Stream"
import { spool } from "../Files.ts"
import { note } from "../Output.ts"
import { failCommand } from "../Program.ts"
import { escapeFormula, parsersFor, type Type } from "./csvTypes.ts"
import { stringify } from "./extendedJson.ts"
import { fromJson, toLines } from "./jsonRecords.ts"
import { decode } from "./text.ts"

const columnsMax = 1000

/** Without it, Excel does not read the file as UTF-8. */
const byteOrderMark = "\uFEFF"

/**
 * Matches paths that the reader may alter. It trims headings, skips empty ones, drops a dot that ends a word,
 * and strips a declared type such as `.string()`.
 */
const changedOnImport = /^\s|\.[\s)]|(^|[\s.]|\(\))$/

interface Column {
  /** Undefined as long as all values of the column are blank. */
  type: Type | undefined
  /** Whether the heading declares the type, as in `zip.string()`, because the reader would infer another. */
  isTypeDeclared: boolean
}

/**
 * The first column is `_id`. Then come the paths that `fieldOrder` does not cover, and then the others in its
 * order. Ties are sorted by name.
 */
export const toCsv = Effect.fnUntraced(function* <E, R>(
  documents: Stream.Stream<Fields, E, R>,
  fieldOrder: ReadonlyArray<string>
) {
  const columns = new Map<string, Column>([["_id", { type: "string", isTypeDeclared: false }]])
  let hasBlanks = false
  const observe = (document: Fields) => {
    for (const [path, value] of flatten(document)) {
      const column = columns.get(path) ?? { type: undefined, isTypeDeclared: false }
      columns.set(path, column)
      if (isBlank(value)) hasBlanks = true
      else if (path !== "_id") widen(column, value)
    }
    return columns.size > columnsMax
      ? failCommand(
          `the documents have more than ${columnsMax} different fields; choose some with --fields, or export JSON`
        )
      : Effect.succeed(document)
  }
  const spooled = yield* spool(
    toLines(Stream.mapArrayEffect(documents, (page) => Effect.forEach(page, observe)))
  )
  const renamed = [...columns.keys()].find((path) => changedOnImport.test(path))
  if (renamed !== undefined)
    yield* note(`the field "${renamed}" would import under another name; JSON keeps it`)
  if (hasBlanks)
    yield* note(
      "nulls and empty strings became empty cells, which import as missing fields; JSON keeps them"
    )

  // `findIndex` returns -1 for a path that is not covered, so `_id` needs -2.
  const rank = (path: string) =>
    path === "_id" ? -2 : fieldOrder.findIndex((field) => `${path}.`.startsWith(`${field}.`))
  const sortedColumns = [...columns].toSorted(
    ([a], [b]) => rank(a) - rank(b) || a.localeCompare(b, "en")
  )
  const header = sortedColumns.map(([path, { isTypeDeclared, type }]) =>
    escapeFormula(isTypeDeclared ? `${path}.${type}()` : path)
  )
  return fromJson(decode(spooled, "utf-8")).pipe(
    Stream.map(({ document }) => {
      const values = new Map(flatten(document))
      return sortedColumns.map(([path, { type }]) => toCell(values.get(path) ?? null, type))
    }),
    Stream.prepend([header]),
    Stream.pipeThroughChannel(Csv.encodeString()),
    Stream.mapArray((lines) => [lines.join("")]),
    Stream.prepend([byteOrderMark])
  )
}, Stream.unwrap)

/** The values of a document by dotted path. Arrays and empty objects stay whole. */
const flatten = (fields: Fields, prefix = ""): Array<readonly [string, Value]> =>
  Object.entries(fields).flatMap(([name, value]) =>
    isObject(value) && Object.keys(value).length > 0
      ? flatten(value, `${prefix}${name}.`)
      : [[prefix + name, value] as const]
  )

const isBlank = (value: Value) => value === null || value === ""

const nonStringParsers = parsersFor({})

/** Whether the reader could infer a number, boolean, date or JSON from this text. */
const looksLikeOtherType = (text: string) =>
  nonStringParsers.some(({ parse }) => parse(text.trim()) !== undefined)

/** Widens the column's type to include `value`. A column with values of several types holds JSON. */
const widen = (column: Column, value: Value): void => {
  // A year outside 0 to 9999 is written with a sign. Such a date is exported as JSON.
  const isPlainDate = value instanceof Date && /^\d/.test(value.toISOString())
  const type = isPlainDate ? "date" : typeof value === "object" ? "json" : (typeof value as Type)
  const isMixed = (column.type ?? type) !== type
  column.type = isMixed ? "json" : type
  column.isTypeDeclared ||= isMixed || (typeof value === "string" && looksLikeOtherType(value))
}

const toCell = (value: Value, type: Type | undefined): string => {
  if (isBlank(value)) return ""
  if (type === "string") return escapeFormula(value as string)
  return type === "date" ? (value as Date).toISOString() : stringify(value)
}
