/** The values of `$in` or `$all`. Finding a value among them walks it once, however many they are. */
import * as KeyText from "../state/KeyText.ts"
import { isDate, rank } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"

/** @category models */
export interface ValueSet {
  /** How many different values there are. */
  readonly size: number
  /** The number of the member that equals `value`, from 0. What is missing equals null. */
  readonly find: (value: Value | undefined) => number | undefined
}

/** @category constructors */
export const make = (values: ReadonlyArray<Value>): ValueSet => {
  const byRank: Array<Map<unknown, number> | undefined> = []
  let size = 0
  for (const value of values) {
    const members = (byRank[rank(value)] ??= new Map())
    const key = keyOf(value)
    if (!members.has(key)) members.set(key, size++)
  }
  return { size, find: (value) => byRank[rank(value)]?.get(keyOf(value ?? null)) }
}

/** The same for equal values of one type. */
const keyOf = (value: Value): unknown => {
  if (typeof value !== "object" || value === null) return value
  return isDate(value) ? value.getTime() : KeyText.of(value)
}
