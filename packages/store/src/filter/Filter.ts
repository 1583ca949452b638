/**
 * Parses a MongoDB-style filter into the syntax tree that the compiler and the query planner use.
 *
 * Any input yields either a filter or a `FilterError` with a path such as `$or[1].age.$gt`. Ambiguous input
 * is an error too: an unknown operator, operators mixed with plain fields, or an `undefined` field.
 *
 * **Gotchas**
 *
 * The meaning of a filter must never change within a language (a version of the log's commands). Filters
 * decide which documents a command modifies, so all nodes must match the same documents (ST9). The error
 * messages are stored in the results of commands, so they must not change either.
 */
import {
  filterClausesMax,
  filterDepthMax,
  filterListMax,
  filterMaxBytes,
  longListMax
} from "../command/Limits.ts"
import type { FilterError } from "../command/Refusal.ts"
import * as Search from "../text/Search.ts"
import * as Canonical from "../value/Canonical.ts"
import { isObject, sortedNames } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"
import { normalizeValue } from "../value/Normal.ts"
import type { Fields, Value } from "../value/Value.ts"
import * as Near from "../vector/Near.ts"
import type { Expression, Test } from "./Expression.ts"
import { checkLongFilter, mayHaveList } from "./lists.ts"
import * as Operand from "./Operand.ts"
import { parsePath } from "./Path.ts"

/** @category models */
export type { Field, Expression, RangeOperator, RangeValue, Test, TypeName } from "./Expression.ts"

/** A `FilterError` as a plain object. @category models */
export type FilterRefused = typeof FilterError.Encoded

/** @category models */
export interface Filter {
  readonly _tag: "Filter"
  /** The root of the syntax tree. */
  readonly node: Expression
  /** The canonical JSON of the filter, which does not depend on field order. */
  readonly text: string
  /** Whether its `$in` and `$nin` lists exceed the limits of language 2. */
  readonly hasLongLists: boolean
}

/**
 * Parses the filter of a read outside the log. The result shares no mutable data with the input.
 *
 * @category constructors
 */
export const parse = (filter: unknown): Filter | FilterRefused => parseWith(undefined, true, filter)

/**
 * Like `parse`, for a command or its dry run, in the given language. Undefined means the latest. A `$search` has no
 * variants there (TX10).
 *
 * @category constructors
 */
export const parseIn = (language: number | undefined, filter: unknown): Filter | FilterRefused =>
  parseWith(language, false, filter)

const parseWith = (
  language: number | undefined,
  hasVariants: boolean,
  filter: unknown
): Filter | FilterRefused => {
  // This also validates every value in the filter.
  const canonical = Canonical.ofFilter(filter)
  if (canonical._tag === "Issue") return toFilterError(canonical)
  const hasLongLists = canonical.bytes > filterMaxBytes
  if (hasLongLists) {
    const issue = allowsLongLists(language)
      ? checkLongFilter(filter, canonical.bytes)
      : Issue.make(`a filter has at most ${filterMaxBytes} bytes`)
    if (issue !== undefined) return toFilterError(issue)
  }
  const context = { clauses: 0, language, hasLongLists, hasVariants }
  const node = readFilter(filter, 1, context)
  return node._tag === "Issue"
    ? toFilterError(node)
    : { _tag: "Filter", node, text: canonical.text, hasLongLists: context.hasLongLists }
}

const allowsLongLists = (language: number | undefined) => language === undefined || language >= 3

/**
 * Whether an unparsed filter is valid only with the longer `$in` and `$nin` lists of language 3.
 *
 * @category predicates
 */
export const needsLongLists = (filter: unknown): boolean => {
  const parsed = mayHaveList(filter) ? parse(filter) : undefined
  return parsed?._tag === "Filter" && parsed.hasLongLists
}

const textOperators = ["$contains", "$startsWith"]

const toFilterError = ({ issue, path }: Issue.Issue): FilterRefused => ({
  _tag: "FilterError",
  path,
  issue
})

interface Context {
  readonly language: number | undefined
  readonly hasVariants: boolean
  /** Counts clauses: one per field operator, and one per field that has a plain value. */
  clauses: number
  hasLongLists: boolean
}

// Reads fields in sorted order, so that field order affects neither the tree nor the reported issue.
const readFilter = (filter: unknown, depth: number, context: Context): Expression | Issue.Issue => {
  if (!isObject(filter)) return Issue.make("a filter is an object")
  const depthIssue = checkDepth(depth)
  if (depthIssue !== undefined) return depthIssue
  const nodes: Array<Expression> = []
  for (const name of sortedNames(filter)) {
    const read = name.startsWith("$") ? readLogicalOperator : readField
    const parsed = read(name, filter[name], depth, context)
    if (parsed._tag === "Issue") return Issue.inField(parsed, name)
    if (parsed._tag === "And") nodes.push(...parsed.nodes)
    else nodes.push(parsed)
  }
  return and(nodes)
}

const and = (nodes: ReadonlyArray<Expression>): Expression =>
  nodes.length === 1 ? nodes[0]! : { _tag: "And", nodes }

const logicalOperatorTags = new Map<string, "And" | "Or" | "Nor">([
  ["$and", "And"],
  ["$or", "Or"],
  ["$nor", "Nor"]
])

const allowsSearch = ({ language = 4 }: Context) => language >= 4
const allowsNear = ({ language = 5 }: Context) => language >= 5

const readLogicalOperator = (
  name: string,
  filters: unknown,
  depth: number,
  context: Context
): Expression | Issue.Issue => {
  if (name === "$search" && allowsSearch(context))
    return countClause(context) ?? Search.parse(filters, context.hasVariants)
  if (name === "$near" && allowsNear(context)) return countClause(context) ?? Near.parse(filters)
  const tag = logicalOperatorTags.get(name)
  if (tag === undefined) return Issue.make("it is not an operator on filters")
  if (!Array.isArray(filters) || filters.length === 0)
    return Issue.make("it takes a list of filters that is not empty")
  const nodes: Array<Expression> = []
  for (const [at, filter] of filters.entries()) {
    const node = readFilter(filter, depth + 1, context)
    if (node._tag === "Issue") return Issue.inItem(node, at)
    if (tag === "And" && node._tag === "And") nodes.push(...node.nodes)
    else nodes.push(node)
  }
  return tag === "And" ? and(nodes) : { _tag: tag, nodes }
}

const readField = (
  name: string,
  value: unknown,
  depth: number,
  context: Context
): Expression | Issue.Issue => {
  const path = parsePath(name)
  if (path._tag === "Issue")
    return Issue.make(
      name.endsWith(".$folded") && allowsSearch(context)
        ? "in a filter it is an operator: { name: { $folded: text } }"
        : path.issue
    )
  const tests = hasOperators(value)
    ? readTests(value, depth, context)
    : (countClause(context) ?? Operand.checkValue(value) ?? equalityTests(value as Value))
  if (isIssue(tests)) return tests
  return and(tests.map((test): Expression => ({ _tag: "Field", path, test })))
}

const isIssue = (tests: ReadonlyArray<Test> | Issue.Issue): tests is Issue.Issue => "_tag" in tests

const equalityTests = (value: Value): ReadonlyArray<Test> => [
  { _tag: "Eq", value: normalizeValue(value) }
]

const hasOperators = (value: unknown): value is Fields =>
  isObject(value) && Object.keys(value).some((name) => name.startsWith("$"))

/** Parses an object of operators, such as `{ $gt: 1, $lt: 5 }`. */
const readTests = (
  operators: Fields,
  depth: number,
  context: Context
): ReadonlyArray<Test> | Issue.Issue => {
  const tests: Array<Test> = []
  for (const name of sortedNames(operators)) {
    const test = countClause(context) ?? readTest(name, operators[name], depth, context)
    if (test._tag === "Issue") return Issue.inField(test, name)
    tests.push(test)
  }
  return tests
}

const readTest = (
  name: string,
  operand: unknown,
  depth: number,
  context: Context
): Test | Issue.Issue => {
  if (!name.startsWith("$")) return Issue.make("a plain field stands beside operators")
  if (context.language === 1 && textOperators.includes(name)) return Operand.unknownOperator
  if (name === "$folded" && !allowsSearch(context)) return Operand.unknownOperator
  if (name === "$search" && allowsSearch(context))
    return Issue.make(`it stands beside the fields: { $search: { text, fields: ["title"] } }`)
  if (name === "$near" && allowsNear(context))
    return Issue.make(`it stands beside the fields: { $near: { field: "embedding", vector } }`)
  switch (name) {
    case "$not":
      return readNot(operand, depth, context)
    case "$elemMatch":
      return readElemMatch(operand, depth, context)
    case "$in":
    case "$nin":
      context.hasLongLists ||= Array.isArray(operand) && operand.length > filterListMax
      return Operand.parseTest(
        name,
        operand,
        allowsLongLists(context.language) ? longListMax : filterListMax
      )
    default:
      return Operand.parseTest(name, operand)
  }
}

const readNot = (operand: unknown, depth: number, context: Context): Test | Issue.Issue => {
  if (!hasOperators(operand)) return Issue.make("it takes an object of operators")
  const tests = checkDepth(depth + 1) ?? readTests(operand, depth + 1, context)
  return isIssue(tests) ? tests : { _tag: "Not", tests }
}

/** The operand is a filter on object elements, as in `{ a: 1 }`, or tests on elements, as in `{ $gt: 1 }`. */
const readElemMatch = (operand: unknown, depth: number, context: Context): Test | Issue.Issue => {
  if (!hasOperators(operand) || Object.keys(operand).some(isLogicalOperator)) {
    const node = readFilter(operand, depth + 1, context)
    return node._tag === "Issue" ? node : { _tag: "ElemMatch", node }
  }
  const tests = checkDepth(depth + 1) ?? readTests(operand, depth + 1, context)
  return isIssue(tests) ? tests : { _tag: "ElemMatch", tests }
}

const isLogicalOperator = (name: string) => logicalOperatorTags.has(name)

const checkDepth = (depth: number): Issue.Issue | undefined =>
  depth <= filterDepthMax
    ? undefined
    : Issue.make(`a filter has at most ${filterDepthMax} levels of nesting`)

/** Returns an issue if this clause exceeds the limit. */
const countClause = (context: Context): Issue.Issue | undefined => {
  context.clauses += 1
  return context.clauses > filterClausesMax
    ? Issue.make(`a filter has at most ${filterClausesMax} clauses`)
    : undefined
}
