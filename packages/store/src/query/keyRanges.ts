/** Gives the ranges of an access path explicit bounds, which a collection with a base needs (`state/Base.ts`). */
import * as KeyRange from "../state/KeyRange.ts"
import * as KeyText from "../state/KeyText.ts"
import { compare } from "../value/Compare.ts"
import type { AccessPath } from "./AccessPath.ts"
import type { Interval } from "./Clauses.ts"
import type { Position } from "./Query.ts"
import type { Sort } from "./Sort.ts"

/** The keys that begin with `prefix`, and whose next value is inside the bounds. @category getters */
export const rangeOf = ({ bounds, index }: AccessPath, prefix: string): KeyRange.KeyRange =>
  bounds
    .map((bound) => (index === undefined ? ofIds(bound) : ofValues(prefix, bound)))
    .reduce(KeyRange.intersect, KeyRange.startingWith(prefix))

const ofIds = ({ test }: Interval): KeyRange.KeyRange => {
  if (test._tag === "Prefix") return KeyRange.startingWith(test.prefix)
  return typeof test.value === "string" ? sideOf(test.op, KeyRange.only(test.value)) : KeyRange.none
}

const ofValues = (prefix: string, { test }: Interval): KeyRange.KeyRange => {
  // An encoded string ends with a terminator, which a longer string does not have there.
  if (test._tag === "Prefix")
    return KeyRange.startingWith(prefix + KeyText.of(test.prefix).slice(0, -1))
  const { op, value } = test
  // The first character of an encoding is its type. Only booleans have two.
  const [least, greatest] = typeof value === "boolean" ? [false, true] : [value, value]
  const ofType = {
    from: prefix + KeyText.of(least)[0],
    to: KeyRange.startingWith(prefix + KeyText.of(greatest)[0]).to
  }
  return KeyRange.intersect(ofType, sideOf(op, KeyRange.startingWith(prefix + KeyText.of(value))))
}

/** `equal`: the keys of the operand. */
const sideOf = (op: "$gt" | "$gte" | "$lt" | "$lte", equal: KeyRange.KeyRange) =>
  (op.endsWith("e") ? KeyRange.onwards : KeyRange.after)(equal, op.startsWith("$l"))

/** Of the keys that begin with `prefix`, those after a cursor's position. `access` must be ordered. @category getters */
export const afterPosition = (
  { index, points, reverse }: AccessPath,
  prefix: string,
  sort: Sort,
  { id, values }: Position
): KeyRange.KeyRange => {
  if (index === undefined) return KeyRange.after(KeyRange.only(id), reverse)
  const fixed = KeyText.read(prefix, points.length).values
  /** What the keys begin with that equal the position so far. */
  let equal = prefix
  for (const [at, { path, sign }] of sort.keys.entries()) {
    const column = index.columns.indexOf(path.text)
    const value = values[at] ?? null
    const order = column < points.length ? compare(fixed[column], value) * sign : 0
    if (order !== 0)
      return (order < 0 ? KeyRange.after : KeyRange.onwards)(KeyRange.startingWith(equal), reverse)
    if (column >= points.length) equal += KeyText.of(value)
  }
  const ofId = index.columns.includes("_id")
    ? KeyRange.startingWith(equal + KeyText.of(id))
    : KeyRange.only(equal + id)
  return KeyRange.after(ofId, reverse)
}
