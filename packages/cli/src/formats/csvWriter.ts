/**
 * Writes documents as CSV that `csvReader.ts` reads back as the same documents (CM4).
 *
 * The header depends on all documents, so they are written to a temporary file first.
 */
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Csv from "effect/encoding/Csv"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import { spool } from "../terminal/Files.ts"
import { failCommand } from "../terminal/Program.ts"
import { ColumnProfile } from "./csvColumn.ts"
import { formatHeading } from "./csvHeading.ts"
import { escapeFormula, type Type } from "./csvTypes.ts"
import { stringify } from "../values/extendedJson.ts"
import { fromJson, toLines } from "./jsonRecords.ts"
import { decode } from "./text.ts"

const columnsMax = 1000

/** Without it, Excel does not read the file as UTF-8. */
const byteOrderMark = "\uFEFF"

/** What the documents have at one path. */
interface Observed {
  /** How many documents have the path. */
  count: number
  /** The types of the values other than `blanks`. */
  readonly types: Set<Type>
  readonly blanks: Set<null | "">
  /** The reader's view of the strings, which tells whether the heading must declare the type. */
  readonly profile: ColumnProfile
}

/**
 * The first column is `_id`. Then come the paths that `fieldOrder` does not cover, and then the others in its
 * order. Ties are sorted by name.
 */
export const toCsv = Effect.fnUntraced(function* <E, R>(
  documents: Stream.Stream<Fields, E, R>,
  fieldOrder: ReadonlyArray<string>
) {
  const columns = new Map([["_id", unobserved("_id")]])
  let documentCount = 0
  const observe = (document: Fields) => {
    documentCount += 1
    for (const [path, value] of flatten(document)) {
      if (!columns.has(path)) columns.set(path, unobserved(path))
      if (path !== "_id") observeValue(columns.get(path)!, value)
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

  // `findIndex` returns -1 for a path that is not covered, so `_id` needs -2.
  const rank = (path: string) =>
    path === "_id" ? -2 : fieldOrder.findIndex((field) => `${path}.`.startsWith(`${field}.`))
  const sortedColumns = [...columns]
    .toSorted(([a], [b]) => rank(a) - rank(b) || a.localeCompare(b, "en"))
    .map(([path, observed]) => ({ path, ...layOut(observed, documentCount) }))
  const header = sortedColumns.map((column) => escapeFormula(formatHeading(column.path, column)))
  return fromJson(decode(spooled)).pipe(
    Stream.map(({ document }) => {
      const values = new Map(flatten(document))
      return sortedColumns.map(({ blank, path, type }) => {
        const value = values.get(path)
        return value === undefined || value === blank ? "" : toCell(value, type)
      })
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

const unobserved = (path: string): Observed => ({
  count: 0,
  types: new Set(),
  blanks: new Set(),
  profile: new ColumnProfile(path, {})
})

const observeValue = (column: Observed, value: Value): void => {
  column.count += 1
  if (value === null || value === "") return void column.blanks.add(value)
  // A year outside 0 to 9999 is written with a sign. Such a date is exported as JSON.
  const isPlainDate = value instanceof Date && /^\d/.test(value.toISOString())
  const type = isPlainDate ? "date" : typeof value === "object" ? "json" : (typeof value as Type)
  column.types.add(type)
  // The reader always infers the other types from the way they are written.
  if (type === "string") column.profile.add(toCell(value, type), column.count)
}

/**
 * An empty cell can stand for only one of a missing field, `null` and `""`. A column that needs more of them,
 * or has values of several types, holds JSON.
 */
const layOut = ({ blanks, count, profile, types }: Observed, documentCount: number) => {
  const [type = "string"] = types
  const [blank] = blanks
  const fitsEmptyCell =
    blanks.size === 0 ||
    (blanks.size === 1 && count === documentCount && (blank === null || type === "string"))
  if (types.size > 1 || !fitsEmptyCell)
    return { type: "json", blank: undefined, isInferred: false } as const
  const isInferred =
    type !== "string" || Result.getOrUndefined(profile.decide(","))?.parser.type === type
  return { type, blank, isInferred }
}

const toCell = (value: Value, type: Type): string => {
  if (type === "string") return escapeFormula(value as string)
  return type === "date" ? (value as Date).toISOString() : stringify(value)
}
