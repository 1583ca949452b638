/** Finds the documents for `DeleteDocuments`, in id order regardless of which index is used. */
import * as Limits from "../command/Limits.ts"
import type { Node } from "../filter/Filter.ts"
import * as Matcher from "../filter/Matcher.ts"
import { byText, type Collection, type Stored } from "../state/State.ts"
import type { LogTime } from "../value/LogIndex.ts"
import * as Work from "../Work.ts"
import * as Clauses from "./Clauses.ts"
import { plan, type Access } from "./plan.ts"
import { openMatches, type Search } from "./locate.ts"
import * as Sort from "./Sort.ts"

/**
 * Returns up to `max` documents that match and have not expired at `time`, lowest `_id` first.
 *
 * @category getters
 */
export const find = Work.fn(function* (
  collection: Collection,
  node: Node,
  time: LogTime,
  max: number
): Work.Steps<ReadonlyArray<Stored>> {
  const search = { collection, clauses: Clauses.of(node), matcher: Matcher.make(node), time }
  const { access, fallback } = plan(collection, search.clauses, Sort.byId)
  if (access.ordered) return yield* takeMatches(search, access, max)
  const found = yield* takeMatches(search, access, Limits.sortMax + 1)
  // Too many to sort in memory, so scan in id order. The primary index always provides such a fallback.
  if (found.length > Limits.sortMax) return yield* takeMatches(search, fallback!, max)
  return found.toSorted((a, b) => byText(a.document["_id"], b.document["_id"])).slice(0, max)
})

function* takeMatches(
  search: Search,
  access: Access,
  max: number
): Work.Steps<ReadonlyArray<Stored>> {
  const found: Array<Stored> = []
  const matches = openMatches(search, access, Sort.byId)
  matches.setBudget(Infinity)
  while (found.length < max && !matches.ended)
    if (matches.next()) found.push(matches.value)
    else if (!matches.ended) yield
  return found
}
