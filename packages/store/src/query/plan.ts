/**
 * The query planner: chooses an `AccessPath` from the filter, the sort and the index definitions.
 *
 * A lookup by id is best. Next is the index with the most leading field paths that have points (equality
 * conditions). Ties go to an index with a range on the next path, then to one that provides the sort order,
 * then to the primary index (by id), then to the first by name. The last resort is a full scan in id order.
 *
 * An index provides the sort order if, ignoring paths fixed to one value, its paths equal the sort's paths
 * and these all have the same direction. `_id` counts as the last path of both, because it breaks ties.
 *
 * **Gotchas**
 *
 * In a multikey index (`multi`: it has indexed an array), different elements may satisfy different bounds:
 * `[0, 3]` is both over 1 and under 2. So only one bound is used. Such an index also yields duplicates, and
 * never provides a sort order.
 */
import type { Collection, Index } from "../state/State.ts"
import type { Value } from "../value/Value.ts"
import * as Clauses from "./Clauses.ts"
import type { Plan } from "./Query.ts"
import type { Sort } from "./Sort.ts"

/** An index and the key ranges to scan in it. @category models */
export interface AccessPath {
  /** Undefined for the primary index, which is keyed by id. */
  readonly index: Index | undefined
  /**
   * For each leading field path of the index (`index.keys`), the sorted values to look up. `[]` restricts
   * nothing, whereas `[[]]` matches nothing.
   */
  readonly points: ReadonlyArray<ReadonlyArray<Value>>
  /** The bounds on the first field path that has no points. */
  readonly bounds: ReadonlyArray<Clauses.Interval>
  /** Whether documents come in the order of the sort. */
  readonly ordered: boolean
  /** Whether the index is scanned backwards. Implies `ordered`. */
  readonly reverse: boolean
}

/** @category models */
export interface AccessPlan {
  readonly access: AccessPath
  /**
   * An access path in sort order, used if too many documents match to sort them in memory. Undefined if
   * `access` is ordered or is a lookup by id, or if no index provides the order.
   */
  readonly fallback: AccessPath | undefined
}

/** The most key ranges to scan in a secondary index. If a path's points would exceed it, they are unused. */
const rangesMax = 100

/** @category constructors */
export const plan = ({ indexes }: Collection, clauses: Clauses.Clauses, sort: Sort): AccessPlan => {
  // `clauses` holds the filter's conditions by path. An empty list of points, as from `$in: []`, matches
  // nothing.
  for (const { points } of clauses.values())
    if (points?.length === 0) return { access: emptyAccess, fallback: undefined }
  let access = primaryAccess(clauses, sort)
  const isLookupById = access.points.length > 0
  if (isLookupById) return { access, fallback: undefined }
  let fallback = access.ordered ? access : undefined
  for (const index of indexes) {
    const candidate = secondaryAccess(index, clauses, sort)
    if (isBetter(candidate, access)) access = candidate
    if (candidate.ordered && (fallback === undefined || isBetter(candidate, fallback)))
      fallback = candidate
  }
  return { access, fallback: access.ordered ? undefined : fallback }
}

/** The number of key ranges to scan: one per combination of points. @category getters */
export const rangeCount = ({ points }: AccessPath): number =>
  points.reduce((product, values) => product * values.length, 1)

/** The leading key values of range number `at`, counted in index order. @category getters */
export const rangePrefix = ({ points }: AccessPath, at: number): ReadonlyArray<Value> => {
  const values: Array<Value> = []
  let rest = at
  for (let position = points.length - 1; position >= 0; position -= 1) {
    const choices = points[position]!
    values.unshift(choices[rest % choices.length]!)
    rest = Math.floor(rest / choices.length)
  }
  return values
}

/** Formats an access path as the `Plan` that `explain` reports. @category getters */
export const describe = (access: AccessPath): Plan => {
  const { bounds, index, ordered: sorted, points } = access
  if (points.some((values) => values.length === 0)) return { _tag: "Nothing", bounds: [], sorted }
  const paths = index === undefined ? ["_id"] : index.keys
  if (index === undefined && points.length + bounds.length === 0)
    return { _tag: "Scan", bounds: [], sorted }
  const boundTexts = bounds.map((bound) => Clauses.describe(paths[points.length]!, bound))
  const rangeTexts = Array.from({ length: rangeCount(access) }, (_, at) => {
    const pointTexts = rangePrefix(access, at).map(
      (value, position) => `${paths[position]} = ${Clauses.show(value)}`
    )
    return [...pointTexts, ...boundTexts].join(", ") || "all"
  })
  return index === undefined
    ? { _tag: "Primary", index: "_id", bounds: rangeTexts, sorted }
    : { _tag: "Index", index: index.name, bounds: rangeTexts, sorted }
}

const emptyAccess: AccessPath = {
  index: undefined,
  points: [[]],
  bounds: [],
  ordered: true,
  reverse: false
}

const noBounds: ReadonlyArray<Clauses.Interval> = []

/** `keys` are the sort's paths before `_id`, and `idSign` is the direction of `_id`. */
const primaryAccess = (clauses: Clauses.Clauses, { idSign, keys }: Sort): AccessPath => {
  const clause = clauses.get("_id")
  // Ids are strings, so no other value can match.
  const ids = clause?.points?.filter((value) => typeof value === "string")
  const ordered = keys.length === 0
  return {
    index: undefined,
    points: ids === undefined ? [] : [ids],
    bounds: ids === undefined ? (clause?.bounds ?? noBounds) : noBounds,
    ordered,
    reverse: ordered && idSign === -1
  }
}

const secondaryAccess = (index: Index, clauses: Clauses.Clauses, sort: Sort): AccessPath => {
  const points: Array<ReadonlyArray<Value>> = []
  let combinations = 1
  for (const path of index.keys) {
    const values = clauses.get(path)?.points
    if (values === undefined || combinations * values.length > rangesMax) break
    combinations *= values.length
    points.push(values)
  }
  const nextPath = index.keys[points.length]
  const bounds = nextPath === undefined ? noBounds : (clauses.get(nextPath)?.bounds ?? noBounds)
  const ordered = !index.multi && providesOrder(index.keys, points, sort)
  return {
    index,
    points,
    bounds: index.multi ? bounds.slice(0, 1) : bounds,
    ordered,
    reverse: ordered && sort.idSign === -1
  }
}

const providesOrder = (
  paths: ReadonlyArray<string>,
  points: AccessPath["points"],
  { idSign, keys }: Sort
): boolean => {
  const varyingPaths = paths.filter((_, at) => points[at]?.length !== 1)
  const pathsBeforeId = varyingPaths.includes("_id")
    ? varyingPaths.slice(0, varyingPaths.indexOf("_id"))
    : varyingPaths
  const sortKeys = keys.filter(({ path }) => points[paths.indexOf(path.text)]?.length !== 1)
  return (
    pathsBeforeId.length === sortKeys.length &&
    sortKeys.every(({ path, sign }, at) => path.text === pathsBeforeId[at] && sign === idSign)
  )
}

const isBetter = (a: AccessPath, b: AccessPath): boolean => {
  const advantage =
    a.points.length - b.points.length ||
    Number(a.bounds.length > 0) - Number(b.bounds.length > 0) ||
    Number(a.ordered) - Number(b.ordered)
  return advantage > 0
}
