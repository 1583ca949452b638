/** The update operators for arrays, with MongoDB's semantics. */
import * as Schema from "effect/Schema"
import { SortSchema } from "../command/Command.ts"
import { sortMax } from "../command/Limits.ts"
import * as Filter from "../filter/Filter.ts"
import * as Matcher from "../filter/Matcher.ts"
import { parsePath, step as resolveSegment, type Segment } from "../filter/Path.ts"
import * as ValueSet from "../filter/ValueSet.ts"
import * as KeyText from "../state/KeyText.ts"
import * as Canonical from "../value/Canonical.ts"
import { isObject, sortedNames } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import { succeed, withStorable, type Compute, type Computed, type Operator } from "./operators.ts"

type Elements = ReadonlyArray<Value>

/** The operand is an element, or `{ $each, $position, $sort, $slice }`. @category operators */
export const push: Operator = (operand) =>
  withElements(operand, ["$each", "$position", "$sort", "$slice"], (added, modifiers) => {
    const { $position, $slice, $sort } = modifiers
    if (!isOptionalInteger($position)) return Issue.make("expected an integer", "$position")
    if (!isOptionalInteger($slice)) return Issue.make("expected an integer", "$slice")
    const sortKeys = $sort === undefined ? [] : parseSort($sort)
    if ("issue" in sortKeys) return Issue.inField(sortKeys, "$sort")
    return onArrayOrEmpty((elements) => {
      const at = $position ?? elements.length
      const all = elements.slice(0, at).concat(added, elements.slice(at))
      if (sortKeys.length > 0 && all.length > sortMax)
        return Issue.make(`$sort takes arrays of at most ${sortMax} elements`)
      return Work.andThen(sortBy(sortKeys, all), (sorted) =>
        succeed($slice !== undefined && $slice < 0 ? sorted.slice($slice) : sorted.slice(0, $slice))
      )
    })
  })

/** The operand is an element, or `{ $each }`. @category operators */
export const addToSet: Operator = (operand) =>
  withElements(operand, ["$each"], (added) => {
    const { find: indexInAdded } = ValueSet.make(added)
    return onArrayOrEmpty((elements) => {
      const present = new Set(elements.map(indexInAdded))
      const missing = added.filter((value) => {
        // Equal values have one index, so only the first of them is added.
        const index = indexInAdded(value)
        const isMissing = !present.has(index)
        present.add(index)
        return isMissing
      })
      return succeed(elements.concat(missing))
    })
  })

/** 1 removes the last element, and -1 the first. @category operators */
export const pop: Operator = (end) =>
  end === 1 || end === -1
    ? onExistingArray((elements) => succeed(end === 1 ? elements.slice(0, -1) : elements.slice(1)))
    : Issue.make("expected 1 for the last element, or -1 for the first")

/** Removes the elements that equal the operand or, if it is an object, match it. @category operators */
export const pull: Operator = (condition) => {
  if (!isObject(condition))
    return withStorable(condition, (value) => {
      const unwanted = ValueSet.make([value])
      return onExistingArray((elements) =>
        succeed(elements.filter((each) => unwanted.find(each) === undefined))
      )
    })
  // A filter tests documents, so `withoutMatches` wraps each element in one: `{ array: [element] }`.
  // Its lists have the limits of language 2 in every language.
  const filter = Filter.parseIn(2, { array: { $elemMatch: condition } })
  if (filter._tag !== "Filter")
    return Issue.make(filter.issue, filter.path.slice("array.$elemMatch.".length))
  // The cost of compiling the filter is estimated from its length, at one tree entry for each character.
  Work.spend(Work.entryCost * filter.text.length)
  const matcher = Matcher.make(filter.node)
  return onExistingArray((elements) => withoutMatches(matcher, elements))
}

const withoutMatches = Work.fn(function* (matcher: Matcher.Matcher, elements: Elements) {
  const remaining: Array<Value> = []
  for (const element of elements) {
    const { bytes } = Canonical.measure(element) as Canonical.Measured
    const document = { _id: "", array: [element] }
    if (!(yield* Work.wait(Matcher.test(matcher, { document, bytes })))) remaining.push(element)
  }
  return succeed(remaining)
})

/** The elements that `push` or `addToSet` adds. `$each` is not checked to be an array. @category getters */
export const elementsOf = (operand: Value): Value | undefined =>
  hasModifiers(operand) ? operand["$each"] : [operand]

const hasModifiers = (operand: Value): operand is Fields =>
  isObject(operand) && Object.keys(operand).some((name) => name.startsWith("$"))

/** Validates the operand of `push` or `addToSet`, and passes its elements and `$` modifiers to `make`. */
const withElements = (
  operand: Value,
  allowed: ReadonlyArray<string>,
  make: (elements: Elements, modifiers: Fields) => Compute | Issue.Issue
): Compute | Issue.Issue => {
  const modifiers = hasModifiers(operand) ? operand : {}
  const unknown = sortedNames(modifiers).find((name) => !allowed.includes(name))
  if (unknown !== undefined)
    return Issue.inField(Issue.make(`expected only ${allowed.join(", ")}`), unknown)
  const elements = elementsOf(operand)
  if (!Array.isArray(elements)) return Issue.make("expected the array of elements to add", "$each")
  return withStorable(elements, (copy) => make(copy as Elements, modifiers))
}

const notAnArray = Issue.make("the operator needs an array, and this is not one")

/** A missing field counts as an empty array. */
const onArrayOrEmpty =
  (change: (elements: Elements) => Work.Work<Computed>): Compute =>
  (current = []) =>
    Array.isArray(current) ? change(current) : notAnArray

/** A missing field stays missing. */
const onExistingArray =
  (change: (elements: Elements) => Work.Work<Computed>): Compute =>
  (current) => {
    if (current === undefined) return succeed(undefined)
    return Array.isArray(current) ? change(current) : notAnArray
  }

const isOptionalInteger = (value: unknown): value is number | undefined =>
  value === undefined || Number.isSafeInteger(value)

/** Without segments, the key is the element itself. */
interface SortKey {
  readonly segments: ReadonlyArray<Segment>
  readonly sign: number
}

const isSort = Schema.is(SortSchema.check(Schema.isBetweenLength(1, 8)))

const parseSort = (sort: Value): ReadonlyArray<SortKey> | Issue.Issue => {
  if (sort === 1 || sort === -1) return [{ segments: [], sign: sort }]
  // Objects are unordered, so only a list can have several paths.
  const pairs = isObject(sort) && Object.keys(sort).length === 1 ? Object.entries(sort) : sort
  if (!isSort(pairs))
    return Issue.make(`expected 1, -1, or up to 8 paths as in [["score", -1], ["name", 1]]`)
  const keys: Array<SortKey> = []
  for (const [text, sign] of pairs) {
    const path = parsePath(text)
    if (path._tag === "Issue") return Issue.make(path.issue)
    keys.push({ segments: path.segments, sign })
  }
  return keys
}

/** One stable sort per key, the least significant first, so that the work can pause in between. */
const sortBy = (keys: ReadonlyArray<SortKey>, elements: Elements): Work.Work<Elements> =>
  Work.reduce(keys.toReversed(), elements, (sortedSoFar, { segments, sign }) => {
    const keyed = sortedSoFar.map((element) => {
      // `KeyText` is an order-preserving encoding, so the texts compare as the values do.
      const sortableText = KeyText.of(segments.reduce(resolveSegment, element) ?? null)
      Work.spend(Work.entryCost + sortableText.length)
      return { element, key: sortableText }
    })
    return keyed
      .toSorted((a, b) => sign * KeyText.byText(a.key, b.key))
      .map(({ element }) => element)
  })
