/** A range of keys with explicit bounds. Unlike a `RangeComparator`, it can be sent to an engine. */
import type { RangeComparator } from "../tree/Scan.ts"

/** The keys from `from` on, and below `to`. Without `to`, there is no upper bound. @category models */
export interface KeyRange {
  readonly from: string
  readonly to: string | undefined
}

/** @category constructors */
export const all: KeyRange = { from: "", to: undefined }

/** @category constructors */
export const none: KeyRange = { from: "", to: "" }

/** @category constructors */
export const only = (key: string): KeyRange => ({ from: key, to: `${key}\u0000` })

/** @category constructors */
export const startingWith = (prefix: string): KeyRange => {
  let end = prefix.length
  while (end > 0 && prefix.charCodeAt(end - 1) === 0xffff) end -= 1
  if (end === 0) return { from: prefix, to: undefined }
  const last = String.fromCharCode(prefix.charCodeAt(end - 1) + 1)
  return { from: prefix, to: prefix.slice(0, end - 1) + last }
}

/** The keys that a scan reaches after those of `range`. @category combinators */
export const after = ({ from, to }: KeyRange, reverse = false): KeyRange => {
  if (reverse) return { from: "", to: from }
  return to === undefined ? none : { from: to, to: undefined }
}

/** The keys of `range`, and those that a scan reaches after them. @category combinators */
export const onwards = ({ from, to }: KeyRange, reverse = false): KeyRange =>
  reverse ? { from: "", to } : { from, to: undefined }

/** @category combinators */
export const intersect = (a: KeyRange, b: KeyRange): KeyRange => ({
  from: a.from > b.from ? a.from : b.from,
  to: a.to === undefined || (b.to !== undefined && b.to < a.to) ? b.to : a.to
})

/** @category predicates */
export const isEmpty = ({ from, to }: KeyRange): boolean => to !== undefined && to <= from

/** @category predicates */
export const has = ({ from, to }: KeyRange, key: string): boolean =>
  key >= from && (to === undefined || key < to)

/** @category getters */
export const within =
  ({ from, to }: KeyRange): RangeComparator<string> =>
  (key) =>
    key < from ? -1 : to === undefined || key < to ? 0 : 1
