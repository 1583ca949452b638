/**
 * Reads and writes MongoDB's Extended JSON, which adds dates and bytes to JSON.
 *
 * Output is the relaxed form of version 2. Input may also be canonical, version 1, or the `{"$date": ms}` and
 * `{"$bytes": base64}` of Distri's services. A BSON type that Distri lacks, such as `$oid`, becomes the
 * nearest plain value and loses its type; `$minKey` and `$maxKey` have none, and are errors. An integer or a
 * `$numberDecimal` that would lose digits is an error too.
 */
import { jsonOf } from "@distri/core/rpc/codec/JsonCodec"
import * as Base64 from "@distri/store/value/Base64"
import { isObject, sortedNames } from "@distri/store/value/Compare"
import { nestingMax } from "@distri/store/value/Json"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import { parseDate } from "./dates.ts"

/** Unlike `JSON.stringify`, escapes DEL, C1 controls, line separators and bidi overrides, for terminals. */
export const stringify = (value: unknown, indent?: number): string =>
  JSON.stringify(toJson(value), undefined, indent).replaceAll(
    /[\u007f-\u009f\u2028-\u202e\u2066-\u2069]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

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

/** Parses any value. The error message says where and why the text is invalid. */
export const parseValue = (text: string): Effect.Effect<Value, string> =>
  Effect.flatMap(jsonOf(text), (json) =>
    Effect.try({
      try: () => fromJson(needsHex(text) ? JSON.parse(hexEncodeNames(text)) : json, []),
      catch: (error) => (error as Error).message
    })
  )

/** Like `parseValue`, for a document or a filter. */
export const parse = (text: string): Effect.Effect<Fields, string> =>
  Effect.filterOrFail(
    parseValue(text),
    isObject,
    () => `expected a JSON object, found ${text.trim().slice(0, 40)}`
  )

const hexPrefix = "$hex:"

/**
 * V8 can misread a field name that contains an escape (nodejs/node#63785), so such names are hex-encoded
 * before parsing. A name that contains `hexPrefix` is encoded too, so that decoding restores it. `source` is
 * the JSON text of one name, or of a whole value that may contain such a name.
 */
const needsHex = (source: string) => source.includes("\\") || source.includes(hexPrefix)

/** Encodes the field names that need it. A field name is a string literal that a colon follows. */
const hexEncodeNames = (text: string) =>
  text.replaceAll(/("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g, (all, literal: string, colon?: string) =>
    colon !== undefined && needsHex(literal)
      ? `"${hexPrefix}${Buffer.from(JSON.parse(literal), "utf16le").toString("hex")}":`
      : all
  )

const hexDecodeName = (name: string) =>
  name.startsWith(hexPrefix)
    ? Buffer.from(name.slice(hexPrefix.length), "hex").toString("utf16le")
    : name

const fromJson = (json: unknown, path: ReadonlyArray<string | number>): Value => {
  if (typeof json !== "object" || json === null) return json as Value
  if (path.length > nestingMax) throw new Error(`more than ${nestingMax} levels`)
  if (Array.isArray(json)) return json.map((item, at) => fromJson(item, [...path, at]))
  const entries = Object.entries(json).map(([encoded, member]) => {
    const name = hexDecodeName(encoded)
    return [name, fromJson(member, [...path, name])] as const
  })
  // Version 1 has the subtype of `$binary` in a second field.
  if (entries.length === 2 && "$binary" in json && "$type" in json)
    return fromJson({ $binary: { base64: json.$binary, subType: json.$type } }, path)
  // A type wrapper, such as `{"$oid": ...}`, has exactly one field.
  const convert = entries.length === 1 ? converters.get(entries[0]![0]) : undefined
  if (convert === undefined) return Object.fromEntries(entries)
  const value = convert(entries[0]![1])
  if (value !== undefined) return value
  throw new Error(
    `${path.join(".")}: ${JSON.stringify(json).slice(0, 80)} is invalid or cannot be stored exactly; correct it, or write it as a string`
  )
}

const significantDigits = (text: string) =>
  text
    .replace(/e.*/i, "")
    .replaceAll(/\D/g, "")
    // The lookbehind keeps a long run of zeros from taking quadratic time.
    .replaceAll(/^0+|(?<!0)0+$/g, "")

/** Parses a decimal number. Returns undefined if its digits do not survive a round trip through a double. */
export const parseExactNumber = (text: Value) => {
  const number = parseFiniteNumber(text)
  return significantDigits(String(number)) === significantDigits(String(text)) ? number : undefined
}

export const parseFiniteNumber = (text: Value) =>
  /\d/.test(String(text)) && Number.isFinite(Number(text)) ? Number(text) : undefined

const asString = (text: Value) => (typeof text === "string" ? text : undefined)

const toDate = (operand: Value) => {
  const parsed = typeof operand === "number" ? new Date(operand) : parseDate(String(operand))
  return Number.isFinite(parsed?.getTime()) ? parsed : undefined
}

/** A UUID (subtype 4) becomes its hyphenated string, so that it can be an id. */
const decodeBinary = (operand: Value) => {
  const { base64, subType } = isObject(operand) ? operand : { base64: operand, subType: "00" }
  const bytes = typeof base64 === "string" ? Base64.decode(base64) : undefined
  return Number(subType) === 4 && bytes?.length === 16
    ? Buffer.from(bytes)
        .toString("hex")
        .replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-")
    : bytes
}

const unsupported = () => undefined

/** The converter for each type wrapper. It returns undefined if the operand cannot be stored. */
const converters = new Map<string, (operand: Value) => Value | undefined>(
  Object.entries({
    $oid: asString,
    $uuid: asString,
    $symbol: asString,
    $date: toDate,
    $binary: decodeBinary,
    $bytes: decodeBinary,
    $numberInt: parseExactNumber,
    $numberLong: parseExactNumber,
    $numberDecimal: parseExactNumber,
    $numberDouble: parseFiniteNumber,
    $undefined: () => null,
    $timestamp: (fields: Value) => fields,
    $regularExpression: (fields: Value) => fields,
    $code: asString,
    $minKey: unsupported,
    $maxKey: unsupported
  })
)
