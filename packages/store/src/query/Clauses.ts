/**
 * Extracts a filter's clauses: the conditions that an index can serve. For each path these are points (the
 * field must equal one of these values) and intervals (the field must be in this range).
 *
 * Only conditions that every match must meet are used, and only those that an index key can decide; a
 * missing field is indexed as null. Negations (`$ne`, `$nin`, `$not`, `$nor`), shape tests (`$exists`,
 * `$type`, `$size`) and `$elemMatch` are ignored. Unless the index decides the whole filter, every document
 * that it yields is checked afterwards, so ignoring a condition costs only time.
 *
 * A text search becomes an interval on the virtual paths `<path>.$folded` (the text without case and accents)
 * and `<path>.$suffixes` (its suffixes), which `text/TextIndex.ts` defines.
 */
import type { Expression, RangeOperator, RangeValue, Test } from "../filter/Filter.ts"
import { suffixAt } from "../text/TextIndex.ts"
import * as Canonical from "../value/Canonical.ts"
import { compare, rank } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"

/** The values that pass `test`. All have the type of its operand. @category models */
export interface Interval {
  readonly test: Extract<Test, { readonly _tag: "Range" | "Prefix" }>
  /** Locates a value: negative if it sorts before the interval, 0 if inside, positive if after. */
  readonly order: (value: Value) => number
}

/** The conditions on one path. @category models */
export interface PathConditions {
  /**
   * Sorted and distinct. Undefined if the path has no equality condition. If it has several, these are the
   * values of the one with the fewest.
   */
  readonly points: ReadonlyArray<Value> | undefined
  /** The intervals. A match satisfies all of them. */
  readonly bounds: ReadonlyArray<Interval>
}

/** Keyed by dotted path. @category models */
export type Clauses = ReadonlyMap<string, PathConditions>

/** @category constructors */
export const none: Clauses = new Map()

/** @category constructors */
export const of = (filter: Expression): Clauses => {
  const clauses = new Map<string, PathConditions>()
  const add = (path: string, test: Test) => {
    const conditions = addTest(clauses.get(path) ?? noConditions, test)
    if (conditions !== undefined) clauses.set(path, conditions)
  }
  for (const conjunct of filter._tag === "And" ? filter.nodes : [filter]) {
    if (conjunct._tag !== "Field") continue
    const { path, test } = conjunct
    const isTextSearch = test._tag === "StartsWith" || test._tag === "Contains"
    if (!isTextSearch) {
      add(path.text, test)
      continue
    }
    if (test._tag === "StartsWith")
      add(`${path.text}.$folded`, { _tag: "Prefix", prefix: test.folded })
    // A prefix is a substring too, so the suffix index serves both searches. It cannot serve a search for "":
    // an empty text matches that, but has no suffix. `suffixAt` cuts the text to the indexed length.
    if (test.folded !== "")
      add(`${path.text}.$suffixes`, { _tag: "Prefix", prefix: suffixAt(test.folded, 0) })
  }
  return clauses
}

/** Builds the interval for `$gt`, `$gte`, `$lt` or `$lte`. @category constructors */
export const range = (op: RangeOperator, operand: RangeValue): Interval => ({
  test: { _tag: "Range", op, value: operand },
  order: orderOf(op, operand)
})

/** Formats an interval for `explain`. @category getters */
export const describe = (path: string, { test }: Interval): string =>
  test._tag === "Prefix"
    ? `${path} starts with ${show(test.prefix)}`
    : `${path} ${symbols[test.op]} ${show(test.value)}`

/** Formats an operand as canonical JSON. @category getters */
export const show = (value: Value): string => {
  const canonical = Canonical.of(value)
  return canonical._tag === "Canonical" ? canonical.text : "?"
}

const noConditions: PathConditions = { points: undefined, bounds: [] }

/** Returns undefined if an index cannot serve `test`. */
const addTest = (conditions: PathConditions, test: Test): PathConditions | undefined => {
  const { bounds, points } = conditions
  switch (test._tag) {
    case "Eq":
      return { bounds, points: shorterList(points, [test.value]) }
    case "In":
      return { bounds, points: shorterList(points, sortDistinct(test.values)) }
    case "All":
      // A match contains all of the values, so looking up one of them is enough.
      return { bounds, points: shorterList(points, test.values.slice(0, 1)) }
    case "Range":
      return { points, bounds: [...bounds, range(test.op, test.value)] }
    case "Prefix":
      // A prefix goes first because it is bounded at both ends, and an index over arrays uses only the first
      // bound (see `plan.ts`).
      return { points, bounds: [{ test, order: prefixOrder(test.prefix) }, ...bounds] }
    default:
      return undefined
  }
}

const shorterList = (a: ReadonlyArray<Value> | undefined, b: ReadonlyArray<Value>) =>
  a === undefined || b.length < a.length ? b : a

const sortDistinct = (values: ReadonlyArray<Value>): ReadonlyArray<Value> =>
  values.toSorted(compare).filter((value, at, all) => at === 0 || compare(all[at - 1], value) !== 0)

// Values of another type are outside the range, on the side where that type sorts.
const orderOf = (op: RangeOperator, operand: RangeValue): Interval["order"] => {
  const operandRank = rank(operand)
  switch (op) {
    case "$gt":
      return (value) => (compare(value, operand) <= 0 ? -1 : rank(value) > operandRank ? 1 : 0)
    case "$gte":
      return (value) => (compare(value, operand) < 0 ? -1 : rank(value) > operandRank ? 1 : 0)
    case "$lt":
      return (value) => (compare(value, operand) >= 0 ? 1 : rank(value) < operandRank ? -1 : 0)
    case "$lte":
      return (value) => (compare(value, operand) > 0 ? 1 : rank(value) < operandRank ? -1 : 0)
  }
}

const prefixOrder =
  (prefix: string): Interval["order"] =>
  (value) =>
    compare(value, prefix) < 0 ? -1 : typeof value === "string" && value.startsWith(prefix) ? 0 : 1

const symbols: Record<RangeOperator, string> = { $gt: ">", $gte: ">=", $lt: "<", $lte: "<=" }

/** @deprecated Use `Interval`. */
export type Bound = Interval
/** @deprecated Use `PathConditions`. */
export type Clause = PathConditions
