/**
 * A hash set for the operands of the filter operators `$in` and `$all`. The cost of a lookup depends on the
 * size of the value, not on the size of the set.
 */
import * as KeyText from "../state/KeyText.ts"
import { isDate, rank } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"

/** @category models */
export interface ValueSet {
  /** The number of distinct values. */
  readonly size: number
  /**
   * Returns the index of the member that equals `value`, if any. Members are numbered from 0 in the order of
   * their first occurrence. `undefined` (a missing field) equals null.
   */
  readonly find: (value: Value | undefined) => number | undefined
}

/** @category constructors */
export const make = (values: ReadonlyArray<Value>): ValueSet => {
  // One map for each type (`rank` numbers the types), because keys of different types can collide.
  const byType: Array<Map<unknown, number> | undefined> = []
  let size = 0
  for (const value of values) {
    const members = (byType[rank(value)] ??= new Map())
    const key = keyOf(value)
    if (!members.has(key)) members.set(key, size++)
  }
  return { size, find: (value) => byType[rank(value)]?.get(keyOf(value ?? null)) }
}

/** A `Map` key that is identical for equal values of one type. @category getters */
export const keyOf = (value: Value): unknown => {
  if (typeof value !== "object" || value === null) return value
  return isDate(value) ? value.getTime() : KeyText.of(value)
}
