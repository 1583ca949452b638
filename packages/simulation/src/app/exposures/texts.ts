/** Compares and prints the values of documents. */
import type { Leaf } from "./documents.ts"

export const isDistinctive = ({ isDate, value }: Leaf): boolean =>
  !isDate &&
  typeof value === "string" &&
  value.length >= 5 &&
  /[a-z]/i.test(value) &&
  /[\d@]/.test(value) &&
  !/^\d{4}-\d\d-\d\d/.test(value)

/** `name1` is not in `name12`. */
export const contains = (text: string, part: string) => {
  for (let at = text.indexOf(part); at >= 0; at = text.indexOf(part, at + 1))
    if (!/\d/.test(text[at + part.length] ?? "")) return true
  return false
}

export const leafWith = (leaves: ReadonlyArray<Leaf>, text: string): Leaf | undefined =>
  leaves.find(
    ({ value }) => typeof value === "string" && contains(value.toLowerCase(), text.toLowerCase())
  )

const toPrintable = (_: string, value: unknown) => {
  if (value instanceof Uint8Array) return `${value.length} bytes`
  return typeof value === "bigint" ? `${value}` : value
}

/** A value as JSON, cut to fit an example. */
export const brief = (value: unknown, lengthMax = 100): string => {
  const text = JSON.stringify(value, toPrintable) ?? ""
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text
}
