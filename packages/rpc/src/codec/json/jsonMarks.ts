/**
 * Writes and reads JSON with marks, which say what JSON alone cannot: that a `null` is `undefined`, that a text is a
 * date, or that a zero is negative. `exactJson.ts` sets and follows them.
 *
 * The marks are white space after the JSON, so release 0.1.0 and every other parser read the JSON as if it had none.
 * Each is two binary numbers, with a space for 0, a tab for 1 and a carriage return as the end: how many values lie
 * between the last marked one and this one, in the order of the text, and the mark. This is a stored format.
 */
import * as Predicate from "effect/Predicate"

/**
 * A JSON value with one mark for each union around it, the outermost first. It is a function, because no data can
 * imitate one, and no schema mistakes one for a struct. `JSON.stringify` writes it without its marks.
 */
export interface Marked {
  readonly marks: ReadonlyArray<number>
  readonly toJSON: () => unknown
}

export const isMarked = (value: unknown): value is Marked =>
  typeof value === "function" && "marks" in value

/** Gives `value` these marks in place of its own. */
export const withMarks = (value: unknown, marks: ReadonlyArray<number>): unknown => {
  const json = isMarked(value) ? value.toJSON() : value
  return marks.length === 0 ? json : Object.assign(() => {}, { marks, toJSON: () => json })
}

export const marksOf = (value: unknown): ReadonlyArray<number> =>
  isMarked(value) ? value.marks : []

/** The marks of unions are greater. */
const negativeZero = 0

type Container = Record<string, unknown>

/** Whether `test` holds for a key in `json`, or for a value that is no container. */
export const some = (json: unknown, test: (leaf: unknown) => boolean): boolean => {
  if (typeof json !== "object" || json === null) return test(json)
  if (Array.isArray(json)) return json.some((item) => some(item, test))
  for (const key in json) if (test(key) || some((json as Container)[key], test)) return true
  return false
}

export const hasMarks = (json: unknown): boolean => some(json, isMarked)

export const withoutMarks = (json: unknown): unknown =>
  hasMarks(json) ? JSON.parse(JSON.stringify(json)) : json

export const toWhiteSpace = (number: number): string =>
  `${number.toString(2).replaceAll("0", " ").replaceAll("1", "\t")}\r`

const fromWhiteSpace = (digits: string) =>
  Number.parseInt(digits.replaceAll(" ", "0").replaceAll("\t", "1"), 2)

const needsMark = (leaf: unknown) => isMarked(leaf) || Object.is(leaf, -0)

export const stringify = (json: unknown): string => {
  let text = JSON.stringify(json)
  if (!some(json, needsMark)) return text
  let gap = 0
  // Follows what a reader will see, which lacks the fields that are `undefined`.
  const visit = (read: unknown, given: unknown) => {
    const value = withMarks(given, [])
    for (const mark of Object.is(value, -0) ? [negativeZero, ...marksOf(given)] : marksOf(given)) {
      text += toWhiteSpace(gap) + toWhiteSpace(mark)
      gap = 0
    }
    gap += 1
    if (Predicate.isObjectKeyword(read))
      for (const [key, child] of Object.entries(read)) visit(child, (value as Container)[key])
  }
  visit(JSON.parse(text), json)
  return text
}

/**
 * A lower bound of the length of the JSON text, which ignores escapes and digits. Strings are shared, but their text
 * is a copy, so a value that fits in memory may have a text that does not (FN72).
 */
export const lengthAtLeast = (json: unknown): number => {
  if (typeof json === "string") return json.length + 2
  if (!Predicate.isObjectKeyword(json)) return 1
  if ("toJSON" in json && typeof json.toJSON === "function") return lengthAtLeast(json.toJSON())
  let length = 1
  if (Array.isArray(json)) for (const item of json) length += lengthAtLeast(item) + 1
  else
    for (const key of Object.keys(json)) {
      const member = (json as Container)[key]
      if (member !== undefined) length += key.length + 4 + lengthAtLeast(member)
    }
  return length
}

export const mayBeIn = (text: string): boolean => text.endsWith("\r")

/** Throws if `text` is not JSON. White space that names no value is ignored. */
export const parse = (text: string): unknown => {
  const json: unknown = JSON.parse(text)
  if (!mayBeIn(text)) return json
  const numbers = text.slice(text.trimEnd().length).split("\r").map(fromWhiteSpace)
  let at = 0
  let gap = 0
  const visit = (value: unknown): unknown => {
    const marks: Array<number> = []
    for (; numbers[at] === gap; at += 2, gap = 0)
      if (numbers[at + 1] !== negativeZero) marks.push(numbers[at + 1]!)
      else if (value === 0) value = -0
    gap += 1
    if (Predicate.isObjectKeyword(value))
      for (const [key, child] of Object.entries(value)) (value as Container)[key] = visit(child)
    return withMarks(value, marks)
  }
  return visit(json)
}
