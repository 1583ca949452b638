/**
 * Reads and writes MongoDB's Extended JSON, which adds dates and bytes to JSON.
 *
 * Output is the relaxed form of version 2. Input may also be canonical, version 1, or the `{"$date": ms}` and
 * `{"$bytes": base64}` of Distri's services. A BSON type that Distri lacks, such as `$oid`, becomes the
 * nearest plain value and loses its type; `$minKey` and `$maxKey` have none, and are errors. So is a field name
 * that occurs twice in an object.
 */
import { jsonOf } from "@distri/rpc/codec/json/JsonCodec"
import * as Base64 from "@distri/store/value/Base64"
import { isObject, sortedNames } from "@distri/store/value/Compare"
import { nestingMax } from "@distri/store/value/Json"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import { escapeControls } from "./escapeControls.ts"
import { parseDate } from "./dates.ts"
import { parseExactNumber, parseFiniteNumber } from "./numbers.ts"

/** Unlike `JSON.stringify`, escapes DEL, C1 controls, line separators and bidi overrides, for terminals. */
export const stringify = (value: unknown, indent?: number): string =>
  escapeControls(JSON.stringify(toJson(value), undefined, indent))

/**
 * Wraps dates and bytes. In a document (an object with an `_id`, and all below it) it also sorts the fields,
 * `_id` first, because nodes may return them in different orders.
 */
const toJson = (value: unknown, isInDocument = false): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map((item) => toJson(item, isInDocument))
  if (value instanceof Uint8Array)
    return { $binary: { base64: Base64.encode(value), subType: "00" } }
  if (value instanceof Date) {
    const year = value.getUTCFullYear()
    return {
      $date:
        year >= 1970 && year <= 9999
          ? value.toISOString()
          : { $numberLong: String(value.getTime()) }
    }
  }
  const fields: Record<string, unknown> = "_id" in value ? { _id: value._id } : {}
  const shouldSort = isInDocument || "_id" in value
  for (const name of shouldSort ? sortedNames(value) : Object.keys(value))
    fields[name] = toJson((value as Fields)[name], shouldSort)
  return fields
}

/**
 * Marks the text as a document from another database, which nobody can correct by hand. What Distri cannot
 * store as it is then becomes a plain value instead of an error (CM11).
 */
export interface Foreign {
  /** Called for each number that stays text, because a double would lose some of its digits. */
  readonly onNumberAsText: (path: string) => void
}

/** Parses any value. The error message says where and why the text is invalid. */
export const parseValue = (text: string, foreign?: Foreign): Effect.Effect<Value, string> => {
  // `jsonOf` explains a syntax error, and also rejects an integer that would be rounded.
  const checkSyntax = foreign
    ? Effect.try((): unknown => JSON.parse(text)).pipe(Effect.catch(() => jsonOf(text)))
    : jsonOf(text)
  return Effect.andThen(
    checkSyntax,
    Effect.try({ try: () => read(text, foreign), catch: (error) => (error as Error).message })
  )
}

/** Like `parseValue`, for a document or a filter. */
export const parse = (text: string, foreign?: Foreign): Effect.Effect<Fields, string> =>
  Effect.filterOrFail(
    parseValue(text, foreign),
    isObject,
    () => `expected a JSON object, found ${text.trim().slice(0, 40)}`
  )

/** A string, a bracket, or a number or keyword. In valid JSON, the commas and colons can be skipped. */
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{}]|[^\s,:\]}]+/g

const unquote = (token: string): string =>
  token.includes("\\") ? JSON.parse(token) : token.slice(1, -1)

/**
 * Builds the value of valid JSON. The result of `JSON.parse` would not do: it hides repeated names and the
 * digits of numbers, and V8 can misread a name that contains an escape (nodejs/node#63785).
 */
const read = (text: string, foreign: Foreign | undefined): Value => {
  const all = text.match(tokens)!
  let at = 0
  const path: Array<string | number> = []
  const fail = (issue: string): never => {
    throw new Error(path.length > 0 ? `${path.join(".")}: ${issue}` : issue)
  }
  const keepAsText = (digits: string) => {
    foreign?.onNumberAsText(path.join("."))
    return foreign && digits
  }
  const readMember = (key: string | number) => {
    if (path.push(key) > nestingMax) throw new Error(`more than ${nestingMax} levels`)
    const member = readValue()
    path.pop()
    return member
  }
  const readObject = () => {
    const members = new Map<string, Value>()
    while (all[at] !== "}") {
      const name = unquote(all[at++]!)
      if (members.has(name)) fail(`the field "${name}" occurs twice; keep one of them`)
      members.set(name, readMember(name))
    }
    at += 1
    const fields = Object.fromEntries(members)
    if (!Object.keys(fields).some((name) => name.startsWith("$"))) return fields
    const value = unwrap(foreign ? withoutDollars(fields) : fields, keepAsText)
    if (value !== undefined) return value
    return fail(
      `${stringify(fields).slice(0, 80)} is invalid or cannot be stored exactly; correct it, or write it as a string`
    )
  }
  const readValue = (): Value => {
    const token = all[at++]!
    if (token === "{") return readObject()
    if (token.startsWith('"')) return unquote(token)
    if (token !== "[") {
      const mayLoseDigits = foreign && /^-?\d(?:.{15}|.*e)/i.test(token)
      return mayLoseDigits ? (parseExactNumber(token) ?? keepAsText(token)!) : JSON.parse(token)
    }
    const items: Array<Value> = []
    while (all[at] !== "]") items.push(readMember(items.length))
    at += 1
    return items
  }
  return readValue()
}

/** Renames the fields of a DBRef, and of a regular expression in version 1: no stored name begins with `$`. */
const withoutDollars = (fields: Fields): Fields => {
  const { $db, $id, $ref, ...others } = fields
  const { $options: options = "", $regex: pattern, ...besidePattern } = fields
  if (typeof pattern === "string" && Object.keys(besidePattern).length === 0)
    return { pattern, options }
  if ($ref === undefined || $id === undefined) return fields
  // The id is converted like the `_id` that it refers to.
  const id = typeof $id === "number" ? String($id) : $id
  const reference = { ref: $ref, id, ...($db !== undefined && { db: $db }) }
  return Object.keys(reference).some((name) => name in others)
    ? fields
    : { ...reference, ...others }
}

/** Converts a type wrapper, such as `{"$oid": ...}`. Returns undefined if its operand cannot be stored. */
const unwrap = (
  fields: Fields,
  keepAsText: (digits: string) => string | undefined
): Value | undefined => {
  const [name = "", ...otherNames] = Object.keys(fields)
  // Version 1 has the subtype of `$binary` in a second field.
  if (otherNames.length === 1 && "$binary" in fields && "$type" in fields)
    return decodeBinary({ base64: fields["$binary"]!, subType: fields["$type"]! })
  if (otherNames.length > 0) return fields
  const operand = fields[name]!
  if (!/^\$number(Int|Long|Decimal|Double)$/.test(name))
    return converters.has(name) ? converters.get(name)!(operand) : fields
  const digits = isObject(operand) || Array.isArray(operand) ? "" : String(operand)
  const number = parseFiniteNumber(digits)
  if (number === undefined || name === "$numberDouble") return number
  return parseExactNumber(digits) ?? keepAsText(digits)
}

const asString = (text: Value) => (typeof text === "string" ? text : undefined)

const toDate = (operand: Value) => {
  const parsed = typeof operand === "number" ? new Date(operand) : parseDate(String(operand))
  return Number.isFinite(parsed?.getTime()) ? parsed : undefined
}

/**
 * A UUID becomes its hyphenated string, so that it can be an id. An old one (subtype 3) keeps the order of its
 * bytes, since the file does not say which driver wrote it.
 */
const decodeBinary = (operand: Value) => {
  const { base64, subType } = isObject(operand) ? operand : { base64: operand, subType: "00" }
  const bytes = typeof base64 === "string" ? Base64.decode(base64) : undefined
  return [3, 4].includes(Number(subType)) && bytes?.length === 16
    ? Buffer.from(bytes)
        .toString("hex")
        .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
    : bytes
}

const unsupported = () => undefined

/** The converters of the other type wrappers. Each returns undefined if the operand cannot be stored. */
const converters = new Map<string, (operand: Value) => Value | undefined>(
  Object.entries({
    $oid: asString,
    $uuid: asString,
    $symbol: asString,
    $date: toDate,
    $binary: decodeBinary,
    $bytes: decodeBinary,
    $undefined: () => null,
    $timestamp: (fields: Value) => fields,
    $regularExpression: (fields: Value) => fields,
    $code: asString,
    $minKey: unsupported,
    $maxKey: unsupported
  })
)
