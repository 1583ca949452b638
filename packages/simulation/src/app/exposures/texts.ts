/** Compares and prints the values of documents. */
import type { Document } from "@distri/store/value/Value"
import { memoize } from "effect/Function"
import { type Leaf, leavesOf, type Located } from "./documents.ts"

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

export const joined = (leaves: ReadonlyArray<Leaf>) =>
  leaves.flatMap(({ value }) => (typeof value === "string" ? value.toLowerCase() : [])).join("\n")

const textOf = memoize((document: Document) => joined(leavesOf(document)))

/** The documents that have `text`, in any letter case. */
export const holding = (documents: ReadonlyArray<Located>, text: string) => {
  const part = text.toLowerCase()
  return documents.filter(({ document }) => contains(textOf(document), part))
}

const toPrintable = (_: string, value: unknown) => {
  if (value instanceof Uint8Array) return `${value.length} bytes`
  return typeof value === "bigint" ? `${value}` : value
}

/** A value as JSON, cut to fit an example. */
export const brief = (value: unknown, lengthMax = 100): string => {
  const text = JSON.stringify(value, toPrintable) ?? ""
  return text.length > lengthMax ? `${text.slice(0, lengthMax)}…` : text
}
