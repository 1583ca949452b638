/**
 * Defines the sort order of a query. The order is total, so the sort values plus `_id` identify a position.
 *
 * A document's sort values are its values at the sort's paths. `_id` breaks ties in the direction of the last
 * path (ascending if there is none), so that an index read backwards gives a descending sort.
 *
 * Two paths are computed: `name.$folded`, as in an index, and `$score` (`text/Search.ts`, `vector/Near.ts`). A
 * filter with `$near` has the default sort `[["$score", -1]]`.
 *
 * **Gotchas**
 *
 * If a path resolves to several values or to an array, an ascending sort uses the smallest value or
 * element, and a descending sort the largest. An index has an entry for each element, so it cannot
 * provide the order of such a path.
 */
import type { Expression } from "../filter/Expression.ts"
import { parsePath, values as valuesAt, type Path } from "../filter/Path.ts"
import { singleValueAt, multiValued } from "../state/IndexKeys.ts"
import * as KeyText from "../state/KeyText.ts"
import type { Stored } from "../state/State.ts"
import { score, type Search } from "../text/Search.ts"
import { fieldOf, foldValue, kindOf } from "../text/TextIndex.ts"
import { compare as compareValues, isDate, isObject } from "../value/Compare.ts"
import type { Document, Value } from "../value/Value.ts"
import * as Near from "../vector/Near.ts"
import * as Work from "../Work.ts"
import { invalidQuery, type QueryRefused } from "./invalidQuery.ts"
import type { Position } from "./Query.ts"

/** 1 is ascending, -1 is descending. @category models */
export type Direction = 1 | -1

/** @category models */
export interface SortKey {
  /** Its `text` is as it was written. Its segments lead to the field. */
  readonly path: Path
  readonly sign: Direction
  readonly isFolded?: boolean
  /** For `$score`: the `$near` of the filter, or else its first `$search`. */
  readonly search?: Search
  readonly near?: Near.Near
}

/** @category models */
export interface Sort {
  readonly _tag: "Sort"
  /** The paths before `_id`. Paths after `_id` are dropped, because ids are unique. */
  readonly keys: ReadonlyArray<SortKey>
  /** The direction of `_id`, which breaks ties. */
  readonly idSign: Direction
}

/** The maximum number of sort paths. */
const keysMax = 8

/** The default sort: ascending by `_id`. @category constructors */
export const byId: Sort = { _tag: "Sort", keys: [], idSign: 1 }

/** `filter` is that of the same query. `language` defaults to the latest. @category constructors */
export const parse = (
  sort: ReadonlyArray<readonly [string, Direction]>,
  filter?: Expression,
  language = Infinity
): Sort | QueryRefused => {
  if (sort.length === 0)
    return conditionsOf(filter).some(isNear) ? parse([["$score", -1]], filter) : byId
  if (sort.length > keysMax) return invalidQuery("sort", `a sort has at most ${keysMax} paths`)
  const keys: Array<SortKey> = []
  let idSign: Direction | undefined
  for (const [at, [text, sign]] of sort.entries()) {
    const key = language >= 4 ? parseKey(text, sign, filter) : parsePlainKey(text, sign)
    if (typeof key === "string") return invalidQuery(`sort[${at}]`, key)
    if (keys.some(({ path }) => path.text === text))
      return invalidQuery(`sort[${at}]`, "the path is given twice")
    if (text === "_id") idSign ??= sign
    else if (idSign === undefined) keys.push(key)
  }
  return { _tag: "Sort", keys, idSign: idSign ?? keys.at(-1)?.sign ?? 1 }
}

/** Returns the key, or the issue. */
const parsePlainKey = (text: string, sign: Direction): SortKey | string => {
  const path = parsePath(text)
  return path._tag === "Issue" ? path.issue : { path, sign }
}

/** A rule's filter stands under `$or`, so it plays no part in `$score`. */
const conditionsOf = (filter: Expression | undefined) =>
  filter?._tag === "And" ? filter.nodes : [filter]

const isNear = (node: Expression | undefined) => node?._tag === "Near"

const parseScore = (sign: Direction, filter: Expression | undefined): SortKey | string => {
  const path: Path = { _tag: "Path", text: "$score", segments: [] }
  const [near, other] = conditionsOf(filter).filter(isNear)
  if (near !== undefined)
    return other ? "$score is ambiguous, because the filter has $near twice" : { path, sign, near }
  const search = conditionsOf(filter).find((node) => node?._tag === "Search")
  return search === undefined
    ? "$score needs a $search in the filter, outside $or and $nor"
    : { path, sign, search }
}

const parseKey = (text: string, sign: Direction, filter?: Expression): SortKey | string => {
  if (text === "$score") return parseScore(sign, filter)
  if (!text.startsWith("$") && !text.includes(".$")) return parsePlainKey(text, sign)
  if (kindOf(text) !== "$folded")
    return "no field has a name that begins with $; sort by a path, <path>.$folded or $score"
  const key = parsePlainKey(fieldOf(text), sign)
  return typeof key === "string" ? key : { path: { ...key.path, text }, sign, isFolded: true }
}

/** Computes a document's position in the sort order. @category getters */
export const positionOf = (
  { keys }: Sort,
  { bytes, document }: Pick<Stored, "bytes" | "document">
): Work.Work<Position> => {
  const { _id: id } = document
  if (keys.length === 0) return { values: [], id }
  const sortValues = Work.map(keys, (key) => {
    Work.spend(bytes)
    return sortValueOf(document, key)
  })
  return Work.andThen(sortValues, (all) => ({ values: all, id }))
}

/**
 * Fast path of `positionOf`. Returns undefined unless every sort value is a short scalar, which is cheap
 * enough to compare without pausing.
 *
 * @category getters
 */
export const shortPositionOf = ({ keys }: Sort, document: Document): Position | undefined => {
  const { _id: id } = document
  const sortValues = keys.map((key) =>
    key.isFolded || key.search || key.near
      ? sortValueOf(document, key)
      : (singleValueAt(document, key.path) ?? null)
  )
  return sortValues.every(isShort) ? { values: sortValues, id } : undefined
}

const isShort = (value: Value | typeof multiValued): value is Value => {
  if (typeof value === "string") return value.length <= shortStringMax
  return typeof value === "object" ? value === null || isDate(value) : value !== multiValued
}

const shortStringMax = 512

/** Negative if `a` comes first. @category comparing */
export const compare = ({ idSign, keys }: Sort, a: Position, b: Position): number => {
  for (let at = 0; at < keys.length; at += 1) {
    const order = compareValues(a.values[at], b.values[at])
    if (order !== 0) return order * keys[at]!.sign
  }
  return a.id === b.id ? 0 : a.id < b.id ? -idSign : idSign
}

/**
 * Like `compare`, but charges `costPerPath` to the work budget, and can pause between paths (`Work.ts`).
 *
 * @category comparing
 */
export const compareInSteps = (
  sort: Sort,
  a: Position,
  b: Position,
  costPerPath: number
): Work.Work<number> => {
  const byValues = Work.reduce(sort.keys, 0, (order, { sign }, at) => {
    if (order !== 0) return order
    Work.spend(costPerPath)
    return compareValues(a.values[at], b.values[at]) * sign
  })
  return Work.andThen(byValues, (order) => order || compare(byId, a, b) * sort.idSign)
}

/** The smallest value at `path` if the key is ascending, else the largest. A missing value counts as null. */
const sortValueOf = (document: Document, key: SortKey): Value => {
  const { isFolded, near, path, search, sign } = key
  if (near !== undefined) return Near.score(near, document)
  if (search !== undefined) return score(search, document)
  let best: Value | undefined
  /**
   * Objects and arrays are compared by their `KeyText` encoding, so that a large `best` is traversed only
   * once.
   */
  let bestText: string | undefined
  const consider = (stored: Value = null) => {
    const value = isFolded ? foldValue(stored) : stored
    const text = isNested(best) && isNested(value) ? KeyText.of(value) : undefined
    const order =
      text === undefined
        ? compareValues(value, best)
        : compareValues(text, (bestText ??= KeyText.of(best!)))
    if (best !== undefined && order * sign >= 0) return
    best = value
    bestText = text
  }
  for (const reached of valuesAt(document, path))
    if (Array.isArray(reached)) for (const item of reached) consider(item)
    else consider(reached)
  return best ?? null
}

const isNested = (value: Value | undefined) => Array.isArray(value) || isObject(value)
