/** Counts the documents of a query, and explains how they are found. */
import * as Limits from "../command/Limits.ts"
import type { ReadRefused } from "../command/Refusal.ts"
import type { Expression } from "../filter/Filter.ts"
import type { Collection, State } from "../state/State.ts"
import type { LogTime } from "../value/LogIndex.ts"
import * as Work from "../Work.ts"
import { describe, type AccessPath } from "./AccessPath.ts"
import { locate, openMatches, type Search, searchOf } from "./locate.ts"
import { plan, type AccessPlan } from "./plan.ts"
import type { Prepared } from "./Prepared.ts"
import type { Explained, Query } from "./Query.ts"
import { more, type Reader } from "./Reader.ts"
import { countBySizes, withFallbackIfDue, type Counts } from "./sizes.ts"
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
  const { search } = located
  return readerOf(function* (budget) {
    const { matched } = yield* countMatches(search, plan(search.collection, search.clauses), budget)
    return { _tag: "Counted", count: matched }
  })
}

/** Like `count`, for a filter that is parsed already. @category getters */
export const countIn = Work.fn(function* (
  collection: Collection,
  filter: Expression,
  time: LogTime
): Work.Steps<number> {
  const search = searchOf(collection, filter, time)
  const { matched } = yield* countMatches(search, plan(collection, search.clauses))
  return matched
})

/**
 * Returns the plan of a query, with the numbers of entries that reading all its pages scans, and of matches.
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
  return readerOf(function* (budget) {
    const planned = yield* withFallbackIfDue(
      search,
      plan(search.collection, search.clauses, prepared.sort)
    )
    const { access, matched, scanned } = yield* countMatches(search, planned, budget)
    return { _tag: "Explanation", explained: { ...describe(access), scanned, matched } }
  })
}

/**
 * Counts the matches on `access`, from the sizes of its ranges if they tell. A scan that finds more than
 * `sortMax` starts again on `fallback`, if there is one. It examines `budget()` documents between two pauses.
 *
 * @category getters
 */
export function* countMatches(
  search: Search,
  { access, fallback }: AccessPlan,
  budget = () => Infinity
): Work.Steps<Counts & { readonly access: AccessPath }> {
  const counts = yield* countBySizes(search, access)
  if (counts !== undefined) return { ...counts, access }
  const matches = openMatches(search, access, Sort.byId)
  for (let matched = 0; ; yield) {
    matches.setBudget(budget())
    while (matches.next())
      if (++matched > Limits.sortMax && fallback !== undefined)
        return yield* countMatches(search, { access: fallback, fallback: undefined }, budget)
    if (matches.ended) return { access, scanned: matches.scanned, matched }
  }
}

const readerOf = <A>(body: (budget: () => number) => Work.Steps<A>): Reader<A> => {
  let latestBudget = 1
  const steps = body(() => latestBudget)
  return {
    _tag: "Reader",
    next: (budget) => {
      latestBudget = Math.max(1, budget)
      const step = steps.next()
      return step.done === true ? step.value : more
    }
  }
}
