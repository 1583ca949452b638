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
import { conjuncts } from "../filter/conjuncts.ts"
import type { Expression, RangeOperator, RangeValue, Test } from "../filter/Filter.ts"
import * as KeyText from "../state/KeyText.ts"
import type { Search } from "../text/Search.ts"
import { suffixAt } from "../text/TextIndex.ts"
import * as Canonical from "../value/Canonical.ts"
import { compare, rank } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"
import type { Near } from "../vector/Near.ts"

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
  /** The `points` as parts of index keys. */
  readonly pointKeys: ReadonlyArray<string>
  /** How many of the filter's conditions hold for every document that has one of the `points`. */
  readonly decided: number
  /** The intervals, one for each condition. A match satisfies all of them. */
  readonly bounds: ReadonlyArray<Interval>
}

/** Keyed by dotted path. @category models */
export interface Clauses extends ReadonlyMap<string, PathConditions> {
  /** How many conditions the filter has, whether an index can serve them or not. */
  readonly conditions: number
  /** The first `$search` among them. */
  readonly search?: Search
  /** The first `$near` among them. */
  readonly near?: Near
}

/** The clauses of the empty filter. @category constructors */
export const none: Clauses = Object.assign(new Map(), { conditions: 0 })

/** @category constructors */
export const of = (filter: Expression): Clauses => {
  const all = conjuncts(filter)
  const clauses = Object.assign(new Map<string, PathConditions>(), { conditions: all.length })
  const add = (path: string, test: Test) => {
    const conditions = addTest(clauses.get(path) ?? noConditions, test)
    if (conditions !== undefined) clauses.set(path, conditions)
  }
  for (const conjunct of all) {
    if (conjunct._tag !== "Field") continue
    const { path, test } = conjunct
    if (test._tag === "Folded") add(`${path.text}.$folded`, { _tag: "Eq", value: test.folded })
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
  const search = all.find((conjunct) => conjunct._tag === "Search")
  const near = all.find((conjunct) => conjunct._tag === "Near")
  return (search ?? near) ? Object.assign(clauses, search && { search }, near && { near }) : clauses
}

/** Builds the interval for `$gt`, `$gte`, `$lt` or `$lte`. @category constructors */
export const range = (op: RangeOperator, operand: RangeValue): Interval => ({
  test: { _tag: "Range", op, value: operand },
  order: orderOf(op, operand)
})

/** Builds the interval for `$prefix`. @category constructors */
export const prefix = (text: string): Interval => ({
  test: { _tag: "Prefix", prefix: text },
  order: (value) =>
    compare(value, text) < 0 ? -1 : typeof value === "string" && value.startsWith(text) ? 0 : 1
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

const noConditions: PathConditions = { points: undefined, pointKeys: [], decided: 0, bounds: [] }

/** Returns undefined if an index cannot serve `test`. */
const addTest = (conditions: PathConditions, test: Test): PathConditions | undefined => {
  const { bounds } = conditions
  switch (test._tag) {
    case "Eq":
      return addPoints(conditions, [test.value], true)
    case "In":
      return addPoints(conditions, test.values, true)
    case "All":
      // A match contains all of the values, so looking up one of them is enough.
      return addPoints(conditions, test.values.slice(0, 1), test.values.length === 1)
    case "Range":
      return { ...conditions, bounds: [...bounds, range(test.op, test.value)] }
    case "Prefix":
      // A prefix goes first because it is bounded at both ends, and an index over arrays uses only the first
      // bound (see `plan.ts`).
      return { ...conditions, bounds: [prefix(test.prefix), ...bounds] }
    default:
      return undefined
  }
}

/** Keeps the shorter list. It decides the other list's conditions too if it is a part of that list. */
const addPoints = (
  known: PathConditions,
  values: ReadonlyArray<Value>,
  decides: boolean
): PathConditions => {
  const added = { ...sortDistinct(values), decided: Number(decides), bounds: known.bounds }
  if (known.points === undefined) return added
  const [shorter, longer] =
    added.points.length < known.points.length ? [added, known] : [known, added]
  const longerKeys = new Set(longer.pointKeys)
  return shorter.pointKeys.every((key) => longerKeys.has(key))
    ? { ...shorter, decided: shorter.decided + longer.decided }
    : shorter
}

const sortDistinct = (values: ReadonlyArray<Value>) => {
  if (values.length === 1) return { points: values, pointKeys: [KeyText.of(values[0]!)] }
  const byKey = new Map<string, Value>()
  for (const value of values) byKey.set(KeyText.of(value), value)
  const pointKeys = [...byKey.keys()].toSorted()
  return { points: pointKeys.map((key) => byKey.get(key)!), pointKeys }
}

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

const symbols: Record<RangeOperator, string> = { $gt: ">", $gte: ">=", $lt: "<", $lte: "<=" }
