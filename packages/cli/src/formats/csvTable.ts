/** Finds the table in a CSV file: its delimiter, its header below any title, and its rows. */
import * as Effect from "effect/Effect"
import * as Csv from "effect/encoding/Csv"
import * as Stream from "effect/Stream"
import { plural } from "../terminal/Output.ts"
import { UserError, failCommand } from "../terminal/Program.ts"
import { recordMaxLength, type Text } from "./text.ts"

export interface Row {
  readonly cells: ReadonlyArray<string>
  /** The line where the row begins. */
  readonly line: number
}

const sampleRows = 50

/**
 * Detects the delimiter (from `prefix`, the beginning of `text`) and the header, unless `flags` sets them.
 * In the result, `rows` omits empty rows, and `title` is the first row of text that was skipped above a
 * detected header. A table with the column `_id` is taken for an export, of Distri or of MongoDB.
 */
export const openTable = Effect.fnUntraced(function* (
  text: Text,
  prefix: string,
  flags: {
    readonly delimiter: string | undefined
    readonly headerLine: number | undefined
    readonly lastLine: number | undefined
  }
) {
  const delimiter = flags.delimiter?.replace(/^(tab|\\t)$/, "\t") ?? detectDelimiter(prefix)
  if (!/^[^"\r\n]$/.test(delimiter))
    return yield* failCommand("--delimiter takes one character, or tab")
  const { headerLine, lastLine = Infinity } = flags
  const allRows = Stream.takeWhile(parseRows(text, delimiter), ({ line }) => line <= lastLine)
  const sample = yield* allRows.pipe(
    Stream.filter(({ line }) => line >= (headerLine ?? 1)),
    Stream.take(sampleRows),
    Stream.runCollect
  )
  const header = headerLine === undefined ? findHeader(sample) : sample[0]
  if (header === undefined)
    return yield* failCommand("the input has no header; --header-line N says where it is")
  const isExport = header.cells.includes("_id")
  // In an export, a space is a value, and every row has all its cells.
  const hasData = (row: Row) =>
    isExport && row.cells.length === header.cells.length
      ? row.cells.some(Boolean)
      : countFilledCells(row) > 0
  const rows = Stream.filter(allRows, (row) => row.line > header.line && hasData(row))
  const title = sample.find(
    (row) =>
      row.line < header.line && countFilledCells(row) > 0 && !/^(sep=|# )/.test(row.cells[0]!)
  )
  return { delimiter, header, isExport, rows, title }
})

export type Table = Effect.Success<ReturnType<typeof openTable>>

/**
 * Returns a check that the rows line up with the header. `add` takes each row in turn, and `end` follows the
 * last one. Both return the message that stops the import, if there is one.
 *
 * A missing or extra delimiter shifts the cells after it, so all rows must be as wide as the first (CM12).
 */
export const makeShapeCheck = (
  { delimiter, header, isExport }: Table,
  namedColumns: ReadonlySet<number>,
  flags: { readonly lastLine: number | undefined; readonly ragged: boolean }
) => {
  const widthMin = Math.max(0, ...namedColumns) + 1
  /** The first row that is wide enough. */
  let model: Row | undefined
  /** The rows at the end, so far, that look like totals or footnotes, or are short. */
  let footer: { readonly first: number; readonly last: number } | undefined
  let firstShort: Row | undefined
  const misaligned = ({ cells, line }: Row, other: Row) =>
    `line ${line} has ${plural(cells.length, "cell")}, but line ${other.line} has ${other.cells.length}, so some may be in the wrong column; correct it, or add --ragged if rows differ only in empty cells at their end`
  const isNote = (row: Row) =>
    isTotal(row) || (namedColumns.size > 2 && countFilledCells(row) === 1)

  const add = (row: Row): string | undefined => {
    const { cells, line } = row
    const stray = cells.find((cell, index) => cell.trim() !== "" && !namedColumns.has(index))
    if (stray !== undefined)
      return `line ${line}: "${stray.slice(0, 60)}" has no column name in line ${header.line}; name the column, put quotes around cells that contain ${JSON.stringify(delimiter)}, or set --header-line or --delimiter`
    const isShort = !flags.ragged && cells.length < widthMin
    const isFooter = isShort || (!isExport && isNote(row))
    footer = isFooter ? { first: footer?.first ?? line, last: line } : undefined
    if (isShort) firstShort ??= row
    if (isFooter || flags.ragged) return undefined
    if (firstShort !== undefined) return misaligned(firstShort, header)
    model ??= row
    return cells.length === model.cells.length ? undefined : misaligned(row, model)
  }
  const end = (): string | undefined =>
    footer === undefined || flags.lastLine !== undefined
      ? undefined
      : `line ${footer.first} looks like a total or a footnote, or is cut short; skip it with --last-line ${footer.first - 1}, or import it with --last-line ${footer.last}`
  return { add, end }
}

const totalPattern =
  /^((grand |sub-?)?(totals?|sum)|(gesamt|zwischen|end)?summe|(ins)?gesamt|totaal|totale|totaux)\b/i

const isTotal = (row: Row) => totalPattern.test(row.cells.join(" ").trim())

/**
 * A Distri export, which begins with `_id`, uses commas. Excel may name the delimiter in a first line such as
 * `sep=;`. Otherwise picks the candidate that splits the most lines into the same number of cells. If that is
 * under half of the lines, and the first line lacks the candidate, assumes one column and returns a comma.
 */
const detectDelimiter = (prefix: string): string => {
  if (/^_id[,\r\n]/.test(prefix)) return ","
  const declared = /^"?sep=(.)/.exec(prefix)?.[1]
  if (declared !== undefined) return declared
  // Quoted cells are removed first, because they may contain any delimiter.
  const lines = prefix.replaceAll(/"[^"]*("|$)/g, "").split(/[\r\n]+/, sampleRows)
  const score = (delimiter: string) => {
    const widths = lines.map((line) => line.split(delimiter).length).filter((width) => width > 1)
    return Math.max(0, ...widths.map((width) => widths.filter((other) => other === width).length))
  }
  const best = ["\t", ";", ",", "|"].toSorted((a, b) => score(b) - score(a))[0]!
  const isOneColumn = score(best) * 2 < lines.filter(Boolean).length && !lines[0]!.includes(best)
  return isOneColumn ? "," : best
}

const parseRows = (text: Text, delimiter: string): Stream.Stream<Row, UserError> =>
  text.pipe(
    Stream.pipeThroughChannel(Csv.decodeString({ delimiter, maxRecordSize: recordMaxLength })),
    Stream.mapError((error) =>
      Csv.isCsvError(error)
        ? new UserError({
            issue: `line ${error.line}: ${error.message}; a cell with a quote must be enclosed in quotes, without spaces around them, as in "5"" disk"`
          })
        : error
    ),
    Stream.mapAccum(
      () => 1,
      (line, cells) => [line + countLines(cells), [{ cells, line }]]
    )
  )

/** A quoted cell may contain line breaks. */
const countLines = (cells: ReadonlyArray<string>) => cells.join().split(/\r\n?|\n/).length

/** The number of cells that are not blank. */
const countFilledCells = ({ cells }: Row) => cells.filter((cell) => cell.trim() !== "").length

/** Skips the preamble: comments, single cells above a wider table, and narrower rows above an empty row. */
const findHeader = (sample: ReadonlyArray<Row>): Row | undefined => {
  const isDistriExport = sample[0]?.cells.includes("_id") === true
  if (isDistriExport) return sample[0]
  const widths = sample.map(countFilledCells)
  const tableWidth = Math.max(...widths)
  // pandas and R leave the first heading empty. Beside one other column, that would pass for a title.
  const [first] = sample
  if (tableWidth === 2 && widths[0] === 1 && first!.cells.length === 2 && first!.cells[0] === "")
    return first
  const lastEmptyAt = widths.slice(0, widths.indexOf(tableWidth)).lastIndexOf(0)
  const isPreamble = (row: Row) =>
    countFilledCells(row) < tableWidth &&
    (countFilledCells(row) <= 1 || row.cells[0]!.startsWith("# "))
  return sample.slice(lastEmptyAt + 1).find((row) => !isPreamble(row))
}
