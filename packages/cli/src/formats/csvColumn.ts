/**
 * Decides how a CSV column is read, from its own heading and cells alone (CM10). No other module infers a type.
 *
 * - One reading fits every cell and loses nothing: the column gets it.
 * - Several do, and they disagree, as on 01/02/2026: the import stops, and names the flags (CM6).
 * - Otherwise the column stays text.
 *
 * A declared type is the user's word that a spelling such as `007` or `$5` does not matter. A cell that does
 * not fit it stops the import.
 */
import { equals } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import * as Result from "effect/Result"
import {
  type Locale,
  type Parser,
  parsersOf,
  smallInteger,
  stringParser,
  type Type
} from "./csvTypes.ts"
import { hasShortYear } from "../values/dates.ts"
import { keepsDigits } from "../values/numbers.ts"

export interface Reading {
  readonly parser: Parser
  /** The type, and the notation if that made a difference. */
  readonly label: string
  /** Why a column that resembles another type does not get it, and the flag that converts it. */
  readonly remark?: string | undefined
  /** Where an inferred number first loses a final zero, as 1.10 does. */
  readonly droppedZero?: string | undefined
}

interface Cell {
  readonly text: string
  readonly line: number
}

/** What one parser made of the cells so far. */
interface Candidate {
  readonly parser: Parser
  certainCount: number
  /** The first cell that the parser rejects. */
  misfit?: Cell
  /** The first cell that it accepts, but not with certainty. */
  doubt?: Cell
  /** Of numbers: the lengths of the fractions, and the first short fraction that ends in a needless zero. */
  readonly fractionLengths: Set<number>
  padded?: Cell
  /** The first fraction of any length that ends in a zero. */
  finalZero?: Cell
  /** The cells that may be a spreadsheet's dates: how many, and the first. */
  dayCount: number
  firstDay?: Cell
}

const inferredTypes = ["number", "date", "boolean", "json"] as const

/** Digits with separators, or an exponent as programs print it. Not `+1`, `$5`, `555 123` or `12E3`. */
const plainNumber = /^[-−]?(?:[\d.,'’\u00a0\u202f]+|\d(?:[.,]\d+)?e[+-]\d+|\d[.,]\d+e\d+)$/i

/** A postal code, an IP address, a list such as 1,10,100, or a zero whose sign the database would drop. */
const codeLikeNumber = /^(?:[-−]?0\d|\d+(?:\.\d+){3}$|[-−]0$)|,\d\d,/

/** A spreadsheet's day number, a time finer than milliseconds, or a span such as 09:00-10:00. */
const inexactDate = /^\d{5}|:\d\d[.,]\d{3}0*[1-9]|\s\d\d?:\d\d\s?-/

/** The day numbers that spreadsheets have for the years 2000 to 2049. */
const isDayNumber = (value: Value) => typeof value === "number" && value >= 36_526 && value < 54_789

/** 2026.1.2 or 1.2.10, unlike 2026.01.02 and 1.2.2010. */
const versionLike = /^(?=.*\b\d\b)\d+\.\d+\.\d\d?$/

/** A part number such as 4711-1-2: an unlikely year, and not ISO 8601. */
const codeLikeDate = /^(?!1[89]|2[01]|\d{4}-\d\d-\d\d)\d{4}/

/** By their cells alone, versions such as 1.10 and 2.0 cannot be told from prices and measurements. */
const versionHeading = /(?<![a-z])version|Version|(?<![A-Z])VERSION/

/** Whether `text`, which parses as `value`, can mean nothing else, and loses nothing. */
const isCertain = (type: Type, text: string, value: Value, locale: Locale): boolean => {
  if (type === "number")
    return (
      smallInteger.test(text) ||
      (plainNumber.test(text) && !codeLikeNumber.test(text) && keepsDigits(value as number, text))
    )
  if (type === "date")
    return (
      ![inexactDate, versionLike, codeLikeDate].some((doubtful) => doubtful.test(text)) &&
      !needsOrder(text, locale)
    )
  return type !== "boolean" || /^(true|false)$/i.test(text)
}

const needsOrder = (date: string, { dateOrder }: Locale) => !dateOrder && hasShortYear(date)

/** Without a declared type, only a list or an object counts as JSON. */
const inferringParsers = (locale: Locale) =>
  inferredTypes
    .flatMap((type) => parsersOf(type, locale))
    .map((parser): Parser =>
      parser.type === "json"
        ? { ...parser, parse: (text) => (/^[[{]/.test(text) ? parser.parse(text) : undefined) }
        : parser
    )

/** Whether `text` resembles a value more than the name of a column. `N` and `no` are names. */
export const looksLikeValue = (text: string): boolean =>
  inferringParsers({}).some(({ parse, type }) =>
    type === "boolean" ? isCertain(type, text, true, {}) : parse(text) !== undefined
  )

const fractions = { point: /^[-−]?\d*\.(\d+)$/, comma: /^[-−]?\d*,(\d+)$/ }

/** Collects the evidence of one column's cells. `declared` is the type from `--type`, the heading or the schema. */
export class ColumnProfile {
  readonly #name: string
  readonly #locale: Locale
  readonly #declared: Type | undefined
  readonly #candidates: ReadonlyArray<Candidate>
  /** By type, the first cell that two of its parsers read differently. */
  readonly #disputed = new Map<Type, Cell>()
  readonly #mayBeText: boolean
  #cellCount = 0
  #hasComma = false

  constructor(name: string, locale: Locale, declared?: Type, mayBeText = true) {
    this.#mayBeText = mayBeText
    this.#name = name
    this.#locale = locale
    this.#declared = declared
    this.#candidates = (declared ? parsersOf(declared, locale) : inferringParsers(locale)).map(
      (parser) => ({ parser, certainCount: 0, dayCount: 0, fractionLengths: new Set() })
    )
  }

  /** Ignores a blank cell. */
  add(untrimmed: string, line: number): void {
    const text = untrimmed.trim()
    if (text === "") return
    const cell = { text, line }
    this.#cellCount += 1
    this.#hasComma ||= text.includes(",")
    let previous: { readonly type: Type; readonly value: Value } | undefined
    for (const candidate of this.#candidates) {
      const { parse, type } = candidate.parser
      const value = parse(text)
      if (value === undefined) {
        candidate.misfit ??= cell
        continue
      }
      if (previous?.type === type && !this.#disputed.has(type) && !equals(previous.value, value))
        this.#disputed.set(type, cell)
      previous = { type, value }
      if (this.#declared === undefined) this.#weigh(candidate, cell, value)
    }
  }

  /** Whether the cell in `line` is no number, and all others, at least two, are. */
  isNumericExceptIn(line: number): boolean {
    return this.#candidates.some(
      ({ certainCount, misfit, parser }) =>
        parser.type === "number" &&
        misfit?.line === line &&
        certainCount === Math.max(2, this.#cellCount - 1)
    )
  }

  /** Returns the column's reading, or the message that stops the import. */
  decide(delimiter: string): Result.Result<Reading, string> {
    if (this.#cellCount === 0) return Result.succeed({ parser: stringParser, label: "empty" })
    const atClockChange = this.#findClockChange()
    if (atClockChange !== undefined)
      return Result.fail(
        `${this.#describe(atClockChange)} is skipped or repeated when the clocks change; write its offset, give a fixed --time-zone such as +01:00${this.#orAsText()}`
      )
    const fitting = this.#candidates.filter(({ misfit }) => misfit === undefined)
    const chosen = fitting.find(({ doubt }) => doubt === undefined)
    if (chosen === undefined) return this.#withoutCertainReading(fitting)

    const { dayCount, finalZero, firstDay, parser: certain } = chosen
    const { notation, type } = certain
    const rivals = fitting.filter(({ parser }) => parser.type === type)
    let disputed = rivals.length > 1 ? this.#disputed.get(type) : undefined
    // Between commas, 1.234 has a decimal point, and "1,7" may be a list.
    if (type === "number" && delimiter === "," && this.#locale.decimal === undefined) {
      if (notation === "point" && !this.#hasComma) disputed = undefined
      if (notation === "comma" && this.#declared === undefined)
        disputed = this.#candidates[0]!.misfit
    }
    if (disputed !== undefined)
      return Result.fail(
        `${this.#describe(disputed)} is ambiguous; add ${flagsOf(rivals)}${this.#orAsText()}`
      )
    const showsNotation = notation && (rivals.length === 1 || this.#disputed.has(type))
    const label = showsNotation
      ? `${type}, ${type === "number" ? "decimal " : ""}${notation}`
      : type
    const droppedZero = finalZero && this.#describe(finalZero)
    const remark =
      dayCount === this.#cellCount
        ? `${this.#describe(firstDay!)} is read as a number; if the column has a spreadsheet's dates, add ${typeFlag([this.#name], "date")}`
        : undefined
    return Result.succeed({ parser: certain, label, remark, droppedZero })
  }

  #weigh(candidate: Candidate, cell: Cell, value: Value): void {
    const { notation, type } = candidate.parser
    if (isCertain(type, cell.text, value, this.#locale)) candidate.certainCount += 1
    else candidate.doubt ??= cell
    if (isDayNumber(value) && /^\d{5}/.test(cell.text)) {
      candidate.dayCount += 1
      candidate.firstDay ??= cell
    }
    if (notation !== "point" && notation !== "comma") return
    // Among fractions of one length, as in prices, a final zero is padding. Beside 1.9, 1.10 may be a version.
    const fraction = fractions[notation].exec(cell.text)?.[1]
    if (fraction === undefined) return
    if (fraction.endsWith("0")) {
      candidate.finalZero ??= cell
      if (versionHeading.test(this.#name)) candidate.doubt ??= cell
    }
    if (/^\d\d?0$/.test(fraction)) candidate.padded ??= cell
    candidate.fractionLengths.add(fraction.length)
    if (candidate.padded && candidate.fractionLengths.size > 1) candidate.doubt ??= candidate.padded
  }

  /** A cell that would be a date, were it not for the daylight saving time of `--time-zone`. */
  #findClockChange(): Cell | undefined {
    const inUtc = parsersOf("date", {})
    return this.#candidates.find(
      ({ misfit, parser }) =>
        misfit !== undefined &&
        (this.#declared !== undefined || !inexactDate.test(misfit.text)) &&
        inUtc.find(({ notation }) => notation === parser.notation)?.parse(misfit.text) !== undefined
    )?.misfit
  }

  #withoutCertainReading(fitting: ReadonlyArray<Candidate>): Result.Result<Reading, string> {
    if (this.#declared !== undefined) {
      const [last] = this.#candidates
        .map(({ misfit }) => misfit!)
        .toSorted((a, b) => b.line - a.line)
      return Result.fail(
        `${this.#describe(last!)} does not match the column's type, ${this.#declared}; correct it, ${this.#mayBeText ? "" : "or "}treat it as empty with --empty TEXT${this.#orAsText()}`
      )
    }
    const asText = (cell: Cell, cure: string) =>
      Result.succeed({
        parser: stringParser,
        label: "string",
        remark: `${this.#describe(cell)} keeps the column as text; ${cure}`
      })
    const [first] = fitting
    if (first !== undefined) {
      const { doubt, parser } = first
      const flags = needsOrder(doubt!.text, this.#locale)
        ? flagsOf(fitting)
        : typeFlag([this.#name], parser.type)
      return asText(doubt!, `to convert it, add ${flags}`)
    }
    const [closest] = this.#candidates.toSorted((a, b) => b.certainCount - a.certainCount)
    return closest!.certainCount * 2 >= this.#cellCount
      ? asText(closest!.misfit!, "if it stands for no value, name it with --empty")
      : Result.succeed({ parser: stringParser, label: "string" })
  }

  #describe({ line, text }: Cell): string {
    return `line ${line}, column "${this.#name}": "${text.slice(0, 60)}"`
  }

  #orAsText(): string {
    return this.#mayBeText
      ? `, or keep the column as text with ${typeFlag([this.#name], "string")}`
      : ""
  }
}

/** The flag that declares `type` for the columns `names`, as it is typed into a shell. */
export const typeFlag = (names: ReadonlyArray<string>, type: Type): string => {
  const list = names.map((name) => `${name}=${type}`).join(",")
  return `--type ${/^[\p{L}\w.,=-]+$/u.test(list) ? list : `'${list.replaceAll("'", "'\\''")}'`}`
}

const flagsOf = (candidates: ReadonlyArray<Candidate>) =>
  candidates
    .map(
      ({ parser }) => `--${parser.type === "date" ? "date-order" : "decimal"} ${parser.notation}`
    )
    .join(" or ")
