/** Edits an exported file as a person would, without the import's parsers. */
import type { Doc } from "./releases.ts"
import { type Round, withValue } from "./scenario.ts"

const toJson = (value: unknown) =>
  JSON.stringify(value instanceof Date ? { $date: value.toISOString() } : value)

const editJson = (text: string, { edits, format, keepsTag }: Round) => {
  const rows: Array<Doc> = JSON.parse(format === "json" ? text : `[${text.trim().split("\n")}]`)
  const edited = rows
    .map((row) => (keepsTag ? row : withValue(row, "version", undefined)))
    .map((row) =>
      edits
        .filter(({ id }) => id === row._id)
        .reduce(
          (it, { path, value }) => withValue(it, path, JSON.parse(toJson(value ?? null))),
          row
        )
    )
  return format === "json" ? `[${edited.map(toJson).join(",\n")}]` : edited.map(toJson).join("\n")
}

/** No generated value has a line break. */
const parseLine = (line: string) =>
  Array.from(`${line},`.matchAll(/(?:"((?:[^"]|"")*)"|([^,]*)),/g), ([, quoted, plain]) =>
    quoted === undefined ? plain! : quoted.replaceAll('""', '"')
  )

const toCell = (value: unknown, heading: string) => {
  if (value === undefined) return ""
  if (heading.endsWith(".json()")) return toJson(value)
  if (value === null) return ""
  if (value instanceof Date) return value.toISOString()
  return typeof value === "string" ? value : toJson(value)
}

const editCsv = (text: string, { edits, indexedCell, keepsTag }: Round) => {
  const table = text.trim().split(/\r?\n/).map(parseLine)
  const [header] = table as [Array<string>]
  const tag = header.indexOf("version")
  if (!keepsTag && tag >= 0) for (const row of table) row.splice(tag, 1)
  const addColumn = (heading: string) => {
    for (const row of table) row.push(row === header ? heading : "")
    return header.length - 1
  }
  for (const { id, path, value } of edits) {
    const found = header.findIndex((heading) => heading.replace(/\.\w+\(\w*\)$/, "") === path)
    const column = found < 0 ? addColumn(path) : found
    table.find(([first]) => first === id)![column] = toCell(value, header[column]!)
  }
  if (indexedCell !== undefined) table[1]![addColumn("lines.0.note")] = indexedCell
  return table.map((row) => row.map((cell) => `"${cell.replaceAll('"', '""')}"`)).join("\n")
}

export const editFile = (text: string, round: Round) =>
  (round.format === "csv" ? editCsv : editJson)(text, round)
