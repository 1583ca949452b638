/**
 * Answers from the sizes in the trees (`tree/Rank.ts`) what would otherwise take a scan: how many documents
 * match, and where a page begins after `skip`.
 *
 * The trees also hold the documents that have expired and are not yet removed. The expiry index lists those, and
 * they are usually few, so they are tested against the filter and subtracted.
 */
import { sortMax } from "../command/Limits.ts"
import * as Base from "../state/Base.ts"
import { expiresIndex } from "../state/Collections.ts"
import type { Collection, Stored } from "../state/State.ts"
import * as Rank from "../tree/Rank.ts"
import type { Tree } from "../tree/Tree.ts"
import { date } from "../value/Compare.ts"
import * as Work from "../Work.ts"
import {
  baseOf,
  countEntries,
  countRange,
  isCountable,
  rangeCount,
  rangePrefix,
  seekCost,
  treeOf,
  within,
  type AccessPath
} from "./AccessPath.ts"
import * as Candidates from "./Candidates.ts"
import * as Clauses from "./Clauses.ts"
import { rangeOf } from "./keyRanges.ts"
import type { Search } from "./locate.ts"
import { Matches } from "./Matches.ts"
import type { AccessPlan } from "./plan.ts"
import type { Position } from "./Query.ts"
import * as Sort from "./Sort.ts"

/** The entries in the ranges, and how many of them match. @category models */
export interface Counts {
  readonly scanned: number
  readonly matched: number
}

/**
 * Undefined if only a scan can tell, or if a scan is cheaper. An engine may stop counting at `max` matches.
 *
 * @category getters
 */
export function* countBySizes(
  search: Search,
  access: AccessPath,
  max = Infinity
): Work.Steps<Counts | undefined> {
  if (!isCountable(access)) return undefined
  const expired = countExpired(search)
  const scanned = yield* countEntries(search.collection, access, max + expired)
  if (expired === 0 || search.clauses.conditions === 0)
    return { scanned, matched: scanned - expired }
  if (expired > scanned) return undefined
  let matched = scanned
  yield* forEachExpiredMatch(search, () => void (matched -= 1))
  return { scanned, matched }
}

/** Whether `withFallbackIfDue` may change the plan. Most reads need not ask. @category predicates */
export const mayNeedFallback = (
  { collection }: Search,
  { access, fallback }: AccessPlan
): boolean => fallback !== undefined && Base.size(collection) > sortMax && isCountable(access)

/** Takes the fallback at once if the sizes show that too many documents match to sort them. @category combinators */
export function* withFallbackIfDue(search: Search, plan: AccessPlan): Work.Steps<AccessPlan> {
  const counts = mayNeedFallback(search, plan)
    ? yield* countBySizes(search, plan.access, sortMax + 1)
    : undefined
  return counts !== undefined && counts.matched > sortMax
    ? { access: plan.fallback!, fallback: undefined }
    : plan
}

/** Whether `seek` applies, and is cheaper than stepping over `skip` matches. @category predicates */
export const isWorthSeeking = (search: Search, access: AccessPath, skip: number): boolean =>
  skip > rangeCount(access) * (access.merged ? 64 : 8) &&
  access.ordered &&
  isCountable(access) &&
  canSeek(search.collection, access) &&
  countExpired(search) < skip

/** An engine skips within one range, and only if nothing was written on top of it. */
const canSeek = (collection: Collection, access: AccessPath) => {
  const base = baseOf(collection, access)
  return (
    base === undefined ||
    (rangeCount(access) === 1 && base.hidden.size + treeOf(collection, access).size === 0)
  )
}

/**
 * Turns `skip` into a position to start after, and the matches to skip from there: one for each expired document
 * that the position has passed. `access` must be ordered and countable.
 *
 * @category getters
 */
export function* seek(
  search: Search,
  access: AccessPath,
  sort: Sort.Sort,
  skip: number
): Work.Steps<{ readonly after: Position | undefined; readonly skip: number }> {
  const base = baseOf(search.collection, access)
  const skipped =
    base === undefined
      ? yield* skipInTree(treeOf(search.collection, access), access, skip)
      : yield* Base.wait(() =>
          base.source.skip(rangeOf(access, rangePrefix(access, 0)), access.reverse, skip)
        )
  if (skipped === null) return { after: undefined, skip }
  const { last, passed } = skipped
  const after = yield* Work.wait(Sort.positionOf(sort, last))
  let rest = skip - passed
  yield* forEachExpiredMatch(search, (stored) =>
    Work.andThen(Sort.positionOf(sort, stored), (position) => {
      if (Sort.compare(sort, position, after) <= 0) rest += 1
    })
  )
  return { after, skip: rest }
}

/** Passes up to `skip` entries. Null if there are none. */
function* skipInTree(tree: Tree<string, Stored>, access: AccessPath, skip: number) {
  const spans: Array<Span> = []
  for (let at = 0, count = rangeCount(access); at < count; at += 1) {
    const prefix = rangePrefix(access, at)
    const range = within(access, prefix)
    spans.push({ prefix, from: Rank.start(tree, range), to: Rank.end(tree, range) })
    Work.spend(2 * seekCost)
    if (Work.shouldYield()) yield
  }
  const entries = sizeOf(spans)
  const passed = Math.min(skip, entries)
  if (passed === 0) return null
  const rank = access.reverse ? entries - passed : passed - 1
  const last = access.merged ? yield* selectMerged(tree, spans, rank) : select(tree, spans, rank)
  return { passed, last }
}

/** How many documents of the collection have expired, whether they match or not. @category getters */
export const countExpired = (search: Search): number => {
  const access = expiredAccess(search)
  return access === undefined ? 0 : countRange(search.collection, access, 0)
}

/** Visits the expired documents that match the filter. @category combinators */
export function* forEachExpiredMatch(
  search: Search,
  visit: (stored: Stored) => Work.Work<void>
): Work.Steps<void> {
  const access = expiredAccess(search)
  if (access === undefined) return
  const candidates = Candidates.open(search.collection, access, Sort.byId)
  const matches = new Matches(candidates, {
    matcher: search.matcher,
    time: undefined,
    multi: false
  })
  matches.setBudget(Infinity)
  while (!matches.ended)
    if (matches.next()) yield* Work.wait(visit(matches.value))
    else if (!matches.ended) yield
}

const expiredAccess = ({ collection, time }: Search): AccessPath | undefined => {
  const index = collection.indexes.find(({ name }) => name === expiresIndex)
  return (
    index && {
      index,
      points: [],
      bounds: [Clauses.range("$lte", date(time))],
      ordered: false,
      reverse: false,
      merged: false,
      exact: false,
      repeats: "never"
    }
  )
}

/** The entries of one range that have the ranks `[from, to)`. */
interface Span {
  readonly prefix: string
  readonly from: number
  readonly to: number
}

const sizeOf = (spans: ReadonlyArray<Span>) =>
  spans.reduce((sum, { from, to }) => sum + to - from, 0)

/** The span that holds entry number `rank` of all spans one after the other, and that entry's offset in it. */
const locateIn = (spans: ReadonlyArray<Span>, rank: number): readonly [Span, number] => {
  let [at, offset] = [0, rank]
  for (; offset >= spans[at]!.to - spans[at]!.from; at += 1)
    offset -= spans[at]!.to - spans[at]!.from
  return [spans[at]!, offset]
}

const select = (tree: Tree<string, Stored>, spans: ReadonlyArray<Span>, rank: number): Stored => {
  const [{ from }, offset] = locateIn(spans, rank)
  return Rank.entryAt(tree, from + offset)[1]
}

/** Entry number `rank` of the merged spans, by quickselect: each round cuts all spans at one pivot. */
function* selectMerged(
  tree: Tree<string, Stored>,
  spans: ReadonlyArray<Span>,
  rank: number
): Work.Steps<Stored> {
  for (let [remaining, wanted] = [spans, rank]; ;) {
    const [middle] = locateIn(remaining, sizeOf(remaining) >>> 1)
    const [key, pivot] = Rank.entryAt(tree, (middle.from + middle.to) >>> 1)
    const rest = key.slice(middle.prefix.length)
    const below: Array<Span> = []
    const above: Array<Span> = []
    for (const span of remaining) {
      const { from, prefix, to } = span
      const pivotKey = prefix + rest
      const cut = Math.max(
        from,
        Math.min(
          to,
          Rank.start(tree, (each) => (each < pivotKey ? -1 : 0))
        )
      )
      const firstAbove = span === middle ? cut + 1 : cut
      if (from < cut) below.push({ prefix, from, to: cut })
      if (firstAbove < to) above.push({ prefix, from: firstAbove, to })
      Work.spend(seekCost)
      if (Work.shouldYield()) yield
    }
    const pivotRank = sizeOf(below)
    if (wanted === pivotRank) return pivot
    remaining = wanted < pivotRank ? below : above
    if (wanted > pivotRank) wanted -= pivotRank + 1
  }
}
