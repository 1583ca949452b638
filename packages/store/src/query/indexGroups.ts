/**
 * Finds distinct values and counts by group by skipping through an index: a seek or two for each group, in
 * place of a step for each document.
 *
 * The index must begin with the paths that the filter fixes, followed by the grouped paths. A group is then a
 * run of keys with the same beginning, in each range of the access path.
 */
import { running } from "../advice/Tally.ts"
import * as Matcher from "../filter/Matcher.ts"
import * as Base from "../state/Base.ts"
import * as BaseScan from "../state/BaseScan.ts"
import { beginsWith } from "../state/Indexes.ts"
import * as KeyRange from "../state/KeyRange.ts"
import * as KeyText from "../state/KeyText.ts"
import * as Shapes from "../state/Shapes.ts"
import type { Index, IndexKey } from "../state/State.ts"
import * as Rank from "../tree/Rank.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import {
  isCountable,
  isLookupById,
  rangeCount,
  rangePrefix,
  seekCost,
  within,
  type AccessPath
} from "./AccessPath.ts"
import type { Grouping } from "./Aggregation.ts"
import { countMatches } from "./count.ts"
import { rangeOf } from "./keyRanges.ts"
import type { Search } from "./locate.ts"
import { restricts, secondaryAccess, type AccessPlan } from "./plan.ts"
import { countExpired, forEachExpiredMatch } from "./sizes.ts"

/**
 * Receives a group with a number of its documents, perhaps once for each range. Returns false to stop.
 *
 * @category models
 */
export type AddGroup = (id: Value, count: number) => boolean

/**
 * Passes the groups to `add`. Returns false, having passed none, if no index serves. `scanPlan` is the plan that
 * a scan would take. Groups after the first `wanted`, in the order of the sort, may be missing or incomplete.
 *
 * @category getters
 */
export function* groupByIndex(
  search: Search,
  scanPlan: AccessPlan,
  grouping: Grouping,
  wanted: number,
  add: AddGroup
): Work.Steps<boolean> {
  const { by, fields, isDistinct, sort } = grouping
  if (!fields.every(({ isCount }) => isCount)) return false
  if (by === undefined) {
    const { matched } = yield* countMatches(search, scanPlan)
    if (matched > 0) add(null, matched)
    return true
  }
  const runs = isLookupById(scanPlan.access)
    ? undefined
    : chooseRuns(search, scanPlan.access, grouping)
  if (runs === undefined) return false
  const isIndexOrder = typeof by === "string" && sort.keys.length === 0 && sort.idSign === 1
  const job = { ...runs, search, grouping, add, groupsMax: isIndexOrder ? wanted : Infinity }
  const expired = isDistinct ? undefined : yield* expiredByGroup(search, grouping)
  for (let at = 0, count = rangeCount(runs.access); at < count; at += 1) {
    const prefix = rangePrefix(runs.access, at)
    if (!(yield* expired === undefined ? findValues(job, prefix) : countRuns(job, prefix, expired)))
      break
  }
  return true
}

interface Runs {
  readonly index: Index
  readonly access: AccessPath
  /** The positions of the grouped paths among those of the index. */
  readonly columns: ReadonlyArray<number>
  /** How many leading values the keys of a run share. */
  readonly depth: number
}

interface Job extends Runs {
  readonly search: Search
  readonly grouping: Grouping
  readonly add: AddGroup
  /** How many groups to take from each range. */
  readonly groupsMax: number
}

const chooseRuns = (search: Search, scanAccess: AccessPath, { by, isDistinct }: Grouping) => {
  const serving = search.collection.indexes.flatMap((index): ReadonlyArray<Runs> => {
    const columns = [by!].flat().map((path) => index.columns.indexOf(path))
    if (columns.includes(-1) || index.postings !== undefined) return []
    const access = secondaryAccess(index, search.clauses)
    const fixed = access.points.length
    const depth = Math.max(fixed, ...columns.map((column) => column + 1))
    for (let column = fixed; column < depth; column += 1) if (!columns.includes(column)) return []
    const runs = { index, access, columns, depth }
    return (isDistinct ? servesDistinct(runs, scanAccess) : servesCounts(runs)) ? [runs] : []
  })
  return serving.find(({ access }) => access.exact) ?? serving[0]
}

/** An array is one group, but has an entry for each element. */
const servesCounts = ({ access, columns, index }: Runs) =>
  isCountable(access) && !columns.some((column) => Shapes.has(index.shapes, column, Shapes.several))

const servesDistinct = ({ access, columns, index }: Runs, scanAccess: AccessPath) => {
  const column = columns[0]!
  // Otherwise another index finds the matches, which may be far fewer than the entries of this one.
  const isNarrow = access.exact || scanAccess.index === index || !restricts(scanAccess)
  if (!Shapes.has(index.shapes, column, Shapes.several)) return isNarrow
  // A condition on an array selects documents, and all their elements count. And the key of an array that is an
  // element looks like that of a whole array.
  const isUnrestricted = column === access.points.length && access.bounds.length === 0
  return isNarrow && isUnrestricted && !Shapes.has(index.shapes, column, Shapes.nestedArray)
}

/** The values that the keys of a run share, and their text. */
const runOf = (key: IndexKey, depth: number) => {
  const { rest, values } = KeyText.read(key, depth)
  Work.spend(Work.entryCost + key.length)
  return { values, head: key.slice(0, key.length - rest.length) }
}

/** A seek in a base takes a round trip, so it loads this many entries, which may hold the next runs. */
const entriesPerSeek = 32

const afterRun = (range: KeyRange.KeyRange, head: string) =>
  KeyRange.intersect(range, KeyRange.after(KeyRange.startingWith(head)))

/** Takes the value of the first match in each run of one range. Returns false if `add` has stopped. */
function* findValues(job: Job, prefix: string): Work.Steps<boolean> {
  const { access, add, columns, depth, grouping, groupsMax, index, search } = job
  const column = columns[0]!
  const matcher = access.exact ? Matcher.always : search.matcher
  const range = rangeOf(access, prefix)
  let scan = BaseScan.open(index.entries, index.base, range, { expected: entriesPerSeek })
  /** The beginning of the keys that can add nothing more. */
  let finished: string | undefined
  for (let found = 0; found < groupsMax;) {
    Work.spend(Work.entryCost)
    if (Work.shouldYield()) yield
    if (!(scan.next() ?? (yield* BaseScan.next(scan)))) break
    const { key, value: stored } = scan
    // A seek begins only at a run's second entry, so values that are all different cost no more than a scan.
    if (finished !== undefined && key.startsWith(finished)) {
      if (scan instanceof BaseScan.BaseScan && scan.hasLoaded) continue
      Work.spend(seekCost)
      const rest = afterRun(range, finished)
      scan = BaseScan.open(index.entries, index.base, rest, { expected: entriesPerSeek })
      continue
    }
    running.examined += 1
    if (stored.expiresMs <= search.time) continue
    const matches = Matcher.test(matcher, stored)
    if (!(Work.isPaused(matches) ? yield* Work.wait<boolean>(matches) : matches)) continue
    running.matched += 1
    const { head, values } = runOf(key, depth)
    const value = values[column]!
    // A missing field has the key of null, and a whole array has a key too. Neither is a value.
    const mayBeNull = value === null && Shapes.has(index.shapes, column, Shapes.storedNull)
    if (mayBeNull) Work.spend(stored.bytes)
    if (mayBeNull && !grouping.idsOf(stored.document).includes(null)) continue
    finished = Array.isArray(value) ? prefix + KeyText.arrayTag : head
    if (Array.isArray(value) || (value === null && !mayBeNull)) continue
    if (!add(value, 1)) return false
    found += 1
  }
  return true
}

/** How many expired matches each group has, by the `KeyText` of its id. */
function* expiredByGroup(search: Search, { idsOf }: Grouping): Work.Steps<Map<string, number>> {
  const counts = new Map<string, number>()
  if (countExpired(search) > 0)
    yield* forEachExpiredMatch(search, ({ bytes, document }) => {
      Work.spend(bytes)
      const id = KeyText.of(idsOf(document)[0]!)
      counts.set(id, (counts.get(id) ?? 0) + 1)
    })
  return counts
}

/** Counts each run of one range, less what is left in `expired`. Returns false if `add` has stopped. */
function* countRuns(job: Job, prefix: string, expired: Map<string, number>): Work.Steps<boolean> {
  const { add, columns, grouping, groupsMax, index } = job
  const nextRun = index.base ? runsInBase(job, index.base, prefix) : runsInTree(job, prefix)
  for (let found = 0; ;) {
    Work.spend(2 * seekCost)
    if (Work.shouldYield()) yield
    const next = found === groupsMax ? undefined : nextRun()
    const run = Work.isPaused(next) ? yield* Work.wait<Run | undefined>(next) : next
    if (run === undefined) return true
    const { entries, values } = run
    const id =
      typeof grouping.by === "string"
        ? values[columns[0]!]!
        : columns.map((column) => values[column]!)
    const idText = KeyText.of(id)
    const left = expired.get(idText) ?? 0
    if (left > 0) expired.set(idText, Math.max(0, left - entries))
    if (left >= entries) continue
    if (!add(id, entries - left)) return false
    found += 1
  }
}

interface Run {
  readonly values: ReadonlyArray<Value>
  readonly entries: number
}

type NextRun = () => Work.Work<Run | undefined>

const runsInTree = ({ access, depth, index }: Runs, prefix: string): NextRun => {
  const range = within(access, prefix)
  const end = Rank.end(index.entries, range)
  let rank = Rank.start(index.entries, range)
  return () => {
    if (rank === end) return undefined
    const { head, values } = runOf(Rank.entryAt(index.entries, rank)[0], depth)
    const entries = Math.min(end, Rank.end(index.entries, beginsWith(head))) - rank
    rank += entries
    return { values, entries }
  }
}

/** Counts the keys that are loaded. The engine counts a run that goes on beyond them. */
const runsInBase = ({ access, depth, index }: Runs, base: Base.Base, prefix: string): NextRun => {
  const range = rangeOf(access, prefix)
  const open = (rest: KeyRange.KeyRange) =>
    new BaseScan.BaseScan(index.entries, base, rest, { keysOnly: true, expected: 256 })
  let scan = open(range)
  /** Whether `scan` is at the first entry of the next run. */
  let isAhead = false
  return Work.fn(function* () {
    if (!isAhead && !(yield* BaseScan.next(scan))) return undefined
    const { head, values } = runOf(scan.key, depth)
    for (let entries = 1; scan.hasLoaded && scan.next(); entries += 1)
      if ((isAhead = !scan.key.startsWith(head))) return { values, entries }
    const run = KeyRange.intersect(range, KeyRange.startingWith(head))
    scan = open(afterRun(range, head))
    isAhead = false
    return { values, entries: yield* Base.wait(() => Base.count(index.entries, base, run)) }
  })
}
