/**
 * Writes a query without its values, as in `find { age: { $gt: ? } } sort { name: 1 }`. Queries that differ only
 * in their values, or in the order of their conditions, have one shape.
 */
import type { Expression, Test } from "../filter/Filter.ts"
import type { Sort } from "../query/Sort.ts"
import type { Tally } from "./Tally.ts"

/** A read that has ended, or the search of a write by filter. @category models */
export interface Scan extends Tally {
  /** `countBy` is an aggregation that only counts. */
  readonly action: "find" | "count" | "distinct" | "countBy" | "aggregate" | "update" | "delete"
  readonly collection: string
  readonly filter: Expression
  readonly sort: Sort
  /** The paths of `distinct`, or those that an aggregation groups by. */
  readonly groupBy?: ReadonlyArray<string> | undefined
  readonly skip?: number | undefined
  /** The documents, groups or values of the result. A count is one. */
  readonly returned: number
}

/** @category getters */
export const of = ({ action, filter, groupBy = [], sort }: Scan): string => {
  const order = sort.keys.map(({ path, sign }) => `${formatPath(path.text)}: ${sign}`)
  if (sort.idSign !== (sort.keys.at(-1)?.sign ?? 1)) order.push(`_id: ${sort.idSign}`)
  return [
    action === "countBy" ? "count" : action,
    formatFilter(filter),
    ...(groupBy.length > 0 ? ["by", groupBy.map(formatPath).join(", ")] : []),
    ...(order.length > 0 ? ["sort", braces(order)] : [])
  ].join(" ")
}

/** A string literal of JavaScript that holds nothing that a terminal would act on. @category getters */
export const quote = (text: string): string =>
  JSON.stringify(text).replaceAll(
    /[\p{Cc}\u2028-\u202e\u2066-\u2069]/gu,
    (control) => `\\u${control.charCodeAt(0).toString(16).padStart(4, "0")}`
  )

/** @category getters */
export const formatPath = (path: string): string => (/^\w+$/.test(path) ? path : quote(path))

/** One condition of a filter, as in `age: { $ne: ? }`. @category getters */
export const formatCondition = (node: Expression): string => {
  if (node._tag === "Search")
    return `$search: { text: ?, fields: [${node.paths.map(({ text }) => quote(text)).join(", ")}] }`
  if (node._tag === "Near") return `$near: { field: ${quote(node.path.text)}, vector: ? }`
  if (node._tag !== "Field")
    return `$${node._tag.toLowerCase()}: [${sortedSet(node.nodes.map(formatFilter)).join(", ")}]`
  const { path, test } = node
  return `${formatPath(path.text)}: ${test._tag === "Eq" ? "?" : formatTests([test])}`
}

const formatFilter = (filter: Expression): string =>
  braces(sortedSet((filter._tag === "And" ? filter.nodes : [filter]).map(formatCondition)))

const formatTests = (tests: ReadonlyArray<Test>): string => braces(sortedSet(tests.map(formatTest)))

const formatTest = (test: Test): string => {
  switch (test._tag) {
    case "Range":
      return `${test.op}: ?`
    case "ElemMatch":
      return `$elemMatch: ${"node" in test ? formatFilter(test.node) : formatTests(test.tests)}`
    case "Not": {
      const negated = test.tests.length === 1 ? test.tests[0]!._tag : undefined
      if (negated === "Eq") return "$ne: ?"
      return negated === "In" ? "$nin: ?" : `$not: ${formatTests(test.tests)}`
    }
    default:
      return `$${test._tag[0]!.toLowerCase()}${test._tag.slice(1)}: ?`
  }
}

const sortedSet = (texts: ReadonlyArray<string>) => [...new Set(texts)].toSorted()

const braces = (members: ReadonlyArray<string>) =>
  members.length === 0 ? "{}" : `{ ${members.join(", ")} }`
