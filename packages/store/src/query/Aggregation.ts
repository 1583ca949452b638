/** Defines aggregations. Compiles an aggregation, or a query for distinct values, to a `Grouping`. */
import * as Schema from "effect/Schema"
import { FieldsSchema } from "../command/Command.ts"
import {
  parsePath,
  step as resolveSegment,
  values as valuesAt,
  type Segment
} from "../filter/Path.ts"
import { isObject } from "../value/Compare.ts"
import { quoteName } from "../value/Issue.ts"
import type { Fields, Value } from "../value/Value.ts"
import { byOperator, type Accumulator } from "./Accumulator.ts"
import { invalidQuery, type QueryRefused } from "./invalidQuery.ts"
import { Query } from "./Query.ts"
import * as Sort from "./Sort.ts"

/**
 * Groups the documents that match `filter`, and computes `fields` for each group.
 *
 * - `groupBy`: a path, or a list of paths. The `_id` of a group is the value there, or the list of values.
 *   Default: one group, whose `_id` is null.
 * - `fields`: by name, `{ $count: {} }`, or one of `$sum`, `$avg`, `$min` and `$max` with a path.
 * - `sort`, `skip` and `limit` apply to the groups. Default: all groups, by `_id`.
 *
 * @category schemas
 */
export const Aggregation = Schema.Struct({
  collection: Query.fields.collection,
  filter: Query.fields.filter,
  groupBy: Schema.optionalKey(Schema.Union([Schema.String, Schema.Array(Schema.String)])),
  fields: Schema.optionalKey(FieldsSchema),
  sort: Query.fields.sort,
  skip: Schema.optionalKey(Schema.Number),
  limit: Schema.optionalKey(Schema.Number)
})
/** @category models */
export type Aggregation = typeof Aggregation.Type

/** A compiled aggregation, without its `filter`, `skip` and `limit`. @category models */
export interface Grouping {
  readonly _tag: "Grouping"
  /** The ids of the groups that a document belongs to: one for `parse`, any number for `parseDistinct`. */
  readonly idsOf: (document: Fields) => ReadonlyArray<Value>
  /** Where `idsOf` looks: the `groupBy` of an aggregation, or the path of the distinct values. */
  readonly by: Aggregation["groupBy"]
  readonly isDistinct: boolean
  readonly fields: ReadonlyArray<ComputedField>
  readonly sort: Sort.Sort
}

/** @category models */
export interface ComputedField {
  readonly name: string
  /** Reads the value that a document adds to the accumulator. */
  readonly input: Getter
  /** Where `input` looks. A count has none. */
  readonly path?: string | undefined
  readonly makeAccumulator: () => Accumulator
  readonly isCount: boolean
}

type Getter = (document: Fields) => Value | undefined

/** @category configuration */
export const groupPathsMax = 4
const fieldsMax = 32

/** @category constructors */
export const parse = ({
  fields = {},
  groupBy,
  sort = []
}: Aggregation): Grouping | QueryRefused => {
  const idOf = parseGroupBy(groupBy)
  if (typeof idOf !== "function") return idOf
  if (Object.keys(fields).length > fieldsMax)
    return invalidQuery("fields", `an aggregation has at most ${fieldsMax} fields`)
  const computed: Array<ComputedField> = []
  for (const [name, definition] of Object.entries(fields)) {
    const field = parseField(name, definition)
    if ("issue" in field) return field
    computed.push(field)
  }
  const order = Sort.parse(sort)
  if (order._tag !== "Sort") return order
  const groupFields = ["_id", ...Object.keys(fields)]
  const unknownSortIndex = sort.findIndex(([path]) => !groupFields.includes(path.split(".")[0]!))
  if (unknownSortIndex >= 0)
    return invalidQuery(
      `sort[${unknownSortIndex}]`,
      `a group has only the fields ${groupFields.join(", ")}`
    )
  const idsOf = (document: Fields) => [idOf(document) ?? null]
  return { _tag: "Grouping", idsOf, by: groupBy, isDistinct: false, fields: computed, sort: order }
}

/**
 * Groups by the distinct values at a path. Array elements count separately, and missing fields are skipped.
 *
 * @category constructors
 */
export const parseDistinct = (pathText: string): Grouping | QueryRefused => {
  const path = parsePath(pathText)
  if (path._tag === "Issue") return invalidQuery("path", path.issue)
  const idsOf = (document: Fields) => {
    const ids: Array<Value> = []
    for (const value of valuesAt(document, path))
      if (Array.isArray(value)) for (const item of value) ids.push(item)
      else if (value !== undefined) ids.push(value)
    return ids
  }
  return { _tag: "Grouping", idsOf, by: pathText, isDistinct: true, fields: [], sort: Sort.byId }
}

const parseGroupBy = (groupBy: Aggregation["groupBy"]): Getter | QueryRefused => {
  if (groupBy === undefined) return () => null
  if (!Array.isArray(groupBy)) return parseGetter(groupBy, "groupBy")
  if (groupBy.length > groupPathsMax)
    return invalidQuery("groupBy", `documents are grouped by at most ${groupPathsMax} paths`)
  const getters: Array<Getter> = []
  for (const [index, pathText] of groupBy.entries()) {
    const getter = parseGetter(pathText, `groupBy[${index}]`)
    if (typeof getter !== "function") return getter
    getters.push(getter)
  }
  return (document) => getters.map((get) => get(document) ?? null)
}

const parseField = (name: string, definition: Value): ComputedField | QueryRefused => {
  if (name === "_id") return invalidQuery("fields._id", "use groupBy to choose the _id of a group")
  if (name.includes(".") || parsePath(name)._tag === "Issue")
    return invalidQuery("fields", `${quoteName(name)} is not a valid field name`)
  const entries = isObject(definition) ? Object.entries(definition) : []
  const [operator = "", operand] = entries[0] ?? []
  const makeAccumulator = entries.length === 1 ? byOperator.get(operator) : undefined
  const isCount = operator === "$count"
  const isOperandValid = isCount
    ? isObject(operand) && Object.keys(operand).length === 0
    : typeof operand === "string"
  if (makeAccumulator === undefined || !isOperandValid)
    return invalidQuery(
      `fields.${name}`,
      `expected { $count: {} }, or one of $sum, $avg, $min and $max with a path, as in { $sum: "total" }`
    )
  const input = isCount ? () => null : parseGetter(operand, `fields.${name}.${operator}`)
  const path = isCount ? undefined : String(operand)
  return typeof input === "function" ? { name, input, path, makeAccumulator, isCount } : input
}

const parseGetter = (pathText: unknown, errorPath: string): Getter | QueryRefused => {
  if (typeof pathText !== "string" || pathText.startsWith("$"))
    return invalidQuery(errorPath, `expected a path without a leading $, such as "address.city"`)
  const path = parsePath(pathText)
  if (path._tag === "Issue") return invalidQuery(errorPath, path.issue)
  return (document) => resolve(document, path.segments, 0)
}

/** Resolves a path to one value. A path through an array yields the array of the values in its objects. */
const resolve = (
  value: Value | undefined,
  segments: ReadonlyArray<Segment>,
  depth: number
): Value | undefined => {
  if (depth === segments.length) return value
  const segment = segments[depth]!
  const isArrayIndex = segment.index >= 0
  if (isArrayIndex || !Array.isArray(value))
    return resolve(resolveSegment(value, segment), segments, depth + 1)
  return value
    .filter(isObject)
    .map((item) => resolve(item, segments, depth))
    .filter((found) => found !== undefined)
}
