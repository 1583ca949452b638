/**
 * Infers the type of a CSV column from all of its cells. Also escapes text that looks like a formula.
 *
 * Every parser is tried on each cell, and the column gets the parser that accepts all cells. If one accepts
 * most cells and none of the rest looks like an identifier, or if two disagree (as on 01/02/2026) and
 * `resolve` finds no hint, the user has to decide (CM6).
 */
import { equals } from "@distri/store/value/Compare"
import type { Value } from "@distri/store/value/Value"
import type * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import { excelSerialToIso, parseDate, withSlashes } from "./dates.ts"
import { parseExactNumber, parseFiniteNumber, parseValue } from "./extendedJson.ts"

export const types = ["string", "number", "boolean", "date", "json"] as const
export type Type = (typeof types)[number]

export interface Parser {
  readonly type: Type
  /** Numbers and dates each have two parsers. This command line flag selects one of the two. */
  readonly flag?: string
  /** Returns undefined if the text is not of this type. */
  readonly parse: (text: string) => Value | undefined
}

export interface Locale {
  readonly decimal?: "point" | "comma" | undefined
  readonly dateOrder?: "dmy" | "mdy" | undefined
  readonly timeZone?: DateTime.TimeZone | undefined
}

/**
 * A spreadsheet formula, or `ObjectId(...)`, which an import would unwrap. Also such text after apostrophes,
 * so that unescaping restores the original.
 */
const needsEscape = /^'*(?:[=+\-@\t\r]|ObjectId\()/

/** Keeps a spreadsheet from running text as a formula (CM7). */
export const escapeFormula = (text: string) => (needsEscape.test(text) ? `'${text}` : text)

export const unescapeFormula = (text: string) =>
  text.startsWith("'") && needsEscape.test(text) ? text.slice(1) : text

const objectId = /^ObjectId\("?([\da-f]{24})"?\)$/

const stringParser: Parser = {
  type: "string",
  parse: (text) => unescapeFormula(text.replace(objectId, "$1"))
}

const parseJson = (text: string) =>
  Effect.runSync(Effect.orElseSucceed(parseValue(text), () => undefined))

/** By decimal separator. Both allow grouped digits, and `point` also the Indian grouping: 12,34,567. */
const numberPatterns = {
  point:
    /^-?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:,\d\d)*(?:[,'’\s]\d{3})+|(?=\.))(?:\.\d+)?(?:e[+-]?\d+)?$/i,
  comma: /^-?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:[.'’\s]\d{3})+)(?:,\d+)?(?:e[+-]?\d+)?$/i
}

/** Identifiers that look like numbers: postal codes, phone numbers, IP addresses. */
const numericId = /^(?:[0+][\d ]+|\d+(?: \d+){2,}|\d+(?:\.\d+){3})$/

/** An integer this long is taken for an identifier if no parser accepts it: a number would lose digits. */
const longInteger = /^\d{16,}$/

/** A fast path: both number parsers read such a cell the same way. */
const smallInteger = /^-?[1-9]\d{0,12}$/

const wordOrJsonStart = /^[a-z[{]/i

/** `(4.25)` and `4.25-`. */
const accountingNegative = /^(?:\((.+)\)|(.+)-)$/

const unicodeMinus = "−"
const leadingPlusAndZeros = /^\+?(?:0+(?=\d+$))?/

/** If the user has declared the type, also accepts currency signs, leading zeros and `accountingNegative`. */
const numberParser = (decimal: "point" | "comma", isDeclared: boolean): Parser => ({
  type: "number",
  flag: `--decimal ${decimal}`,
  parse: (cell) => {
    if (smallInteger.test(cell)) return Number(cell)
    if (!isDeclared && (wordOrJsonStart.test(cell) || numericId.test(cell))) return undefined
    const amount = isDeclared
      ? cell.replaceAll(/\s?\p{Sc}\s?/gu, "").replace(accountingNegative, "-$1$2")
      : cell
    const text = amount.replace(unicodeMinus, "-").replace(leadingPlusAndZeros, "")
    if (!numberPatterns[decimal].test(text)) return undefined
    const plain = text
      .replaceAll(decimal === "point" ? /[,'’\s]/g : /[.'’\s]/g, "")
      .replace(",", ".")
    // Rounding a long fraction is harmless, but with 14 or more integer digits it could change the cents.
    return /^-?\d{14}/.test(plain) ? parseExactNumber(plain) : parseFiniteNumber(plain)
  }
})

/**
 * The parsers to try: those of the declared type, which then accept more spellings, or else all. `resolve`
 * relies on `point` coming first.
 */
export const parsersFor = (
  { dateOrder, decimal, timeZone }: Locale,
  declared?: Type
): ReadonlyArray<Parser> => {
  const all: ReadonlyArray<Parser> = [
    ...(decimal ? [decimal] : (["point", "comma"] as const)).map((separator) =>
      numberParser(separator, declared !== undefined)
    ),
    {
      type: "boolean",
      parse: (text) =>
        (declared ? /^(true|false|yes|no|[yntf10])$/i : /^(true|false)$/i).test(text)
          ? /^[ty1]/i.test(text)
          : undefined
    },
    ...(dateOrder ? [dateOrder] : (["dmy", "mdy"] as const)).map((order): Parser => ({
      type: "date",
      flag: `--date-order ${order}`,
      parse: (cell) => {
        const text = declared ? excelSerialToIso(cell) : cell
        return parseDate(dateOrder ? withSlashes(text) : text, order, timeZone)
      }
    })),
    {
      type: "json",
      parse: (text) => (declared || /^[[{]/.test(text) ? parseJson(text) : undefined)
    }
  ]
  return all.filter(({ type }) => declared === undefined || type === declared)
}

interface Cell {
  readonly text: string
  readonly line: number
}

/** Records which parsers accept the cells of one column. `declared` is the type given with `--type`. */
export class ColumnProfile {
  readonly #name: string
  readonly #declared: Type | undefined
  readonly #candidates: ReadonlyArray<{
    readonly parser: Parser
    parsedCount: number
    firstFailure?: Cell
  }>
  #cellCount = 0
  #hasNumericIds = false
  /** The first cell that two parsers read differently. */
  #ambiguousCell: Cell | undefined

  constructor(name: string, locale: Locale, declared: Type | undefined) {
    this.#name = name
    this.#declared = declared
    this.#candidates = parsersFor(locale, declared).map((parser) => ({ parser, parsedCount: 0 }))
  }

  /** Takes a trimmed cell that is not empty. */
  add(cell: Cell): void {
    this.#cellCount += 1
    let firstValue: Value | undefined
    for (const candidate of this.#candidates) {
      const value = candidate.parser.parse(cell.text)
      if (value === undefined) candidate.firstFailure ??= cell
      else {
        candidate.parsedCount += 1
        firstValue ??= value
        if (!equals(firstValue, value)) this.#ambiguousCell ??= cell
      }
    }
    if (firstValue === undefined && (numericId.test(cell.text) || longInteger.test(cell.text)))
      this.#hasNumericIds = true
  }

  /** The parsers that read every cell. */
  get fittingParsers(): ReadonlyArray<Parser> {
    return this.#candidates
      .filter(({ parsedCount }) => parsedCount > 0 && parsedCount === this.#cellCount)
      .map(({ parser }) => parser)
  }

  /**
   * Returns the column's parser, or an error message.
   *
   * If two parsers fit but disagree, `impliedFlags` decides: the flags of the parsers that alone fit another
   * column. Failing that, 1.234 is read with a decimal point, unless `delimiter` is a semicolon, which
   * suggests a locale with a decimal comma.
   */
  resolve(impliedFlags: ReadonlySet<string | undefined>, delimiter: string): Parser | string {
    const { fittingParsers } = this
    const describeCell = ({ line, text }: Cell) =>
      `line ${line}, column "${this.#name}": "${text.slice(0, 60)}"`
    if (fittingParsers.length > 1 && this.#ambiguousCell !== undefined) {
      const implied = fittingParsers.filter(({ flag }) => impliedFlags.has(flag))
      if (implied.length === 1) return implied[0]!
      const fitsDecimalPoint = Number.isFinite(Number(this.#ambiguousCell.text))
      if (fitsDecimalPoint && delimiter !== ";") return fittingParsers[0]!
      return `${describeCell(this.#ambiguousCell)} is ambiguous; add ${fittingParsers.map(({ flag }) => flag).join(" or ")}`
    }
    const [best] = this.#candidates.toSorted((a, b) => b.parsedCount - a.parsedCount)
    // Either a parser accepts every cell, or the column is empty.
    if (best?.firstFailure === undefined) return fittingParsers[0] ?? stringParser
    const isText =
      this.#declared === undefined &&
      (this.#hasNumericIds || best.parsedCount * 2 <= this.#cellCount)
    if (isText) return stringParser
    const { firstFailure, parser } = best
    const fitsIfDeclared =
      this.#declared === undefined &&
      parsersFor({}, parser.type).some(
        ({ flag, parse }) => flag === parser.flag && parse(firstFailure.text) !== undefined
      )
    const fix = fitsIfDeclared ? `convert it with --type FIELD=${parser.type}` : "correct it"
    return `${describeCell(firstFailure)} does not fit the column's type, ${parser.type}; ${fix}, treat it as empty with --empty TEXT, or keep the column as text with --type FIELD=string`
  }
}
