/**
 * Compiles each filter operator to a predicate on a single value.
 *
 * The predicates run for every document of a scan. They avoid allocation, and each closure handles one
 * operand type so that the JavaScript engine can optimize its comparison.
 */
import { fold } from "../text/fold.ts"
import { compare, equals, isObject, rank, typeNames } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"
import type { RangeOperator, RangeValue, TypeName } from "./Expression.ts"
import * as ValueSet from "./ValueSet.ts"

/** @category models */
export type Predicate = (value: Value | undefined) => boolean

/** @category models */
export interface Check {
  /** Tests the value as a whole. */
  readonly test: Predicate
  /** Whether an array also passes if one of its elements passes. */
  readonly testsElements: boolean
  /** Set for range checks only, so that `compile.ts` can merge them into one. */
  readonly interval?: Interval
}

/** Whether an array passes the check, as a whole or through one of its elements. @category predicates */
export const testArray = ({ testsElements, test }: Check, items: ReadonlyArray<Value>): boolean => {
  if (test(items)) return true
  if (testsElements) for (let at = 0; at < items.length; at += 1) if (test(items[at])) return true
  return false
}

/** `$eq`. A missing value equals null. @category constructors */
export const equal = (operand: Value): Check => ({ test: equalTo(operand), testsElements: true })

const equalTo = (operand: Value): Predicate => {
  if (operand === null) return (value) => value === null || value === undefined
  if (typeof operand !== "object") return (value) => value === operand
  // Compile the operand once, instead of traversing it for each element of a long array.
  if (Array.isArray(operand)) {
    const itemTests = operand.map(equalTo)
    return (value) =>
      Array.isArray(value) &&
      value.length === itemTests.length &&
      itemTests.every((isEqual, at) => isEqual(value[at]))
  }
  // A date or bytes.
  if (!isObject(operand)) return (value) => equals(value, operand)
  const members = Object.entries(operand).map(([name, each]) => ({ name, isEqual: equalTo(each) }))
  return (value) =>
    isObject(value) &&
    members.every(({ isEqual, name }) => Object.hasOwn(value, name) && isEqual(value[name])) &&
    Object.keys(value).length === members.length
}

/** `$in`: the value equals one of `operands`. A missing value equals null. @category constructors */
export const oneOf = (operands: ReadonlyArray<Value>): Check => {
  if (operands.length === 1) return equal(operands[0]!)
  if (operands.some((value) => typeof value === "object" && value !== null)) {
    const { find } = ValueSet.make(operands)
    return { test: (value) => find(value) !== undefined, testsElements: true }
  }
  const primitives = new Set<Value | undefined>(operands)
  if (primitives.has(null)) primitives.add(undefined)
  return { test: (value) => primitives.has(value), testsElements: true }
}

/** `$prefix`: case and accents matter. @category constructors */
export const prefix = (text: string): Check => ({
  test: (value) => typeof value === "string" && value.startsWith(text),
  testsElements: true
})

/** `$contains`: ignores case and accents. `folded` is the operand after `fold`. @category constructors */
export const containsFolded = (folded: string): Check => ({
  test: (value) => typeof value === "string" && fold(value).includes(folded),
  testsElements: true
})

/** `$folded`: equality without case and accents. @category constructors */
export const equalFolded = (folded: string): Check => ({
  test: (value) => typeof value === "string" && fold(value) === folded,
  testsElements: true
})

/** `$startsWith`: like `prefix`, but ignores case and accents. @category constructors */
export const startsWithFolded = (folded: string): Check => ({
  test: (value) => typeof value === "string" && fold(value).startsWith(folded),
  testsElements: true
})

/** @category constructors */
export const type = (types: ReadonlyArray<TypeName>): Check => {
  // `rank` returns the index of a value's type in `typeNames`.
  const byRank = typeNames.map((name) => types.includes(name))
  return { test: (value) => value !== undefined && byRank[rank(value)]!, testsElements: true }
}

/** @category constructors */
export const size = (length: number): Check => ({
  test: (value) => Array.isArray(value) && value.length === length,
  testsElements: false
})

/** @category constructors */
export const exists: Check = { test: (value) => value !== undefined, testsElements: false }

/** Matches an array with at least one element that passes `testElement`. @category constructors */
export const elemMatch = (testElement: Predicate): Check => ({
  test: (value) => Array.isArray(value) && value.some(testElement),
  testsElements: false
})

/** Like `elemMatch`, for elements that are objects. @category constructors */
export const elemMatchObject = (testElement: Predicate): Check =>
  elemMatch((element) => isObject(element) && testElement(element))

/** A range with at least one bound. Both bounds have the same value type. @category models */
export interface Interval {
  readonly low?: Bound
  readonly high?: Bound
}

interface Bound {
  readonly value: RangeValue
  /** Whether `value` itself is excluded. */
  readonly isExclusive: boolean
}

/** @category constructors */
export const range = (op: RangeOperator, value: RangeValue): Check => {
  const bound = { value, isExclusive: op === "$gt" || op === "$lt" }
  return inInterval(op === "$gt" || op === "$gte" ? { low: bound } : { high: bound })
}

/** Intersects two intervals. Returns undefined if their bounds have different types. @category combinators */
export const intersection = (a: Interval, b: Interval): Interval | undefined => {
  if (rank((a.low ?? a.high)?.value) !== rank((b.low ?? b.high)?.value)) return undefined
  const low = tighterBound(a.low, b.low, 1)
  const high = tighterBound(a.high, b.high, -1)
  return { ...(low && { low }), ...(high && { high }) }
}

/** `sign` is 1 for lower bounds, and -1 for upper bounds. */
const tighterBound = (
  a: Bound | undefined,
  b: Bound | undefined,
  sign: 1 | -1
): Bound | undefined => {
  if (a === undefined || b === undefined) return a ?? b
  const order = compare(a.value, b.value) * sign
  return order > 0 || (order === 0 && a.isExclusive) ? a : b
}

/** @category constructors */
export const inInterval = (interval: Interval): Check => ({
  test: intervalPredicate(interval),
  testsElements: true,
  interval
})

const intervalPredicate = ({ high, low }: Interval): Predicate => {
  const excludesLow = low?.isExclusive === true
  const excludesHigh = high?.isExclusive === true
  const operand = (low ?? high)!.value
  if (typeof operand === "number") {
    // Numbers in documents are finite, so an infinity can replace a missing bound.
    const min = (low?.value ?? -Infinity) as number
    const max = (high?.value ?? Infinity) as number
    return (value) =>
      typeof value === "number" &&
      (excludesLow ? value > min : value >= min) &&
      (excludesHigh ? value < max : value <= max)
  }
  const typeRank = rank(operand)
  return (value) => {
    if (rank(value) !== typeRank) return false
    const comparedToLow = low === undefined ? 1 : compare(value, low.value)
    if (excludesLow ? comparedToLow <= 0 : comparedToLow < 0) return false
    const comparedToHigh = high === undefined ? -1 : compare(value, high.value)
    return excludesHigh ? comparedToHigh < 0 : comparedToHigh <= 0
  }
}
