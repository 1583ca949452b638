/** Formats what commands print: results as text or JSON, tables, quantities, help and suggestions. */
import { similarName } from "@distri/rpc/base/similarName"
import { displayWidth } from "effect/cli/CliOutput"
import * as Command from "effect/cli/Command"
import * as GlobalFlag from "effect/cli/GlobalFlag"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { escapeControls } from "../values/escapeControls.ts"
import { booleanFlag } from "./Flags.ts"
import { stringify } from "../values/extendedJson.ts"
import { print, failCommand, warn } from "./Program.ts"

export const JsonFlag = GlobalFlag.Setting("json")({
  flag: booleanFlag("json", "Prints results and errors as JSON, one value per line")
})

/**
 * Prints a result: `value` as JSON if `--json` is set, otherwise `text`. A command whose stdout carries data
 * passes `warn` as `output`, which prints to stderr. No control character but the line feed gets through (CM7).
 */
export const report = (value: unknown, text: string, output = print) =>
  Effect.flatMap(JsonFlag, (json) => output(json ? stringify(value) : escapeControls(text)))

export const oneLine = (text: string) => escapeControls(text).replaceAll("\n", " ")

/** Prints a remark to stderr. */
export const note = (text: string) => report({ note: text }, oneLine(text), warn)

/**
 * Says which of `flags` were given although they have no effect. `when` completes the sentence. It is no error,
 * since scripts may pass them.
 */
export const noteIgnored = (flags: Record<string, boolean>, when: string) =>
  Effect.forEach(
    Object.keys(flags).filter((name) => flags[name]),
    (name) => note(`--${name} has no effect ${when}`),
    { discard: true }
  )

/** The heading of each column, and its cell for an item. */
export type Columns<A> = Record<string, (item: A) => string | number>

/** Prints a table, or with `--json` one line of JSON per item. If there are no items, prints nothing. */
export const reportAll = Effect.fnUntraced(function* <A>(
  items: ReadonlyArray<A>,
  columns: Columns<A>
) {
  if (items.length > 0)
    yield* print(
      (yield* JsonFlag) ? items.map((item) => stringify(item)).join("\n") : table(items, columns)
    )
})

/** Aligns quantities to the right, and other text to the left. */
export const table = <A>(items: ReadonlyArray<A>, columns: Columns<A>): string => {
  const paddedColumns = Object.entries(columns).map(([heading, cellOf]) => {
    const cells = items
      .map(cellOf)
      .map((cell) => (typeof cell === "number" ? formatNumber(cell) : oneLine(cell)))
    // A quantity is a number with an optional unit, such as `1,024 kB`, or `-` for none.
    const areQuantities = cells.every((cell) => /^(-|[\d,.]+( \S+)?)$/.test(cell))
    const width = cells.reduce((max, cell) => Math.max(max, widthOf(cell)), heading.length)
    return [heading, ...cells].map((cell) => {
      const padding = " ".repeat(width - widthOf(cell))
      return areQuantities ? padding + cell : cell + padding
    })
  })
  return paddedColumns[0]!
    .map((_, row) =>
      paddedColumns
        .map((cells) => cells[row])
        .join("  ")
        .trimEnd()
    )
    .join("\n")
}

/** A flag, or a character with its marks and joined characters. */
const grapheme = /\p{RI}{2}|.(?:\u200d.|[\p{M}\p{Gr_Ext}\p{EMod}\u1160-\u11ff])*/gsu
const graphemeWidths = new Map<string, number>()

/** Each call of `displayWidth` takes kilobytes outside the heap, so it measures each distinct grapheme once. */
const widthOf = (cell: string) => {
  if (/^[ -~]*$/.test(cell)) return cell.length
  let width = 0
  for (const each of cell.match(grapheme)!) {
    if (!graphemeWidths.has(each)) graphemeWidths.set(each, displayWidth(each))
    width += graphemeWidths.get(each)!
  }
  return width
}

export const formatNumber = new Intl.NumberFormat("en", { maximumFractionDigits: 1 }).format

export const plural = (count: number, noun: string) =>
  `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`

export const formatBytes = (bytes: number) =>
  bytes < 1e6 ? `${Math.ceil(bytes / 1e3)} kB` : `${(bytes / 1e6).toFixed(1)} MB`

/** Writes `80ms`, `2.5s`, or the two largest units, as in `3h 20m`. */
export const formatDuration = (ms: number) => {
  if (ms < 1000) return `${Math.max(0, Math.round(ms))}ms`
  if (ms < 10_000) return `${formatNumber(ms / 1000)}s`
  return Duration.format(Duration.seconds(Math.round(ms / 1000)))
    .split(" ", 2)
    .join(" ")
}

/**
 * Sets a command's help, wrapped at 100 columns including an indent of two. The first sentence is its summary
 * in the command list.
 */
export const describe =
  (description: string, ...examples: ReadonlyArray<string>) =>
  <Name extends string, Input, ContextInput, E, R>(
    command: Command.Command<Name, Input, ContextInput, E, R>
  ) =>
    command.pipe(
      Command.withDescription(description.replaceAll(/(.{1,98})(?: |$)/g, "$1\n  ").trimEnd()),
      Command.withShortDescription(description.split(". ")[0]!),
      Command.withExamples(examples.map((example) => ({ command: example })))
    )

/** Fails because `name` is unknown. The error suggests a similar name from `known`, or else lists them. */
export const notFound = (kind: string, name: string, known: ReadonlyArray<string>) => {
  const similar = similarName(name, known)
  const hint =
    similar !== undefined
      ? `did you mean "${similar}"?`
      : `known: ${known.slice(0, 20).join(", ") || "none"}${known.length > 20 ? ", ..." : ""}`
  return failCommand(`there is no ${kind} "${name}"; ${hint}`)
}
