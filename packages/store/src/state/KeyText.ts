/**
 * Encodes values as strings that sort like the values (see `value/Compare.ts`). Concatenated encodings sort
 * by the first value, then by the second, and so on. An index key is therefore one string, and comparing keys
 * reads contiguous memory. That matters because index lookups are dominated by memory latency.
 *
 * Each encoding starts with a type tag, and none is a prefix of another. A string ends with U+0000; inside
 * it, U+0000 is escaped as U+0001 U+0002, and U+0001 as U+0001 U+0003. A number is eight characters below
 * U+0100, so that typical keys take one byte per character.
 *
 * Snapshots do not contain the encodings. But the length of an encoding decides whether a write exceeds the
 * limits of an index, so all nodes must encode alike.
 */
import { date, isDate, sortedNames } from "../value/Compare.ts"
import type { Fields, Value } from "../value/Value.ts"

/** @category encoding */
export const of = (value: Value): string => {
  if (typeof value === "string") return stringTag + escapeAndTerminate(value)
  if (typeof value === "number") return encodeFloat(numberTag, value)
  if (typeof value !== "object") return value ? trueTag : falseTag
  return value === null ? nullTag : ofNonPrimitive(value)
}

/** Compares strings by UTF-16 code unit. */
export const byText = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1)

/**
 * The bytes that a string takes in memory: one per character, or two if any character is above U+00FF.
 *
 * @category getters
 */
export const size = (text: string): number => (isWide(text) ? 2 * text.length : text.length)

/** @category predicates */
export const isWide = (text: string): boolean => {
  for (let at = 0; at < text.length; at += 1) if (text.charCodeAt(at) > 255) return true
  return false
}

/** Whether the first encoded value is an array. @category predicates */
export const isArray = (text: string): boolean => text.startsWith(arrayTag)

/** @category decoding */
export interface DecodedKey {
  readonly values: ReadonlyArray<Value>
  /** The text after the values. In an index key, it is the document's id. */
  readonly rest: string
}

/** Decodes the first `count` values of a key. @category decoding */
export const read = (text: string, count: number): DecodedKey => {
  const reader = { text, at: 0 }
  const values: Array<Value> = []
  while (values.length < count) values.push(readValue(reader))
  return { values, rest: text.slice(reader.at) }
}

/** Decodes the value that starts at offset `at`. @category decoding */
export const valueAt = (text: string, at: number): Value => readValue({ text, at })

/**
 * Like `valueAt`, but returns arrays and objects empty, because a range check needs only their type.
 *
 * @category decoding
 */
export const shallowValueAt = (text: string, at: number): Value =>
  text[at] === arrayTag ? [] : text[at] === objectTag ? {} : valueAt(text, at)

/** The lowest type tag, and the whole encoding of null. */
export const nullTag = "\u0001"

/** Begins the encoding of every array. */
export const arrayTag = "\u0005"

// The other type tags, in sort order.
const numberTag = "\u0002"
const stringTag = "\u0003"
const objectTag = "\u0004"
const bytesTag = "\u0006"
const falseTag = "\u0007"
const trueTag = "\u0008"
const dateTag = "\u0009"
/** Sorts before every other character. */
const terminator = "\u0000"

const ofNonPrimitive = (value: Exclude<Value, null | boolean | number | string>): string => {
  if (isDate(value)) return encodeFloat(dateTag, value.getTime())
  if (value instanceof Uint8Array) return bytesTag + escapeAndTerminate(toLatin1(value))
  let text = ""
  if (Array.isArray(value)) {
    for (const item of value as ReadonlyArray<Value>) text += of(item)
    return arrayTag + text + terminator
  }
  // An object is encoded as alternating names and values.
  for (const name of sortedNames(value))
    text += stringTag + escapeAndTerminate(name) + of((value as Fields)[name]!)
  return objectTag + text + terminator
}

const escapeAndTerminate = (text: string): string => {
  if (!text.includes("\u0000") && !text.includes("\u0001")) return text + terminator
  return text.replaceAll("\u0001", "\u0001\u0003").replaceAll("\u0000", "\u0001\u0002") + terminator
}

const toLatin1 = (value: Uint8Array): string => {
  let text = ""
  for (let at = 0; at < value.length; at += argumentsMax)
    text += String.fromCharCode(...value.subarray(at, at + argumentsMax))
  return text
}

/** The maximum number of arguments passed to `String.fromCharCode`. */
const argumentsMax = 4096

const scratch = new DataView(new ArrayBuffer(8))

/** Encodes a float so that it sorts bytewise: flips the sign bit, or all bits if the number is negative. */
const encodeFloat = (tag: string, value: number): string => {
  // -0 is encoded as 0, because the two are equal.
  scratch.setFloat64(0, value === 0 ? 0 : value)
  const [high, low] = flipBits(scratch.getInt32(0), scratch.getInt32(4), scratch.getInt32(0) < 0)
  return String.fromCharCode(
    tag.charCodeAt(0),
    high >>> 24,
    (high >>> 16) & 255,
    (high >>> 8) & 255,
    high & 255,
    low >>> 24,
    (low >>> 16) & 255,
    (low >>> 8) & 255,
    low & 255
  )
}

const flipBits = (high: number, low: number, isNegative: boolean): readonly [number, number] =>
  isNegative ? [~high, ~low] : [high ^ 0x80000000, low]

interface Reader {
  readonly text: string
  at: number
}

const readValue = (reader: Reader): Value => {
  const tag = reader.text[reader.at]
  reader.at += 1
  switch (tag) {
    case numberTag:
      return readFloat(reader)
    case stringTag:
      return readString(reader)
    case objectTag: {
      const fields: Record<string, Value> = {}
      while (!consumeTerminator(reader)) fields[readValue(reader) as string] = readValue(reader)
      return fields
    }
    case arrayTag: {
      const items: Array<Value> = []
      while (!consumeTerminator(reader)) items.push(readValue(reader))
      return items
    }
    case bytesTag:
      return Uint8Array.from(readString(reader), (unit) => unit.charCodeAt(0))
    case dateTag:
      return date(readFloat(reader))
    default:
      return tag === nullTag ? null : tag === trueTag
  }
}

/** Returns false, and consumes nothing, if another character comes next. */
const consumeTerminator = (reader: Reader): boolean => {
  if (reader.text[reader.at] !== terminator) return false
  reader.at += 1
  return true
}

const readString = (reader: Reader): string => {
  const from = reader.at
  const to = reader.text.indexOf(terminator, from)
  reader.at = to + 1
  const text = reader.text.slice(from, to)
  if (!text.includes("\u0001")) return text
  return text.replaceAll("\u0001\u0002", "\u0000").replaceAll("\u0001\u0003", "\u0001")
}

const readFloat = (reader: Reader): number => {
  for (let byte = 0; byte < 8; byte += 1)
    scratch.setUint8(byte, reader.text.charCodeAt(reader.at + byte))
  reader.at += 8
  // Reverses `encodeFloat`. If the encoding's top bit is clear, the number was negative.
  const [high, low] = flipBits(scratch.getInt32(0), scratch.getInt32(4), scratch.getInt32(0) >= 0)
  scratch.setInt32(0, high)
  scratch.setInt32(4, low)
  return scratch.getFloat64(0)
}
