/**
 * Compiles a filter's syntax tree to a predicate on documents.
 *
 * The predicate is a chain of closures, which is as fast as generated code. A field path, such as `a.b`,
 * nearly always resolves to a single non-array value. In that case all tests of the field share one lookup.
 * With arrays each test runs separately, because different elements may satisfy different tests.
 *
 * A `Test` is an operator in the syntax tree (`Expression.ts`). A `Check` is its compiled form for one value.
 */
import { matches } from "../text/Search.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Near from "../vector/Near.ts"
import * as Check from "./Check.ts"
import type { Expression, Test } from "./Expression.ts"
import { member, own, some as someValueAt, step, type Segment } from "./Path.ts"
import * as ValueSet from "./ValueSet.ts"

/** Returns a predicate for the documents that match `node`. @category constructors */
export const compile = (node: Expression): ((document: Fields) => boolean) => compileNode(node)

const compileNode = (node: Expression): Check.Predicate => {
  switch (node._tag) {
    case "And":
      return compileAnd(node.nodes)
    case "Or":
      return any(node.nodes.map(compileNode))
    case "Nor":
      return not(any(node.nodes.map(compileNode)))
    case "Field":
      return ofTests(node.path.segments, [node.test])
    case "Search":
      return (document) => matches(node, document as Fields)
    case "Near":
      return (document) => Near.matches(node, document as Fields)
  }
}

const compileAnd = (nodes: ReadonlyArray<Expression>): Check.Predicate => {
  const byPath = new Map<string, { segments: ReadonlyArray<Segment>; tests: Array<Test> }>()
  const predicates: Array<Check.Predicate> = []
  for (const node of nodes) {
    if (node._tag !== "Field") {
      predicates.push(compileNode(node))
      continue
    }
    const { path, test } = node
    const group = byPath.get(path.text)
    if (group === undefined) byPath.set(path.text, { segments: path.segments, tests: [test] })
    else group.tests.push(test)
  }
  const fields = Array.from(byPath.values())
    .toSorted((a, b) => costOf(a.segments, a.tests) - costOf(b.segments, b.tests))
    .map(({ segments, tests }) => ofTests(segments, tests))
  return all([...fields, ...predicates])
}

/**
 * Estimates the memory reads of the tests on one path, so that cheap ones run first: one for each segment,
 * and more for an operator that searches a set, a list or a text.
 */
const costOf = (segments: ReadonlyArray<Segment>, tests: ReadonlyArray<Test>): number =>
  segments.length + (tests.every(({ _tag }) => _tag === "Eq" || _tag === "Range") ? 0 : 2)

/**
 * Compiles the tests on one path. With no segments, they apply to the value itself.
 *
 * @category constructors
 */
export const ofTests = (
  segments: ReadonlyArray<Segment>,
  tests: ReadonlyArray<Test>
): Check.Predicate => {
  const checks: Array<Check.Check> = []
  /** The tests that look up the path themselves. All of `checks` share one lookup. */
  const others: Array<Check.Predicate> = []
  for (const test of tests) {
    if (test._tag === "Not") others.push(not(ofTests(segments, test.tests)))
    else if (test._tag === "Exists" && !test.exists)
      others.push(not(compileChecks(segments, [Check.exists])))
    else if (test._tag === "All" && test.values.length > separateTraversalsMax)
      others.push(containsAll(segments, test.values))
    else checks.push(...checksOf(test))
  }
  return all(checks.length === 0 ? others : [compileChecks(segments, checks), ...others])
}

/** Up to this many `$all` values, one traversal per value is faster than a single traversal with a set. */
const separateTraversalsMax = 4

/** Compiles `$all`: each of `values` must equal a value at `segments`, or one of its elements. */
const containsAll = (
  segments: ReadonlyArray<Segment>,
  values: ReadonlyArray<Value>
): Check.Predicate => {
  const { find, size } = ValueSet.make(values)
  /** For each value, the number of the last traversal that found it. Avoids a reset between documents. */
  const foundIn = new Float64Array(size)
  let traversal = 0
  let missing = 0
  /** Returns true when `value` was the last one missing. */
  const markFound: Check.Predicate = (value) => {
    const at = find(value)
    if (at === undefined || foundIn[at] === traversal) return false
    foundIn[at] = traversal
    missing -= 1
    return missing === 0
  }
  const visit: Check.Predicate = (value) =>
    markFound(value) || (Array.isArray(value) && value.some(markFound))
  return (document) => {
    traversal += 1
    missing = size
    return someValueAt(document, segments, 0, visit)
  }
}

const checksOf = (test: Exclude<Test, { readonly _tag: "Not" }>): ReadonlyArray<Check.Check> => {
  switch (test._tag) {
    case "Eq":
      return [Check.equal(test.value)]
    case "In":
      return [Check.oneOf(test.values)]
    case "Range":
      return [Check.range(test.op, test.value)]
    case "Prefix":
      return [Check.prefix(test.prefix)]
    case "Contains":
      return [Check.containsFolded(test.folded)]
    case "StartsWith":
      return [Check.startsWithFolded(test.folded)]
    case "Folded":
      return [Check.equalFolded(test.folded)]
    case "All":
      return test.values.map(Check.equal)
    case "Size":
      return [Check.size(test.size)]
    case "Exists":
      return [Check.exists]
    case "Type":
      return [Check.type(test.types)]
    case "ElemMatch":
      return [
        "node" in test
          ? Check.elemMatchObject(compileNode(test.node))
          : Check.elemMatch(ofTests([], test.tests))
      ]
  }
}

/** Returns a predicate that is true if each check passes for some value at `segments`. */
const compileChecks = (
  segments: ReadonlyArray<Segment>,
  checks: ReadonlyArray<Check.Check>
): Check.Predicate => {
  const matchesNonArray = all(mergeRanges(checks).map(({ test }) => test))
  const matchesArray = all(
    checks.map(
      (check): Check.Predicate =>
        (value) =>
          Check.testArray(check, value as ReadonlyArray<Value>)
    )
  )
  const matchesValue: Check.Predicate = (value) =>
    Array.isArray(value) ? matchesArray(value) : matchesNonArray(value)
  if (segments.length === 0) return matchesValue
  const first = segments[0]!
  const { inherited, name } = first
  if (segments.length === 1)
    return (document) => {
      // This is `member`, inlined. If `inherited`, a prototype has this name too, and must be skipped.
      const value = inherited ? own(document as Fields, name) : (document as Fields)[name]
      return typeof value === "object" && Array.isArray(value)
        ? matchesArray(value)
        : matchesNonArray(value)
    }
  const matchesWithArrayInPath = all(
    checks.map((check): Check.Predicate => {
      const predicate: Check.Predicate = (value) =>
        Array.isArray(value) ? Check.testArray(check, value) : check.test(value)
      return (document) => someValueAt(document, segments, 0, predicate)
    })
  )
  return (document) => {
    let value = member(document as Fields, first)
    for (let at = 1; at < segments.length; at += 1) {
      const segment = segments[at]!
      // If a segment that is not an array index meets an array, the path continues in every element.
      if (segment.index < 0 && Array.isArray(value)) return matchesWithArrayInPath(document)
      value = step(value, segment)
    }
    return Array.isArray(value) ? matchesArray(value) : matchesNonArray(value)
  }
}

/**
 * Merges all range checks into one interval, unless their bounds have different types. Valid only for a
 * single non-array value.
 */
const mergeRanges = (checks: ReadonlyArray<Check.Check>): ReadonlyArray<Check.Check> => {
  if (checks.length === 1) return checks
  const ranges = checks.filter(({ interval }) => interval !== undefined)
  const interval = ranges
    .map((range) => range.interval)
    .reduce((a, b) => a && b && Check.intersection(a, b), ranges[0]?.interval)
  if (interval === undefined) return checks
  return [Check.inInterval(interval), ...checks.filter((check) => check.interval === undefined)]
}

// Without the special cases for up to three predicates, a scan takes 50% longer.
const all = (predicates: ReadonlyArray<Check.Predicate>): Check.Predicate => {
  const [first, second, third] = predicates
  if (first === undefined) return () => true
  if (second === undefined) return first
  if (third === undefined) return (value) => first(value) && second(value)
  if (predicates.length === 3) return (value) => first(value) && second(value) && third(value)
  return (value) => {
    for (let at = 0; at < predicates.length; at += 1) if (!predicates[at]!(value)) return false
    return true
  }
}

const any = (predicates: ReadonlyArray<Check.Predicate>): Check.Predicate => {
  const [first, second] = predicates
  if (first === undefined) return () => false
  if (second === undefined) return first
  if (predicates.length === 2) return (value) => first(value) || second(value)
  return (value) => {
    for (let at = 0; at < predicates.length; at += 1) if (predicates[at]!(value)) return true
    return false
  }
}

const not =
  (predicate: Check.Predicate): Check.Predicate =>
  (value) =>
    !predicate(value)
