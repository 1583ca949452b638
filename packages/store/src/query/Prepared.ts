/**
 * Validates and compiles a query. The result does not depend on the database's contents, so callers can reuse
 * it.
 */
import type { ReadRefused } from "../command/Refusal.ts"
import * as Filter from "../filter/Filter.ts"
import * as Matcher from "../filter/Matcher.ts"
import * as Fingerprint from "../value/Fingerprint.ts"
import type { Fields } from "../value/Value.ts"
import * as Clauses from "./Clauses.ts"
import * as Projection from "./Projection.ts"
import type { Query } from "./Query.ts"
import * as Sort from "./Sort.ts"

/** @category models */
export interface Prepared {
  readonly _tag: "Prepared"
  readonly collection: string
  /** The conditions of the filter that an index can serve. Undefined if the query has no filter. */
  readonly clauses: Clauses.Clauses | undefined
  readonly matcher: Matcher.Matcher
  readonly sort: Sort.Sort
  /** Undefined if the query returns whole documents. */
  readonly project: ((document: Fields) => Fields) | undefined
  /** Hashes the query, to bind a cursor to it. Lazy, because most reads need no cursor. */
  readonly fingerprint: () => number
}

/** For a read outside the log. @category constructors */
export const prepare = (query: Query): Prepared | ReadRefused => prepareWith(Filter.parse, query)

/** For a read that a command validates (TX10). @category constructors */
export const prepareForLog = (query: Query): Prepared | ReadRefused =>
  prepareWith((filter) => Filter.parseIn(undefined, filter), query)

const prepareWith = (parse: typeof Filter.parse, query: Query): Prepared | ReadRefused => {
  const filter = query.filter === undefined ? undefined : parse(query.filter)
  if (filter?._tag === "FilterError") return filter
  const sort = Sort.parse(query.sort ?? [], filter?.node)
  if (sort._tag !== "Sort") return sort
  const projection = query.projection === undefined ? undefined : Projection.parse(query.projection)
  if (projection?._tag === "InvalidQuery") return projection
  const filterSortProjection = [filter?.text ?? "{}", query.sort ?? [], query.projection ?? null]
  return {
    _tag: "Prepared",
    collection: query.collection,
    clauses: filter === undefined ? undefined : Clauses.of(filter.node),
    matcher: filter === undefined ? Matcher.always : Matcher.make(filter.node),
    sort,
    project: projection?.project,
    // A cursor identifies its collection by the log index at which the collection was created. Collections
    // created in one batch share that index, so the hash also includes the name.
    fingerprint: () => Fingerprint.of(JSON.stringify([query.collection, ...filterSortProjection]))
  }
}
