/** Finds the table in a CSV file: its delimiter, its header below any title, and its rows. */
import * as Effect from "effect/Effect"
import * as Csv from "effect/encoding/Csv"
import * as Stream from "effect/Stream"
import { UserError, failCommand } from "../Program.ts"
import type { Text } from "./text.ts"

export interface Row {
  readonly cells: ReadonlyArray<string>
  /** The line where the row begins. */
  readonly line: number
}

const sampleRows = 50

/**
 * Detects the delimiter (from `prefix`, the beginning of `text`) and the header, unless `flags` sets them.
 * In the result, `rows` omits empty rows and repeated headers, and `title` is the first row of text that was
 * skipped above a detected header.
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
  // A single cell that equals the header may be data.
  const repeatsHeader = ({ cells }: Row) =>
    cells.length > 1 && cells.every((cell, at) => cell.trim() === header.cells[at]?.trim())
  const rows = Stream.filter(
    allRows,
    (row) => row.line > header.line && countFilledCells(row) > 0 && !repeatsHeader(row)
  )
  const title = sample.find(
    (row) =>
      row.line < header.line && countFilledCells(row) > 0 && !/^(sep=|# )/.test(row.cells[0]!)
  )
  return { delimiter, header, rows, title }
})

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
    Stream.pipeThroughChannel(Csv.decodeString({ delimiter })),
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
export const countFilledCells = ({ cells }: Row) =>
  cells.filter((cell) => cell.trim() !== "").length

/** Skips the preamble: comments, single cells above a wider table, and narrower rows above an empty row. */
const findHeader = (sample: ReadonlyArray<Row>): Row | undefined => {
  const isDistriExport = sample[0]?.cells.includes("_id") === true
  if (isDistriExport) return sample[0]
  const widths = sample.map(countFilledCells)
  const tableWidth = Math.max(...widths)
  const lastEmptyAt = widths.slice(0, widths.indexOf(tableWidth)).lastIndexOf(0)
  const isPreamble = (row: Row) =>
    countFilledCells(row) < tableWidth &&
    (countFilledCells(row) <= 1 || row.cells[0]!.startsWith("# "))
  return sample.slice(lastEmptyAt + 1).find((row) => !isPreamble(row))
}
