/**
 * The query planner: chooses an `AccessPath` from the filter, the sort and the indexes.
 *
 * A lookup by id is best. Next is an index on `$words` that serves a `$search`. Otherwise it is the index with
 * the most leading field paths that have points (equality conditions).
 * Ties go to an index with a range on the next path, then to one that provides the sort order,
 * then to one that repeats no document, then to the primary index (by id), then to the first by name. If the
 * winner does not decide the whole filter, an index with far fewer entries in its ranges replaces it. An index
 * on `$vector` that serves a `$near` replaces the result, unless that is in sort order or reads far fewer documents.
 *
 * An index provides the sort order if, ignoring paths fixed to one value, its paths equal the sort's paths
 * and these all have the same direction. `_id` counts as the last path of both, because it breaks ties. Paths
 * with several points can be ignored too, by merging their ranges.
 *
 * **Gotchas**
 *
 * At a path where a document has an array, different elements may satisfy different bounds: `[0, 3]` is both
 * over 1 and under 2. So only one bound is used. Such a path provides no sort order, and repeats documents
 * unless it is fixed to one value. The other paths of the index are not affected.
 */
import { longListMax, pageDefault } from "../command/Limits.ts"
import { nullTag } from "../state/KeyText.ts"
import * as Shapes from "../state/Shapes.ts"
import type { Collection, Index } from "../state/State.ts"
import { hasWords } from "../text/TextIndex.ts"
import { estimateCost, isLookupById, type AccessPath } from "./AccessPath.ts"
import type * as Clauses from "./Clauses.ts"
import type { Sort } from "./Sort.ts"
import * as VectorAccess from "./vectorAccess.ts"
import * as WordAccess from "./wordAccess.ts"

/** @category models */
export interface AccessPlan {
  readonly access: AccessPath
  /**
   * Used if too many documents match to keep them in memory. With a sort it is in sort order, and undefined if
   * `access` is ordered or is a lookup by id, or if no index provides the order. Without a sort it repeats no
   * document, and is undefined unless `access` repeats them `anywhere`.
   */
  readonly fallback: AccessPath | undefined
}

/** Without `sort`, the documents may come in any order. @category constructors */
export const plan = (collection: Collection, clauses: Clauses.Clauses, sort?: Sort): AccessPlan => {
  // `clauses` holds the filter's conditions by path. An empty list of points, as from `$in: []`, matches
  // nothing.
  for (const { points } of clauses.values())
    if (points?.length === 0) return { access: emptyAccess, fallback: undefined }
  if (clauses.search?.words.length === 0) return { access: emptyAccess, fallback: undefined }
  const primary = primaryAccess(clauses, sort)
  if (isLookupById(primary)) return { access: primary, fallback: undefined }
  const candidates = [primary]
  for (const index of collection.indexes)
    if (mayServe(index, clauses, sort)) candidates.push(secondaryAccess(index, clauses, sort))
  const best = bestOf(candidates)!
  const plain = best.exact
    ? best
    : (searchAccess(collection, clauses, candidates) ?? narrowest(collection, best, candidates))
  const access = clauses.near === undefined ? plain : orVectors(collection, clauses, plain)
  if (sort === undefined)
    return { access, fallback: access.repeats === "anywhere" ? primary : undefined }
  const fallback = access.ordered ? undefined : bestOf(candidates.filter(({ ordered }) => ordered))
  return { access, fallback }
}

/** Without a condition on its first path, an index can beat the primary one only by its order. */
const mayServe = ({ columns }: Index, clauses: Clauses.Clauses, sort: Sort | undefined) =>
  (clauses.has(columns[0]!) || sort?.keys[0]?.path.text === columns[0]) && !hasWords(columns)

/** The index that serves the filter's `$search` with the most points, if any does. @category getters */
export const wordIndexOf = (
  { indexes }: Collection,
  clauses: Clauses.Clauses
): AccessPath | undefined =>
  clauses.search &&
  bestOf(
    indexes
      .map((index) => ({ ...unordered, index, points: pointsOf(index, clauses) }))
      .filter(({ index, points }) => WordAccess.serves(index, points.length, clauses.search!))
  )

/** Only a candidate that uses a further condition competes with the words. */
const searchAccess = (
  collection: Collection,
  clauses: Clauses.Clauses,
  candidates: ReadonlyArray<AccessPath>
): AccessPath | undefined => {
  const leading = wordIndexOf(collection, clauses)
  if (leading === undefined) return undefined
  const rivals = candidates.filter((each) => usesMoreThan(leading, each))
  return narrowest(collection, WordAccess.make(collection, leading, clauses.search!), rivals)
}

const usesMoreThan = (leading: AccessPath, { bounds, index, points }: AccessPath) =>
  bounds.length > 0 || points.some((_, at) => !leading.index!.columns.includes(index!.columns[at]!))

/** The index that serves the filter's `$near` with the most points, if any does. @category getters */
export const vectorIndexOf = (
  { indexes }: Collection,
  clauses: Clauses.Clauses
): AccessPath | undefined =>
  clauses.near &&
  bestOf(
    indexes
      .map((index) => ({ ...unordered, index, points: pointsOf(index, clauses) }))
      .filter((leading) => VectorAccess.serves(leading, clauses.near!))
  )

/** Testing and scoring one document costs about as much as scoring this many vectors of the index. */
const vectorsPerDocument = 16

const orVectors = (collection: Collection, clauses: Clauses.Clauses, plain: AccessPath) => {
  const leading = vectorIndexOf(collection, clauses)
  if (leading === undefined || plain.ordered) return plain
  const vectors = VectorAccess.make(leading, clauses.near!)
  if (!usesMoreThan(leading, plain)) return vectors
  const plainCost =
    vectorsPerDocument * estimateCost(collection, plain, manyEntries / vectorsPerDocument)
  const isFewer = plainCost < estimateCost(collection, vectors, plainCost + 1)
  return isFewer && (collection.base === undefined || plainCost < manyEntries) ? plain : vectors
}

/** Whether the access path leaves out a part of its index. @category predicates */
export const restricts = ({ bounds, points }: AccessPath): boolean =>
  points.length + bounds.length > 0

/** How `index` serves the filter and the sort. @category constructors */
export const secondaryAccess = (
  index: Index,
  clauses: Clauses.Clauses,
  sort?: Sort
): AccessPath => {
  const points = pointsOf(index, clauses)
  const nextPath = index.columns[points.length]
  const allBounds = nextPath === undefined ? noBounds : (clauses.get(nextPath)?.bounds ?? noBounds)
  const isBoundsOnArray = hasArrays(index, points.length)
  let decided = isBoundsOnArray ? 0 : allBounds.length
  let repeats: AccessPath["repeats"] = "never"
  for (const [at, path] of index.columns.entries()) {
    const keys = points[at]
    const isArray = hasArrays(index, at)
    if (isArray && keys?.length !== 1) repeats = keys === undefined ? "anywhere" : "adjacent"
    // A path through an array without objects reaches no value. It is indexed as null, but does not equal it.
    const mayMislead = isArray && keys?.[0] === nullTag && path.includes(".")
    if (keys !== undefined && !mayMislead) decided += clauses.get(path)!.decided
  }
  const order = sort && orderOf(index, points, sort)
  return {
    index,
    points,
    bounds: isBoundsOnArray ? allBounds.slice(0, 1) : allBounds,
    ordered: order !== undefined,
    reverse: order !== undefined && sort?.idSign === -1,
    merged: order === "merged" || repeats === "adjacent",
    exact: decided === clauses.conditions,
    repeats
  }
}

const emptyAccess: AccessPath = {
  index: undefined,
  points: [[]],
  bounds: [],
  ordered: true,
  reverse: false,
  merged: false,
  exact: true,
  repeats: "never"
}

const unordered: AccessPath = { ...emptyAccess, ordered: false, exact: false }

const noBounds: ReadonlyArray<Clauses.Interval> = []

const primaryAccess = (clauses: Clauses.Clauses, sort: Sort | undefined): AccessPath => {
  const clause = clauses.get("_id")
  // Ids are strings, so no other value can match.
  const ids = clause?.points?.filter((value) => typeof value === "string")
  const bounds = ids === undefined ? (clause?.bounds ?? noBounds) : noBounds
  // `keys` are the sort's paths before `_id`, and `idSign` is the direction of `_id`.
  const ordered = sort?.keys.length === 0
  return {
    index: undefined,
    points: ids === undefined ? [] : [ids],
    bounds,
    ordered,
    reverse: ordered && sort?.idSign === -1,
    merged: false,
    exact: (clause?.decided ?? 0) + bounds.length === clauses.conditions,
    repeats: "never"
  }
}

const hasArrays = ({ shapes }: Index, at: number) => Shapes.has(shapes, at, Shapes.several)

/** Every combination of points is a range with a prefix of its own, so both are limited. */
const rangesMax = longListMax
const prefixesLengthMax = 4 * 1024 * 1024

/** The points of the leading paths. If those of a path would exceed a limit, they are unused. */
const pointsOf = (index: Index, clauses: Clauses.Clauses): AccessPath["points"] => {
  const points: Array<ReadonlyArray<string>> = []
  let ranges = 1
  let prefixesLength = 0
  for (const path of index.columns) {
    const conditions = clauses.get(path)
    if (conditions?.points === undefined) break
    const keys = conditions.pointKeys
    const length = keys.reduce((sum, key) => sum + key.length, 0)
    prefixesLength = prefixesLength * keys.length + length * ranges
    ranges *= keys.length
    if (ranges > rangesMax || prefixesLength > prefixesLengthMax) break
    points.push(keys)
  }
  return points
}

/** How the ranges give the sort order: one after the other, merged, or not at all. */
const orderOf = (
  index: Index,
  points: AccessPath["points"],
  { idSign, keys }: Sort
): "sequential" | "merged" | undefined => {
  const { columns: paths } = index
  if (keys.some(({ path }) => hasArrays(index, paths.indexOf(path.text)))) return undefined
  const sortKeys = keys.filter(({ path }) => points[paths.indexOf(path.text)]?.length !== 1)
  const isOrderOf = (varyingPaths: ReadonlyArray<string>) => {
    const idAt = varyingPaths.indexOf("_id")
    return (
      (idAt < 0 ? varyingPaths.length : idAt) === sortKeys.length &&
      sortKeys.every(({ path, sign }, at) => path.text === varyingPaths[at] && sign === idSign)
    )
  }
  if (isOrderOf(paths.filter((_, at) => points[at]?.length !== 1))) return "sequential"
  const hasSeveralRanges = points.some((values) => values.length > 1)
  return hasSeveralRanges && isOrderOf(paths.slice(points.length)) ? "merged" : undefined
}

const bestOf = (candidates: ReadonlyArray<AccessPath>): AccessPath | undefined =>
  candidates.reduce((best, each) => (isBetter(each, best!) ? each : best), candidates[0])

const isBetter = (a: AccessPath, b: AccessPath): boolean => {
  const advantage =
    a.points.length - b.points.length ||
    Number(a.bounds.length > 0) - Number(b.bounds.length > 0) ||
    Number(a.ordered) - Number(b.ordered) ||
    Number(a.repeats === "never") - Number(b.repeats === "never")
  return advantage > 0
}

/**
 * Prefers a candidate with less than half the entries. An ordered access path stops at the limit, so it gives
 * way to an unordered one only if that has no more entries than a page.
 */
const narrowest = (
  collection: Collection,
  best: AccessPath,
  candidates: ReadonlyArray<AccessPath>
): AccessPath => {
  const rivals = candidates.filter((each) => each !== best && restricts(each))
  if (rivals.length === 0) return best
  const costsUpTo = (max: number) =>
    [best, ...rivals].map((each) => estimateCost(collection, each, max))
  let costs = costsUpTo(fewEntries)
  if (collection.base !== undefined && !decides(costs))
    if (!best.ordered || rivals.some(({ ordered }) => ordered)) costs = costsUpTo(manyEntries)
  let [chosen, chosenCost] = [best, costs[0]!]
  for (const [at, rival] of rivals.entries()) {
    const cost = costs[at + 1]!
    if (2 * cost < chosenCost && (rival.ordered || !chosen.ordered || cost <= pageDefault))
      [chosen, chosenCost] = [rival, cost]
  }
  return chosen
}

/** An engine visits the entries that it counts. So it counts few, and many only if that decides nothing. */
const fewEntries = 256
const manyEntries = 20_000

/** Whether exact costs would choose the same: the first with few entries is chosen, whatever those before it have. */
const decides = (costs: ReadonlyArray<number>): boolean => {
  const first = costs.findIndex((cost) => cost < fewEntries)
  return first === 0 || (first > 0 && costs[first]! <= pageDefault)
}
