/** Selects the documents for an update or delete by filter: the matches after its cursor, in sort order. */
import type { Read, UpdateDocuments } from "../command/Command.ts"
import { matchesMax } from "../command/Limits.ts"
import type { OperationRefused, SortTooLarge } from "../command/Refusal.ts"
import type { Expression } from "../filter/Filter.ts"
import { parsePath, type Path } from "../filter/Path.ts"
import type { Collection, Stored } from "../state/State.ts"
import * as Base64 from "../value/Base64.ts"
import { isId } from "../value/Canonical.ts"
import { date, isObject } from "../value/Compare.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import type { LogTime } from "../value/LogIndex.ts"
import { sortFields as withSortedFieldNames } from "../value/Normal.ts"
import * as Packed from "../value/Packed.ts"
import * as Work from "../Work.ts"
import { find, findPast } from "./find.ts"
import { parseFilter, parseReadFilter, parseSort } from "./parse.ts"
import type { Position } from "./Query.ts"
import * as Sort from "./Sort.ts"

/** `command/Command.ts` describes the fields. @category models */
export type Input = Pick<
  typeof UpdateDocuments.Type,
  "filter" | "sort" | "limit" | "due" | "cursor"
>

/** @category models */
export interface Selection {
  readonly _tag: "Selection"
  readonly filter: Expression
  /** The length of the filter as JSON. */
  readonly filterLength: number
  /** The filter as canonical JSON. */
  readonly filterText?: string
  readonly sort: Sort.Sort
  readonly limit: number
  /** If set, selects only documents whose date at this path is at or before the log's time. */
  readonly due: Path | undefined
  /** The decoded cursor, if the input has one. Only documents after this position are selected. */
  readonly after: Position | undefined
}

/** Parses `input` by the rules of `language`, by default the latest. @category constructors */
export const parse = (input: Input, language?: number): Selection | OperationRefused =>
  parseWith(parseFilter(input.filter, language), input, language)

/** Like `parse`, for a read outside the log (TX10). @category constructors */
export const parseRead = (input: Input): Selection | OperationRefused =>
  parseWith(parseReadFilter(input.filter), input)

const parseWith = (
  filter: ReturnType<typeof parseFilter>,
  input: Input,
  language?: number
): Selection | OperationRefused => {
  if (filter._tag !== "Filter") return filter
  const sort = parseSort(input.sort, filter.node, language)
  if (sort._tag !== "Sort") return sort
  const due = input.due === undefined ? undefined : parsePath(input.due)
  if (due?._tag === "Issue") return { _tag: "InvalidCommand", path: "due", issue: due.issue }
  const after = input.cursor === undefined ? undefined : decodeCursor(input.cursor, sort)
  if (input.cursor !== undefined && after === undefined) return invalidCursor
  const limit = input.limit ?? Infinity
  return {
    _tag: "Selection",
    filter: filter.node,
    filterLength: filter.text.length,
    filterText: filter.text,
    sort,
    limit,
    due,
    after
  }
}

const invalidCursor: OperationRefused = {
  _tag: "InvalidCommand",
  path: "cursor",
  issue: "expected the `next` of an earlier write with the same sort"
}

/** Finds the selected documents. If there are more than `matchesMax`, returns a refusal. @category getters */
export const select = (
  { after, due, filter, limit, sort }: Selection,
  collection: Collection,
  time: LogTime
): Work.Work<ReadonlyArray<Stored> | OperationRefused> => {
  const fullFilter = due === undefined ? filter : andDue(filter, due, time)
  const search = find(collection, fullFilter, time, Math.min(limit, matchesMax + 1), sort, after)
  return Work.andThen(search, withinLimit)
}

/** Like `select`, but leaves out the first `skip` matches. For a selection without cursor or `due`. @category getters */
export const selectPast = (
  { filter, limit, sort }: Selection,
  collection: Collection,
  time: LogTime,
  skip: number
): Work.Work<ReadonlyArray<Stored> | OperationRefused | typeof SortTooLarge.Encoded> =>
  Work.andThen(
    findPast(collection, filter, time, Math.min(limit, matchesMax + 1), sort, skip),
    withinLimit
  )

const withinLimit = <A extends object>(matches: A): A | OperationRefused =>
  Array.isArray(matches) && matches.length > matchesMax
    ? { _tag: "TooManyMatches", max: matchesMax }
    : matches

/** The id, if the read only gets one document. Most reads do, and they need no plan. @category getters */
export const idOf = ({ count, cursor, due, filter, limit, sort }: Read): string | undefined => {
  if ((count ?? cursor ?? due ?? limit ?? sort) !== undefined || !isObject(filter)) return undefined
  const { _id: id } = filter
  return isId(id) && Object.keys(filter).length === 1 ? id : undefined
}

/** Whether the read may visit many documents. @category predicates */
export const isSearch = (read: Read): boolean => idOf(read) === undefined

/** The conditions of a filter that must all hold. @category getters */
export const conjunctsOf = (filter: Expression): ReadonlyArray<Expression> =>
  filter._tag === "And" ? filter.nodes : [filter]

const andDue = (filter: Expression, path: Path, time: LogTime): Expression => ({
  _tag: "And",
  nodes: [
    ...conjunctsOf(filter),
    { _tag: "Field", path, test: { _tag: "Range", op: "$lte", value: date(time) } }
  ]
})

/**
 * The cursor with which the next write continues after `last`. Commands and stored results contain it, so its
 * format must not change, and all nodes must encode the fields of an object in the same order.
 *
 * @category encoding
 */
export const cursorAfter = ({ sort }: Selection, last: Stored): Work.Work<string> =>
  Work.andThen(Sort.positionOf(sort, last), ({ id, values }) =>
    Base64.encode(
      Packed.encodeWithHeadroom([signatureOf(sort), id, ...values.map(withSortedFieldNames)], 0)
    )
  )

const decodeCursor = (cursor: string, sort: Sort.Sort): Position | undefined => {
  const decoded = Packed.decode(Base64.decode(cursor) ?? new Uint8Array())
  if (decoded._tag !== "Value" || !Array.isArray(decoded.value)) return undefined
  const [signature, id, ...values] = decoded.value
  const isValid = signature === signatureOf(sort) && typeof id === "string"
  return isValid && values.length === sort.keys.length ? { id, values } : undefined
}

/** Identifies a sort, so that a cursor of another sort is rejected. Each vector gives another order. */
const signatureOf = ({ idSign, keys }: Sort.Sort) =>
  keys.reduce((text, key) => `${text}${nameOf(key)},${key.sign},`, "") + idSign

const nameOf = ({ near, path }: Sort.SortKey) =>
  near ? `${path.text} ${Fingerprint.of(near.path.text + Base64.encode(near.vector))}` : path.text
