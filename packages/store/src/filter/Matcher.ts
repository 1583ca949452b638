/**
 * Matches stored documents against a filter, and charges the cost to the current step: the slice of work
 * between two pauses (see `Work.ts`).
 *
 * A clause (one operator on one field) traverses a document at most once, so a filter costs at most its
 * number of clauses times the document's bytes. If that fits into a step, the compiled filter runs. Otherwise
 * the clauses run one by one, with pauses between them. Inside `$elemMatch`, each clause filters all elements
 * at once, so it is one traversal too.
 */
import type { Stored } from "../state/State.ts"
import { isObject } from "../value/Compare.ts"
import type { Document, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { compile, ofTests } from "./compile.ts"
import type { Expression, Test } from "./Expression.ts"
import { some, type Segment } from "./Path.ts"

// Read from the module once, because `test` runs for every document of a scan.
const [entryCost, spend, stepCost] = [Work.entryCost, Work.spend, Work.stepCost]

type SizedDocument = Pick<Stored, "document" | "bytes">

/** @category models */
export interface Matcher {
  /** Tests a document without pausing. */
  readonly matches: (document: Document) => boolean
  /** The maximum number of times that the filter walks (traverses) a document. */
  readonly walks: number
  /** Returns the same result as `matches`, but can pause between clauses. */
  readonly inSteps: (stored: SizedDocument) => Work.Work<boolean>
}

/** @category constructors */
export const make = (node: Expression): Matcher => {
  /** Compiled at the first call of `inSteps`. */
  let select: Select | undefined
  return {
    matches: compile(node),
    walks: walksOf(node),
    inSteps: ({ bytes, document }) =>
      Work.andThen((select ??= compileSelect(node))([document], bytes), isNonEmpty)
  }
}

/** Wraps a predicate whose cost is not counted. @category constructors */
export const of = (matches: Matcher["matches"]): Matcher => ({
  matches,
  walks: 0,
  inSteps: ({ document }) => matches(document)
})

/** Matches every document. @category constructors */
export const always: Matcher = of(() => true)

/** Whether the filter is true of a document. @category predicates */
export const test = (matcher: Matcher, stored: SizedDocument): Work.Work<boolean> => {
  const cost = matcher.walks * stored.bytes
  if (cost > stepCost) return matcher.inSteps(stored)
  spend(entryCost + cost)
  return matcher.matches(stored.document)
}

/**
 * Counts one traversal for each part of the filter. `And`, `Or` and `Nor` count too, because the limit on
 * clauses does not prevent thousands of empty ones.
 */
const walksOf = (part: Expression | Test): number => {
  if ("test" in part) return walksOf(part.test)
  if ("words" in part) return 1 + part.words.length
  if ("node" in part) return 1 + walksOf(part.node)
  const parts = "nodes" in part ? part.nodes : "tests" in part ? part.tests : []
  let walks = 1
  for (const each of parts) walks += walksOf(each)
  return walks
}

type Values = ReadonlyArray<Value>

/** Returns the `values` that pass, in order. Traversing all of them once costs at most `bytes`. */
type Select = (values: Values, bytes: number) => Work.Work<Values>

const compileSelect = (node: Expression): Select => {
  if (node._tag === "Field") return compileFieldSelect(node.path.segments, node.test)
  if (node._tag === "Search" || node._tag === "Near") {
    const select = where(compile(node) as (value: Value) => boolean)
    return (values, bytes) => select(values, walksOf(node) * bytes)
  }
  const parts = node.nodes.map(compileSelect)
  if (node._tag === "And") return all(parts)
  const none = all(parts.map(not))
  return node._tag === "Nor" ? none : not(none)
}

const compileFieldSelect = (segments: ReadonlyArray<Segment>, condition: Test): Select => {
  if (condition._tag === "Not")
    return not(all(condition.tests.map((each) => compileFieldSelect(segments, each))))
  if (condition._tag !== "ElemMatch") return where(ofTests(segments, [condition]))
  const parts =
    "node" in condition
      ? [where(isObject), compileSelect(condition.node)]
      : condition.tests.map((each) => compileFieldSelect([], each))
  return withElement(segments, all(parts))
}

const where =
  (passes: (value: Value) => boolean): Select =>
  (values, bytes) => {
    spend(bytes)
    return values.filter(passes)
  }

const all =
  (parts: ReadonlyArray<Select>): Select =>
  (values, bytes) =>
    Work.reduce(parts, values, (remaining, select) =>
      isNonEmpty(remaining) ? select(remaining, bytes) : remaining
    )

const not =
  (select: Select): Select =>
  (values, bytes) =>
    Work.andThen(select(values, bytes), (passed) => {
      if (!isNonEmpty(passed)) return values
      // `passed` is a subsequence of `values`, so one pass over both finds the rest.
      let nextPassed = 0
      const hasFailed = (value: Value) => {
        if (value !== passed[nextPassed]) return true
        nextPassed += 1
        return false
      }
      // `hasFailed` does not traverse a value, so the cost is one unit for each.
      return where(hasFailed)(values, values.length)
    })

/** Selects the values in which `segments` lead to an array with an element that passes. */
const withElement =
  (segments: ReadonlyArray<Segment>, select: Select): Select =>
  (values, bytes) => {
    const elements: Array<Value> = []
    // Returns false, so that `hasElement` visits every element.
    const gather = (element: Value) => {
      elements.push(element)
      return false
    }
    for (const value of values) hasElement(value, segments, gather)
    return Work.andThen(select(elements, bytes), (selected) => {
      const passed = new Set(selected)
      const hasPassingElement = (value: Value) =>
        hasElement(value, segments, (element) => passed.has(element))
      return where(hasPassingElement)(values, bytes)
    })
  }

const hasElement = (
  value: Value,
  segments: ReadonlyArray<Segment>,
  passes: (element: Value) => boolean
) => some(value, segments, 0, (reached) => Array.isArray(reached) && reached.some(passes))

const isNonEmpty = (values: Values) => values.length > 0
