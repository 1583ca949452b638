/// <reference lib="es2024.string" />
/**
 * Validates a value and serializes it as canonical JSON, which is identical on every node.
 *
 * Keys are sorted. Values that JSON or UTF-8 would alter (a lone surrogate, an infinity, `undefined` in an
 * array) are reported as an `Issue`. A date is `{"$date":ms}` and bytes are `{"$bytes":"base64"}`. These
 * forms are unambiguous, because a document's field names cannot begin with `$`.
 *
 * This code runs for every document on every node. It makes a single pass, and `measure` computes size and
 * fingerprint (a hash) without building the string.
 *
 * The output and the texts of the issues become part of the replicated state, so they must not change.
 */
import { depthMax } from "../command/Limits.ts"
import * as Work from "../Work.ts"
import * as Base64 from "./Base64.ts"
import { isDate, isPlain, sortedNames } from "./Compare.ts"
import * as Fingerprint from "./Fingerprint.ts"
import * as Issue from "./Issue.ts"
import { sortedIdentifiers } from "./layout.ts"
import * as TextBuffer from "./TextBuffer.ts"

export { isId, isName, utf8Bytes } from "./Text.ts"

/** The output buffer, shared by all calls. `measure` and `serialize` clear it first. */
const out = TextBuffer.make()
/** What the current pass has seen so far. `Measured` explains them. */
let [isNormal, hasOnlyIdentifiers] = [true, true]

/** `bytes`: the size of `text` in UTF-8. @category models */
export interface Canonical {
  readonly _tag: "Canonical"
  readonly text: string
  readonly bytes: number
}

/** The UTF-8 size and the fingerprint of a value's canonical JSON. @category models */
export interface Measured {
  readonly _tag: "Measured"
  readonly bytes: number
  readonly fingerprint: number
  readonly isAscii: boolean
  /** Whether it has no `undefined` field and no -0, so that normalizing would only copy it. */
  readonly isNormal: boolean
  /** If true, no field name looks like data (`layout.ts`). */
  readonly hasOnlyIdentifiers: boolean
}

/**
 * Serializes a document or a field's value. Omits `undefined` fields, as JSON does, and writes -0 as 0.
 *
 * @category constructors
 */
export const of = (value: unknown): Canonical | Issue.Issue => serialize(value, false)

/**
 * Serializes a filter, whose field names may contain dots and begin with `$`.
 *
 * @category constructors
 */
export const ofFilter = (value: unknown): Canonical | Issue.Issue => serialize(value, true)

/**
 * Like `of`, but returns only the size and fingerprint, and is several times faster.
 *
 * @category constructors
 */
export const measure = (value: unknown): Measured | Issue.Issue => {
  TextBuffer.clear(out)
  isNormal = hasOnlyIdentifiers = true
  const issue = write(value, 1, false)
  Work.spend(out.length)
  if (issue !== undefined) return issue
  const fingerprint = Fingerprint.ofUnits(out.units, out.length)
  return {
    _tag: "Measured",
    bytes: out.length + out.extraUtf8Bytes,
    fingerprint,
    isAscii: out.extraUtf8Bytes === 0,
    isNormal,
    hasOnlyIdentifiers
  }
}

/**
 * Returns an upper bound of `measure(value).bytes` without copying any string, or `Infinity` if the value is
 * large or may be invalid.
 *
 * @category getters
 */
export const bytesAtMost = (value: unknown, depth = 1): number => {
  // A code unit takes at most 6 bytes (`\u0000`), and the quotes take 2.
  if (typeof value === "string") return value.isWellFormed() ? 6 * value.length + 2 : Infinity
  if (value === null || typeof value === "boolean") return scalarMaxBytes
  if (Number.isFinite(isDate(value) ? value.getTime() : value)) return scalarMaxBytes
  if (typeof value !== "object" || depth > depthMax) return Infinity
  // The brackets take 2 bytes. Each element adds a comma, and each field a colon and a comma.
  let bytes = 2
  if (Array.isArray(value))
    for (let at = 0; at < value.length && bytes <= giveUpBytes; at += 1)
      bytes += bytesAtMost(value[at], depth + 1) + 1
  else if (isPlain(value))
    for (const name in value) {
      if (bytes > giveUpBytes || nameIssue(name, false) !== undefined) return Infinity
      bytes += bytesAtMost(name) + bytesAtMost(value[name], depth + 1) + 2
    }
  else return Infinity
  return bytes <= giveUpBytes ? bytes : Infinity
}

/** Enough for any number or date. */
const scalarMaxBytes = 32
/** `bytesAtMost` gives up on a larger value, so that little work is wasted before `measure`. */
const giveUpBytes = 64 * 1024

/** The UTF-8 size of a value's canonical JSON, or 0 if the value is invalid. @category getters */
export const jsonBytes = (value: unknown): number => {
  const measured = measure(value)
  return measured._tag === "Measured" ? measured.bytes : 0
}

const serialize = (value: unknown, isFilter: boolean): Canonical | Issue.Issue => {
  TextBuffer.clear(out)
  const issue = write(value, 1, isFilter)
  Work.spend(out.length)
  if (issue !== undefined) return issue
  return { _tag: "Canonical", text: TextBuffer.textOf(out), bytes: out.length + out.extraUtf8Bytes }
}

/** Appends `value` to `out`. The path of a returned issue is relative to `value`. */
const write = (value: unknown, depth: number, isFilter: boolean): Issue.Issue | undefined => {
  // V8 compiles a `switch` on `typeof` to slower code.
  if (typeof value === "string")
    return TextBuffer.putQuoted(out, value)
      ? undefined
      : Issue.make("a text with half of a character")
  if (typeof value === "number") {
    if (!Number.isFinite(value)) return Issue.make("a number that is not finite")
    if (Object.is(value, -0)) isNormal = false
    return void TextBuffer.putNumber(out, value)
  }
  if (value === null || typeof value === "boolean")
    return void TextBuffer.putAscii(out, String(value))
  return typeof value === "object"
    ? writeObject(value, depth, isFilter)
    : Issue.make(`${typeof value}, which is not a value of a document`)
}

const writeObject = (value: object, depth: number, isFilter: boolean): Issue.Issue | undefined => {
  const plain = isPlain(value)
  if (plain || Array.isArray(value)) {
    if (depth > depthMax) return Issue.make(`more than ${depthMax} levels`)
    return plain ? writeFields(value, depth, isFilter) : writeArray(value as [], depth, isFilter)
  }
  if (isDate(value)) {
    const ms = value.getTime()
    if (Number.isNaN(ms)) return Issue.make("a date that is not a time")
    TextBuffer.putAscii(out, `{"$date":`)
    TextBuffer.putNumber(out, ms)
    TextBuffer.putUnit(out, closeBrace)
    return
  }
  if (value instanceof Uint8Array) {
    TextBuffer.putAscii(out, `{"$bytes":"${Base64.encode(value)}"}`)
    return
  }
  return Issue.make("an object of a class")
}

const writeFields = (value: object, depth: number, isFilter: boolean): Issue.Issue | undefined => {
  const fields = value as Record<string, unknown>
  const identifiers = sortedIdentifiers(value)
  const names = identifiers ?? sortedNames(value)
  if (identifiers === undefined) hasOnlyIdentifiers = false
  TextBuffer.putUnit(out, openBrace)
  let isFirst = true
  for (let at = 0; at < names.length; at += 1) {
    const name = names[at]!
    const member = fields[name]
    if (member === undefined) {
      isNormal = false
      continue
    }
    if (!isFirst) TextBuffer.putUnit(out, comma)
    isFirst = false
    if (identifiers) TextBuffer.putName(out, name)
    const issue =
      (identifiers ? undefined : writeName(name, isFilter)) ?? write(member, depth + 1, isFilter)
    if (issue !== undefined) return Issue.inField(issue, name)
  }
  TextBuffer.putUnit(out, closeBrace)
  return
}

const writeName = (name: string, isFilter: boolean): Issue.Issue | undefined => {
  const issue = nameIssue(name, isFilter)
  if (issue !== undefined) return issue
  if (!TextBuffer.putQuoted(out, name)) return Issue.make("a field name with half of a character")
  TextBuffer.putUnit(out, colon)
  return
}

const writeArray = (
  items: ReadonlyArray<unknown>,
  depth: number,
  isFilter: boolean
): Issue.Issue | undefined => {
  TextBuffer.putUnit(out, openBracket)
  for (let at = 0; at < items.length; at += 1) {
    if (at > 0) TextBuffer.putUnit(out, comma)
    const issue = write(items[at], depth + 1, isFilter)
    if (issue !== undefined) return Issue.inItem(issue, at)
  }
  TextBuffer.putUnit(out, closeBracket)
  return
}

const dollar = 0x24
const comma = 0x2c
const colon = 0x3a
const openBracket = 0x5b
const closeBracket = 0x5d
const openBrace = 0x7b
const closeBrace = 0x7d

const nameIssue = (name: string, isFilter: boolean): Issue.Issue | undefined => {
  if (name === "") return Issue.make("a field name that is empty")
  if (name === "__proto__") return Issue.make("a field named __proto__")
  if (isFilter)
    // An object with such a field would serialize like a date or bytes, so two filters could share a text.
    return name === "$date" || name === "$bytes" ? Issue.make("an unknown operator") : undefined
  if (name.charCodeAt(0) === dollar) return Issue.make("a field name that begins with $")
  return name.includes(".") ? Issue.make("a field name with a dot") : undefined
}
