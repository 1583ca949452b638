/** Reads the rows of a CSV file as documents. One pass infers the columns' types, and the next converts. */
import { isObject } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import type * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { countFlag, listFlag, optionalFlag, repeatableFlag, textFlag } from "../Flags.ts"
import { note, notFound } from "../Output.ts"
import { type UserError, failCommand } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { countFilledCells, openTable, type Row } from "./csvTable.ts"
import {
  ColumnProfile,
  type Parser,
  parsersFor,
  type Type,
  types,
  unescapeFormula
} from "./csvTypes.ts"
import type { LocatedDocument } from "./jsonRecords.ts"
import type { Text } from "./text.ts"

export const csvFlags = {
  delimiter: textFlag("delimiter", "CHAR", "CSV: a character, or tab. Default: detected"),
  headerLine: countFlag(
    "header-line",
    "CSV: the line with the names of the columns. Default: detected"
  ),
  lastLine: countFlag("last-line", "CSV: the last line of data, above any totals"),
  declared: listFlag(
    "type",
    "FIELD=TYPE",
    `CSV: ${types.join(", ")}; * is every field. Default: inferred`
  ),
  empty: repeatableFlag("empty", "TEXT", "CSV: treats this text, such as N/A, as an empty cell"),
  decimal: optionalFlag(
    Flag.Literals("decimal", ["point", "comma"]),
    "CSV: how to read 1.234 and 1,234"
  ),
  dateOrder: optionalFlag(
    Flag.Literals("date-order", ["dmy", "mdy"]),
    "CSV: how to read 01/02/2026"
  ),
  timeZone: optionalFlag(
    Flag.String("time-zone").pipe(
      Flag.withMetavar("ZONE"),
      Flag.filterMap(DateTime.zoneFromString, () => "a time zone such as Europe/Berlin or +02:00")
    ),
    "CSV: the zone of dates without an offset. Default UTC"
  )
}

type Options = Command.Command.Config.Infer<typeof csvFlags>

/**
 * Returns the documents of `text`, which is read more than once. `firstChunk` is its beginning. The columns
 * `_id` and `idField` are read as strings, unless `--type` names them.
 */
export const fromCsv = Effect.fnUntraced(function* (
  text: Text,
  firstChunk: string,
  options: Options,
  idField = "_id"
) {
  const { delimiter, header, rows: rawRows, title } = yield* openTable(text, firstChunk, options)
  const columns = yield* readHeader(header, options, idField)
  // Spaces belong to a cell, unless the header shows that the file pads its cells.
  const isPadded = header.cells.some((cell) => cell !== cell.trim())
  const clean = (cell: string) => {
    if (options.empty.includes(cell.trim())) return ""
    return isPadded ? cell.trim() : cell
  }
  const rows = Stream.map(rawRows, ({ cells, line }) => ({ line, cells: cells.map(clean) }))

  const looksLikeFooter = makeFooterTest(header)
  /** The first and last line of the trailing rows that do not look like data. */
  let footer: { readonly first: number; readonly last: number } | undefined
  yield* Stream.runForEach(Progress.ofItems(rows, "reading"), (row) => {
    const { cells, line } = row
    footer = looksLikeFooter(row) ? { first: footer?.first ?? line, last: line } : undefined
    for (const { index, profile } of columns) {
      const cell = cells[index]?.trim()
      if (cell) profile.add({ text: cell, line })
    }
    const strayCell = cells.find(
      (cell, index) => cell.trim() !== "" && !header.cells[index]?.trim()
    )
    return strayCell === undefined
      ? Effect.void
      : failCommand(
          `line ${line}: "${strayCell.slice(0, 60)}" has no column name in line ${header.line}; name the column, put quotes around cells that contain ${JSON.stringify(delimiter)}, or set --header-line or --delimiter`
        )
  })
  if (options.lastLine === undefined && footer !== undefined)
    return yield* failCommand(
      `line ${footer.first} looks like a total or a footnote, or is cut short; skip it with --last-line ${footer.first - 1}, or import it with --last-line ${footer.last}`
    )

  // If only one parser fits a column, its flag (such as `--decimal comma`) also decides ambiguous columns.
  const impliedFlags = new Set(
    columns.map(({ profile: { fittingParsers } }) =>
      fittingParsers.length === 1 ? fittingParsers[0]!.flag : undefined
    )
  )
  const typedColumns = yield* Effect.forEach(columns, ({ profile, ...column }) => {
    const parserOrIssue = profile.resolve(impliedFlags, delimiter)
    return typeof parserOrIssue === "string"
      ? failCommand(parserOrIssue)
      : Effect.succeed({ ...column, parser: parserOrIssue })
  })
  // `title` is a skipped row above the header. If every column is text, it may be the real header.
  if (title !== undefined && typedColumns.every(({ parser }) => parser.type === "string"))
    return yield* failCommand(
      `line ${title.line} may be a title or the header; add --header-line ${header.line} to skip it, or --header-line ${title.line}`
    )
  yield* note(
    `columns in line ${header.line}: ${typedColumns.map(({ parser, path }) => `${path.join(".")} (${parser.type})`).join(", ")}`
  )
  return Stream.mapArrayEffect(rows, (batch) =>
    Effect.forEach(batch, (row) => toDocument(row, typedColumns))
  )
})

const isTotal = (row: Row) => /^\s*(grand |sub-?)?(totals?|sum)\b/i.test(row.cells.join(" "))

/**
 * Returns a test for truncated rows, totals and footnotes. A table with an `_id` column is an export, which
 * has no totals or footnotes.
 */
const makeFooterTest = (header: Row) => {
  const columnCount = countFilledCells(header)
  const isExport = header.cells.includes("_id")
  const isFootnote = (row: Row) => columnCount > 2 && countFilledCells(row) === 1
  return (row: Row) =>
    row.cells.length < columnCount || (!isExport && (isTotal(row) || isFootnote(row)))
}

/** A heading may declare its type as in `zip.string()`, the notation of mongoimport. */
const typedHeading = new RegExp(String.raw`^(.*?)(?:\.(${types.join("|")})\(\))?$`, "s")

const readHeader = Effect.fnUntraced(function* (
  { cells, line }: Row,
  options: Options,
  idField: string
) {
  const headings = cells.flatMap((cell, index) => {
    const [, name = "", type] = typedHeading.exec(unescapeFormula(cell.trim()))!
    return name === "" ? [] : [{ index, name, path: pathOf(name), type: type as Type | undefined }]
  })
  const names = headings.map(({ name }) => name)
  // A heading that parses as a number, a date or another value suggests that the file has no header.
  const dataLikeName = names.find((name) =>
    parsersFor({}).some(({ parse }) => parse(name) !== undefined)
  )
  const isHeaderCertain = options.headerLine !== undefined || names.includes("_id")
  if (dataLikeName !== undefined && !isHeaderCertain)
    return yield* failCommand(
      `line ${line} has "${dataLikeName}", which looks like data instead of a column name; add a header, or say where it is with --header-line N`
    )
  const duplicateName = names.find((name, index) => names.indexOf(name) < index)
  if (duplicateName !== undefined)
    return yield* failCommand(`line ${line}: two columns are named "${duplicateName}"; rename one`)

  const declaredTypes = new Map<string, Type>([
    ["_id", "string"],
    [idField, "string"]
  ])
  for (const pair of options.declared) {
    // Splits at the last `=`, because a column's name may contain one.
    const [name = "", typeName = ""] = pair.split(/=(?=[^=]*$)/)
    if (name !== "*" && !names.includes(name)) yield* notFound("column", name, names)
    declaredTypes.set(
      name,
      types.find((type) => type === typeName) ?? (yield* notFound("type", typeName, types))
    )
  }
  return headings.map(({ index, name, path, type }) => ({
    index,
    path,
    profile: new ColumnProfile(
      name,
      options,
      declaredTypes.get(name) ?? type ?? declaredTypes.get("*")
    )
  }))
})

/** `address.city` is a nested field. A dot that ends a word, as in `No.`, is dropped: names have no dots. */
const pathOf = (heading: string) => heading.replaceAll(/\.+(?=[\s)]|$)/g, "").split(".")

interface Column {
  readonly index: number
  readonly path: ReadonlyArray<string>
  readonly parser: Parser
}

/** An empty cell is a missing field. */
const toDocument = (
  { cells, line }: Row,
  columns: ReadonlyArray<Column>
): Effect.Effect<LocatedDocument, UserError> => {
  const document: Record<string, Value> = {}
  for (const { index, parser, path } of columns) {
    const text = parser.type === "string" ? cells[index] : cells[index]?.trim()
    if (!text) continue
    let parent = document
    for (const [depth, name] of path.entries()) {
      const isLast = depth === path.length - 1
      const exists = Object.hasOwn(parent, name)
      const overlaps = exists && (isLast || !isObject(parent[name]))
      if (name === "__proto__" || overlaps)
        return failCommand(
          `line ${line}: the field "${path.join(".")}" is reserved, or overlaps another column; rename its column`
        )
      if (!exists) parent[name] = isLast ? parser.parse(text)! : {}
      parent = parent[name] as Record<string, Value>
    }
  }
  return Effect.succeed({ document, line })
}
