/**
 * Has the parsers for the cells of a CSV file, and escapes text that looks like a formula.
 *
 * A parser accepts every spelling of its type, so `007` is a number and `yes` a boolean. Whether a column
 * may be read that way is decided in `csvColumn.ts`.
 */
import type { Value } from "@distri/store/value/Value"
import type * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import { type DateOrder, dateOrders, excelSerialToIso, parseDate } from "../values/dates.ts"
import { parseValue } from "../values/extendedJson.ts"
import { parseExactNumber, parseFiniteNumber } from "../values/numbers.ts"

export const types = ["string", "number", "boolean", "date", "json", "base64", "hex"] as const
export type Type = (typeof types)[number]

export const decimals = ["point", "comma"] as const
export type Decimal = (typeof decimals)[number]

export interface Parser {
  readonly type: Type
  /** Numbers and dates have one parser for each notation. */
  readonly notation?: Decimal | DateOrder
  /** Returns undefined if the text is not of this type. */
  readonly parse: (text: string) => Value | undefined
}

export interface Locale {
  readonly decimal?: Decimal | undefined
  readonly dateOrder?: DateOrder | undefined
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

export const stringParser: Parser = {
  type: "string",
  parse: (text) => text.replace(objectId, "$1")
}

/** By decimal separator. Both allow grouped digits, and `point` also the Indian grouping: 12,34,567. */
const numberPatterns = {
  point:
    /^-?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:,\d\d)*(?:[,'’\s]\d{3})+|(?=\.))(?:\.\d+)?(?:e[+-]?\d+)?$/i,
  comma: /^-?(?:0|[1-9]\d*|[1-9]\d{0,2}(?:[.'’\s]\d{3})+)(?:,\d+)?(?:e[+-]?\d+)?$/i
}

/** A fast path: both number parsers read such a cell the same way. */
export const smallInteger = /^-?[1-9]\d{0,12}$/

/** `(4.25)` and `4.25-`. */
const accountingNegative = /^(?:\((.+)\)|(.+)-)$/

/** Enough for the largest double in full. The patterns would be slow on a much longer cell. */
const numberMaxLength = 500

/** As East Asian keyboards type them. To normalize the whole cell would turn 10² into 102. */
const fullWidth = /[＋-．０-９]/g
const unicodeMinus = "−"
const leadingPlusAndZeros = /^\+?(?:0+(?=\d+$))?/

const numberParser = (decimal: Decimal): Parser => ({
  type: "number",
  notation: decimal,
  parse: (cell) => {
    if (smallInteger.test(cell)) return Number(cell)
    if (cell.length > numberMaxLength || /^[a-z[{]/i.test(cell)) return undefined
    const text = cell
      .replaceAll(fullWidth, (character) => character.normalize("NFKC"))
      .replace(/\s?\p{Sc}\s?/u, "")
      .replace(accountingNegative, "-$1$2")
      .replace(unicodeMinus, "-")
      .replace(leadingPlusAndZeros, "")
    if (!numberPatterns[decimal].test(text)) return undefined
    const plain = text
      .replaceAll(decimal === "point" ? /[,'’\s]/g : /[.'’\s]/g, "")
      .replace(",", ".")
    // A declared type permits rounding a long fraction, but 14 integer digits leave no room for the cents.
    return /^-?\d{14}/.test(plain) ? parseExactNumber(plain) : parseFiniteNumber(plain)
  }
})

const dateParser = (order: DateOrder, timeZone: Locale["timeZone"]): Parser => ({
  type: "date",
  notation: order,
  parse: (text) => parseDate(excelSerialToIso(text), order, timeZone)
})

const booleanParser: Parser = {
  type: "boolean",
  parse: (text) => (/^(true|false|yes|no|[yntf10])$/i.test(text) ? /^[ty1]/i.test(text) : undefined)
}

const jsonParser: Parser = {
  type: "json",
  parse: (text) => Effect.runSync(Effect.orElseSucceed(parseValue(text), () => undefined))
}

/** `Buffer.from` skips what it cannot read, so the bytes must encode to the text again. */
const bytesParser = (type: "base64" | "hex"): Parser => ({
  type,
  parse: (text) => {
    const bytes = Buffer.from(text, type)
    const expected = type === "hex" ? text.toLowerCase() : text
    return bytes.toString(type) === expected ? new Uint8Array(bytes) : undefined
  }
})

/** The parsers of `type`, one for each notation that `locale` leaves open. A decimal point comes first. */
export const parsersOf = (
  type: Type,
  { dateOrder, decimal, timeZone }: Locale
): ReadonlyArray<Parser> => {
  switch (type) {
    case "string":
      return [stringParser]
    case "number":
      return (decimal ? [decimal] : decimals).map(numberParser)
    case "date":
      return (dateOrder ? [dateOrder] : dateOrders).map((order) => dateParser(order, timeZone))
    case "boolean":
      return [booleanParser]
    case "json":
      return [jsonParser]
    default:
      return [bytesParser(type)]
  }
}
