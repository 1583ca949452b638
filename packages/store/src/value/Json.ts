/**
 * Converts values to and from plain JSON. A date is `{"$date": ms}`, and bytes are `{"$bytes": base64}`.
 *
 * `fromJson` accepts untrusted input. It decodes both documents and filters, so it leaves their specific
 * rules (such as no `$` in a document's field names) to `Canonical` and the filter parser.
 *
 * The error texts can end up in stored results, so they must not change. In them, "half of a character" means
 * a lone surrogate.
 */
import * as Base64 from "./Base64.ts"
import { date, isDate, isPlain } from "./Compare.ts"
import * as Issue from "./Issue.ts"
import type { Fields, Value } from "./Value.ts"

/** A successfully decoded value. @category models */
export interface Decoded {
  readonly _tag: "Value"
  readonly value: Value
}

/**
 * The maximum nesting of input: 100 levels for a document, plus the command or snapshot record around it.
 *
 * @category configuration
 */
export const nestingMax = 128

/** @category encoding */
export const toJson = (value: Value): unknown => {
  if (typeof value !== "object" || value === null) return value
  if (Array.isArray(value)) return value.map(toJson)
  if (isDate(value)) return { $date: value.getTime() }
  if (value instanceof Uint8Array) return { $bytes: Base64.encode(value) }
  const out: Record<string, unknown> = {}
  for (const [name, member] of Object.entries(value)) out[name] = toJson(member)
  return out
}

/** Reverses `toJson`. Returns an `Issue` for invalid input. @category decoding */
export const fromJson = (json: unknown): Decoded | Issue.Issue =>
  decode(json, {
    checkTexts: true,
    bytes: (text) => (typeof text === "string" ? Base64.decode(text) : undefined),
    bytesExpected: 'bytes are {"$bytes": base64}, with padding, and no other field',
    inPlace: false,
    pairs: false
  })

/**
 * The decoding options in which plain JSON and the binary encoding of `Packed.ts` differ.
 *
 * @category models
 */
export interface DecodeOptions {
  /** Whether to check strings and field names for lone surrogates. False if they are known to have none. */
  readonly checkTexts: boolean
  /** Decodes the operand of `$bytes`. Returns undefined if it is invalid. */
  readonly bytes: (operand: unknown) => Uint8Array | undefined
  /** The error message for an invalid `$bytes`. */
  readonly bytesExpected: string
  /** Whether decoding may mutate the input instead of copying the parts that change. */
  readonly inPlace: boolean
  /**
   * Whether an object can also be `{"$fields": [[name, value], ...]}`. `Packed.ts` uses this form for field
   * names that need escaping.
   */
  readonly pairs: boolean
}

/** Decodes parsed JSON. The result shares the unchanged parts with `json`. @category decoding */
export const decode = (json: unknown, options: DecodeOptions): Decoded | Issue.Issue => {
  const reader: Reader = { options, issue: undefined }
  const value = read(reader, json, 1)
  return reader.issue ?? { _tag: "Value", value }
}

interface Reader {
  readonly options: DecodeOptions
  /** The first error. Once it is set, the return value of `read` is ignored. */
  issue: Issue.Issue | undefined
}

const refuse = (reader: Reader, message: string): null => {
  reader.issue = Issue.make(message)
  return null
}

const read = (reader: Reader, json: unknown, depth: number): Value => {
  switch (typeof json) {
    case "boolean":
      return json
    case "string":
      return reader.options.checkTexts && !json.isWellFormed()
        ? refuse(reader, "a text with half of a character")
        : json
    case "number":
      if (!Number.isFinite(json)) return refuse(reader, "a number that is not finite")
      // Normalizes -0.
      return json === 0 ? 0 : json
    case "object":
      if (json === null) return null
      if (depth > nestingMax) return refuse(reader, `more than ${nestingMax} levels`)
      if (Array.isArray(json)) return readArray(reader, json, depth)
      return isPlain(json) ? readFields(reader, json, depth) : refuse(reader, notJson)
    default:
      return refuse(reader, notJson)
  }
}

const notJson = "a value that is not JSON"

const readArray = (reader: Reader, items: Array<Value>, depth: number): Value => {
  let changed: Array<Value> | undefined
  for (let at = 0; at < items.length; at += 1) {
    const item = items[at]!
    const value = read(reader, item, depth + 1)
    if (reader.issue !== undefined) {
      reader.issue = Issue.inItem(reader.issue, at)
      return null
    }
    if (Object.is(value, item)) continue
    changed ??= reader.options.inPlace ? items : [...items]
    changed[at] = value
  }
  return changed ?? items
}

const readFields = (reader: Reader, fields: Record<string, Value>, depth: number): Value => {
  let changed: Record<string, Value> | undefined
  // V8 optimizes `for...in` with `hasOwnProperty`: it allocates no array of names, and looks none of them up.
  for (const name in fields) {
    if (!Object.prototype.hasOwnProperty.call(fields, name)) continue
    if (isTag(reader, name)) return readTagged(reader, fields, depth)
    const member = fields[name]!
    const value = readMember(reader, name, member, depth)
    if (reader.issue !== undefined) return null
    if (Object.is(value, member)) continue
    changed ??= reader.options.inPlace ? fields : { ...fields }
    changed[name] = value
  }
  return changed ?? fields
}

const readMember = (reader: Reader, name: string, member: unknown, depth: number): Value => {
  let value: Value = null
  if (name === "__proto__") refuse(reader, "a field named __proto__")
  else if (reader.options.checkTexts && !name.isWellFormed())
    refuse(reader, "a field name with half of a character")
  else value = read(reader, member, depth + 1)
  if (reader.issue !== undefined) reader.issue = Issue.inField(reader.issue, name)
  return value
}

const isTag = ({ options }: Reader, name: string) =>
  name === "$date" || name === "$bytes" || (options.pairs && name === "$fields")

/** Decodes a `$date`, `$bytes` or `$fields` wrapper, which must have no other field. */
const readTagged = (reader: Reader, fields: Fields, depth: number): Value => {
  const isOnlyField = Object.keys(fields).length === 1
  if (Object.hasOwn(fields, "$date")) {
    const ms = fields["$date"]
    if (isOnlyField && isTimestamp(ms)) return date(ms)
    return refuse(reader, 'a date is {"$date": ms}, in whole milliseconds, and no other field')
  }
  if (Object.hasOwn(fields, "$bytes")) {
    const bytes = isOnlyField ? reader.options.bytes(fields["$bytes"]) : undefined
    return bytes ?? refuse(reader, reader.options.bytesExpected)
  }
  const pairs = fields["$fields"]
  return isOnlyField && Array.isArray(pairs)
    ? readPairs(reader, pairs, depth)
    : refuse(reader, pairsExpected)
}

const readPairs = (reader: Reader, pairs: ReadonlyArray<Value>, depth: number): Value => {
  const out: Record<string, Value> = {}
  for (const pair of pairs) {
    if (!Array.isArray(pair) || pair.length !== 2) return refuse(reader, pairsExpected)
    const [name, member] = pair as [unknown, unknown]
    if (typeof name !== "string" || isTag(reader, name)) return refuse(reader, pairsExpected)
    out[name] = readMember(reader, name, member, depth)
    if (reader.issue !== undefined) return null
  }
  return out
}

const pairsExpected = "fields in pairs are a list of names with values, and no other field"

/** The furthest from 1970 that a date can be. */
const dateMaxMs = 8.64e15

const isTimestamp = (ms: unknown): ms is number =>
  typeof ms === "number" && Number.isInteger(ms) && Math.abs(ms) <= dateMaxMs
