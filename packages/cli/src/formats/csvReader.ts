/** Reads the rows of a CSV file as documents. One pass infers the columns' types, and the next converts. */
import { isObject } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import type * as Command from "effect/cli/Command"
import * as Flag from "effect/cli/Flag"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import {
  booleanFlag,
  countFlag,
  optionalFlag,
  repeatableFlag,
  textFlag
} from "../terminal/Flags.ts"
import { note, notFound, plural } from "../terminal/Output.ts"
import { type UserError, failCommand } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { ColumnProfile, looksLikeValue, type Reading, typeFlag } from "./csvColumn.ts"
import { type Heading, parseHeading } from "./csvHeading.ts"
import { makeShapeCheck, openTable, type Row, type Table } from "./csvTable.ts"
import { decimals, type Type, types, unescapeFormula } from "./csvTypes.ts"
import { dateOrders } from "../values/dates.ts"
import type { LocatedDocument } from "./jsonRecords.ts"
import { idFieldAmong } from "./names.ts"
import type { Text } from "./text.ts"

export const csvFlags = {
  delimiter: textFlag("delimiter", "CHAR", "CSV: a character, or tab. Default: detected"),
  headerLine: countFlag("header-line", "CSV: the line number of the header. Default: detected"),
  lastLine: countFlag("last-line", "CSV: the last line of data, above any totals"),
  ragged: booleanFlag("ragged", "CSV: accepts rows with missing trailing cells"),
  declared: repeatableFlag(
    "type",
    "FIELD=TYPE,...",
    `CSV: ${types.join(", ")}; * is every field. Default: from the schema, else inferred`
  ),
  empty: repeatableFlag("empty", "TEXT", "CSV: treats this text, such as N/A, as an empty cell"),
  decimal: optionalFlag(Flag.Literals("decimal", decimals), "CSV: how to read 1.234 and 1,234"),
  dateOrder: optionalFlag(
    Flag.Literals("date-order", dateOrders),
    "CSV: how to read 01/02/2026, and two-digit years"
  ),
  timeZone: optionalFlag(
    Flag.String("time-zone").pipe(
      Flag.withMetavar("ZONE"),
      Flag.filterMap(DateTime.zoneFromString, () => "a time zone such as Europe/Berlin or +02:00")
    ),
    "CSV: the time zone for dates without an offset. Default UTC"
  )
}

export type CsvOptions = Command.Command.Config.Infer<typeof csvFlags>

type Path = Heading["path"]

/** What the collection's schema says about the columns. */
export interface ColumnSchema {
  readonly pathOf: (written: Path) => Path
  readonly typeOf: (path: Path, isExport: boolean) => Type | undefined
  /** Whether a column that does not have its type is inferred instead. */
  readonly isLenient: boolean
}

interface Column extends Heading, Reading {
  readonly index: number
  readonly isRenamed: boolean
  readonly isOfSchema: boolean
}

/**
 * Returns the documents of `text`, which is read more than once, and says on stderr how it reads them.
 * `firstChunk` is its beginning. The columns `_id` and `idField` are read as strings, unless `--type` names them.
 */
export const fromCsv = Effect.fnUntraced(function* (
  text: Text,
  firstChunk: string,
  options: CsvOptions,
  idField = "_id",
  schema?: ColumnSchema
) {
  const table = yield* openTable(text, firstChunk, options)
  const { delimiter, header, isExport, title } = table
  const profiled = yield* readHeader(table, options, idField, schema)
  const shape = makeShapeCheck(table, new Set(profiled.map(({ index }) => index)), options)
  const cellsOf = makeCleaner(header, options)
  let firstRow: Row | undefined
  let firstRepeat: Row | undefined
  yield* Stream.runForEach(Progress.ofItems(table.rows, "reading"), (row) => {
    if (repeats(header, row)) return Effect.sync(() => (firstRepeat ??= row))
    const cells = cellsOf(row)
    firstRow ??= { cells, line: row.line }
    for (const { fallback, index, profile } of profiled) {
      profile.add(cells[index] ?? "", row.line)
      fallback?.add(cells[index] ?? "", row.line)
    }
    return failIf(shape.add(row))
  })
  yield* failIf(shape.end())
  if (firstRow && !isExport && options.headerLine === undefined && hasUnits(firstRow, profiled))
    return yield* failCommand(
      `line ${firstRow.line} looks like units below the header; remove it, or import it with --header-line ${header.line}`
    )
  const columns = yield* Effect.forEach(profiled, ({ fallback, profile, ...column }) =>
    Result.match(
      Result.orElse(
        profile.decide(delimiter),
        (issue) => fallback?.decide(delimiter) ?? Result.fail(issue)
      ),
      {
        onFailure: failCommand,
        onSuccess: (reading) => Effect.succeed<Column>({ ...column, ...reading })
      }
    )
  )

  // Only the schema, or a column of another type than text, tells a header from data.
  const isAllText = columns.every(
    ({ isOfSchema, parser }) => parser.type === "string" && !isOfSchema
  )
  if (isAllText && title !== undefined)
    return yield* failCommand(
      `line ${title.line} may be a title or the header; add --header-line ${header.line} to skip it, or --header-line ${title.line}`
    )
  if (isAllText && firstRepeat !== undefined && !isExport && options.headerLine === undefined)
    return yield* failCommand(
      `line ${firstRepeat.line} may be data or a second header; remove it, or import it with --header-line ${header.line}`
    )
  // A byte order mark shows where a second file was appended.
  const isSecondHeader = (row: Row) =>
    repeats(header, row) && (!isAllText || row.cells[0] !== header.cells[0])
  yield* explain(table, columns, options)
  if (firstRepeat !== undefined)
    yield* note(
      `${isSecondHeader(firstRepeat) ? "skipping" : "importing"} rows that equal the header, as in line ${firstRepeat.line}`
    )
  const dottedColumns = columns.map(({ path }) => path).filter(({ length }) => length > 1)
  return table.rows.pipe(
    Stream.filter((row) => !isSecondHeader(row)),
    Stream.mapArrayEffect((batch) =>
      Effect.forEach(batch, (row) => toDocument(cellsOf(row), row.line, columns, isExport))
    ),
    Stream.map((record): LocatedDocument => ({ ...record, dottedColumns }))
  )
})

const failIf = (issue: string | undefined) =>
  issue === undefined ? Effect.void : failCommand(issue)

/** A single cell that equals the header is data. */
const repeats = (header: Row, { cells }: Row) =>
  cells.length > 1 &&
  cells.every((cell, at) => (at === 0 ? cell.replace(/^\uFEFF/, "") : cell) === header.cells[at])

/** Whether `row` has only text above columns of numbers, as `,,kg,EUR` does. */
const hasUnits = (
  { cells, line }: Row,
  columns: ReadonlyArray<{ readonly index: number; readonly profile: ColumnProfile }>
) => {
  const filled = columns.filter(({ index }) => cells[index]?.trim())
  return (
    columns.length > 1 &&
    filled.length > 0 &&
    filled.every(({ profile }) => profile.isNumericExceptIn(line))
  )
}

/** Applies `--empty`. Spaces belong to a cell, unless its heading shows that the column is padded. */
const makeCleaner = (header: Row, { empty }: CsvOptions) => {
  const isPadded = header.cells.map((cell) => cell !== cell.trim())
  return ({ cells }: Row) =>
    cells.map((cell, at) => (empty.includes(cell.trim()) ? "" : isPadded[at] ? cell.trim() : cell))
}

const remarksMax = 10

/** Says what was inferred (CM13). */
const explain = Effect.fnUntraced(function* (
  { delimiter, header, title }: Table,
  columns: ReadonlyArray<Column>,
  { timeZone }: CsvOptions
) {
  const labels = columns.map(
    ({ isRenamed, label, name, path }) =>
      `${isRenamed ? `"${name}" as ` : ""}${path.join(".")} (${label})`
  )
  yield* note(
    `columns in line ${header.line}, separated by ${JSON.stringify(delimiter)}: ${labels.join(", ")}`
  )
  if (title !== undefined)
    yield* note(
      `skipping the lines above the header, such as line ${title.line}: "${title.cells.join(" ").trim().slice(0, 60)}"; --header-line names another header`
    )
  if (timeZone === undefined && columns.some(({ parser }) => parser.type === "date"))
    yield* note("dates without an offset are read in UTC; --time-zone names another zone")
  const remarks = columns.flatMap(({ remark }) => remark ?? [])
  for (const remark of remarks.slice(0, remarksMax)) yield* note(remark)
  if (remarks.length > remarksMax)
    yield* note(`the same holds for ${plural(remarks.length - remarksMax, "more column")}`)
  const unpadded = columns.filter(({ droppedZero }) => droppedZero !== undefined)
  if (unpadded.length > 0)
    yield* note(
      `numbers lose their final zeros, as in ${unpadded[0]!.droppedZero}; to keep them as text, add ${typeFlag(
        unpadded.map(({ name }) => name),
        "string"
      )}`
    )
})

/** The field for a first column without a heading, where pandas and R write the labels of the rows. */
const unnamedFirstColumn = "column1"

const readHeader = Effect.fnUntraced(function* (
  { header: { cells, line }, isExport }: Table,
  options: CsvOptions,
  idField: string,
  schema: ColumnSchema | undefined
) {
  const headings: Array<Heading & { readonly index: number }> = []
  const names = new Set<string>()
  for (const [index, cell] of cells.entries()) {
    const text = cell.trim() || (index === 0 ? unnamedFirstColumn : "")
    if (text === "") continue
    const parsed = parseHeading(isExport ? unescapeFormula(text) : text)
    if (Result.isFailure(parsed)) return yield* failCommand(`line ${line}: ${parsed.failure}`)
    const { name } = parsed.success
    if (!isExport && options.headerLine === undefined && looksLikeValue(name))
      return yield* failCommand(
        `line ${line} has "${name}", which looks like data instead of a column name; add a header, or say where it is with --header-line N`
      )
    if (names.has(name))
      return yield* failCommand(`line ${line}: two columns are named "${name}"; rename one`)
    names.add(name)
    headings.push({ ...parsed.success, index })
  }

  const declaredTypes = new Map<string, Type>()
  // A column's name may contain `,` and `=`. So a pair ends after its type, and is split at its last `=`.
  for (const pair of options.declared.flatMap((list) => list.split(/(?<==\w+\s*),/))) {
    const [name = "", typeName = ""] = pair.trim().split(/=(?=[^=]*$)/)
    if (name !== "*" && !names.has(name)) yield* notFound("column", name, [...names])
    declaredTypes.set(
      name,
      types.find((type) => type === typeName) ?? (yield* notFound("type", typeName, types))
    )
  }
  const written = new Set(headings.map(({ path }) => path.join(".")))
  const idColumn = idFieldAmong([...written], idField)
  return headings.map((heading) => {
    const { name, type } = heading
    const locale = { ...options, ...heading.locale }
    const meant = schema?.pathOf(heading.path) ?? heading.path
    const isRenamed = !written.has(meant.join("."))
    const path = isRenamed ? meant : heading.path
    const isId = [path, heading.path].some((each) =>
      ["_id", idField, idColumn].includes(each.join("."))
    )
    const declared = declaredTypes.get(name) ?? (isId ? "string" : (type ?? declaredTypes.get("*")))
    const ofSchema = declared === undefined ? schema?.typeOf(path, isExport) : undefined
    const isOfSchema = ofSchema !== undefined
    const profile = new ColumnProfile(name, locale, declared ?? ofSchema, !isOfSchema)
    const fallback = isOfSchema && schema?.isLenient ? new ColumnProfile(name, locale) : undefined
    return { ...heading, path, isRenamed, isOfSchema, profile, fallback }
  })
})

const toDocument = (
  cells: ReadonlyArray<string>,
  line: number,
  columns: ReadonlyArray<Column>,
  isExport: boolean
): Effect.Effect<LocatedDocument, UserError> => {
  const document: Record<string, Value> = {}
  const empty: Array<Path> = []
  for (const column of columns) {
    const { path } = column
    const value = valueOf(cells[column.index] ?? "", column, isExport)
    if (value === undefined) {
      empty.push(path)
      continue
    }
    let parent = document
    for (const [depth, name] of path.entries()) {
      const isLast = depth === path.length - 1
      const exists = Object.hasOwn(parent, name)
      const overlaps = exists && (isLast || !isObject(parent[name]))
      if (name === "__proto__" || overlaps)
        return failCommand(
          `line ${line}: the field "${path.join(".")}" is reserved, or overlaps another column; rename its column`
        )
      if (!exists) parent[name] = isLast ? value : {}
      parent = parent[name] as Record<string, Value>
    }
  }
  return Effect.succeed({ document, line, emptyCells: { paths: empty, isExport } })
}

/** Undefined for a missing field. Only an export has escaped formulas: elsewhere, an apostrophe is data. */
const valueOf = (cell: string, { blank, parser }: Column, isExport: boolean): Value | undefined => {
  const isText = parser.type === "string"
  const text = isText ? cell : cell.trim()
  if (text === "") return blank
  const value = parser.parse(text)
  return isText && isExport ? unescapeFormula(value as string) : value
}
