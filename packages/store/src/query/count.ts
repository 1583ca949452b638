/** Counts the documents of a query, and explains how they are found. */
import { countUnexpired } from "../apply/expiry.ts"
import * as Limits from "../command/Limits.ts"
import type { ReadRefused } from "../command/Refusal.ts"
import type { State } from "../state/State.ts"
import * as Work from "../Work.ts"
import type { Matches } from "./Matches.ts"
import { describe, plan, type AccessPath, type AccessPlan } from "./plan.ts"
import type { Prepared } from "./Prepared.ts"
import type { Explained, Query } from "./Query.ts"
import { more, type More, type Reader } from "./Reader.ts"
import { locate, openMatches, type Search } from "./locate.ts"
import * as Sort from "./Sort.ts"

/** @category models */
export interface Counted {
  readonly _tag: "Counted"
  readonly count: number
}

/** @category models */
export interface Explanation {
  readonly _tag: "Explanation"
  readonly explained: Explained
}

/** How many documents match; sort and projection do not matter. @category constructors */
export const count = (state: State, query: Query | Prepared): Reader<Counted> | ReadRefused => {
  const located = locate(state, query)
  if (located._tag !== "Located") return located
  const { prepared, search } = located
  const { collection } = search
  const hasFilter = prepared.clauses !== undefined
  if (!hasFilter) {
    let runStep = () => countUnexpired(collection, state)
    const next = (): More | Counted => {
      const countOrPaused = runStep()
      if (!Work.isPaused(countOrPaused)) return { _tag: "Counted", count: countOrPaused }
      runStep = countOrPaused.resume
      return more
    }
    return { _tag: "Reader", next }
  }
  const { access, fallback } = plan(collection, search.clauses, Sort.byId)
  // A multikey index can yield a document twice, so its scan keeps a set of seen ids. To bound that set,
  // after `sortMax` matches the count starts again on `fallback`, which is in id order and needs no such set.
  const isMultikey = access.index?.multi === true
  const accessPlan = { access, fallback: isMultikey ? fallback : undefined }
  return new CountingReader(search, accessPlan, Sort.byId, ({ matched }) => ({
    _tag: "Counted",
    count: matched
  }))
}

/**
 * Runs the query, and returns its plan with the numbers of documents scanned and matched.
 *
 * If no index provides the sort order and more than `Limits.sortMax` documents match, `explain` still
 * succeeds, but a read of the query is refused with `SortTooLarge`.
 *
 * @category constructors
 */
export const explain = (
  state: State,
  query: Query | Prepared
): Reader<Explanation> | ReadRefused => {
  const located = locate(state, query)
  if (located._tag !== "Located") return located
  const { prepared, search } = located
  const accessPlan = plan(search.collection, search.clauses, prepared.sort)
  return new CountingReader(search, accessPlan, prepared.sort, ({ access, matched, scanned }) => ({
    _tag: "Explanation",
    explained: { ...describe(access), scanned, matched }
  }))
}

interface ScanStats {
  readonly access: AccessPath
  readonly scanned: number
  readonly matched: number
}

/** Counts the matches on `access`. Beyond `sortMax` of them, starts again on `fallback`, if there is one. */
class CountingReader<A> implements Reader<A> {
  readonly _tag = "Reader"

  private readonly search: Search
  private readonly sort: Sort.Sort
  private readonly finish: (stats: ScanStats) => A
  private readonly fallback: AccessPath | undefined
  private access: AccessPath
  private matches: Matches
  private matched = 0

  constructor(
    search: Search,
    { access, fallback }: AccessPlan,
    sort: Sort.Sort,
    finish: (stats: ScanStats) => A
  ) {
    this.search = search
    this.sort = sort
    this.finish = finish
    this.fallback = fallback
    this.access = access
    this.matches = openMatches(search, access, sort)
  }

  next(budget: number): More | A {
    const { fallback, matches } = this
    matches.setBudget(Math.max(1, budget))
    while (matches.next()) {
      this.matched += 1
      if (this.matched > Limits.sortMax && fallback !== undefined && this.access !== fallback) {
        this.access = fallback
        this.matches = openMatches(this.search, fallback, this.sort)
        this.matched = 0
        return more
      }
    }
    if (!matches.ended) return more
    return this.finish({ access: this.access, scanned: matches.scanned, matched: this.matched })
  }
}
