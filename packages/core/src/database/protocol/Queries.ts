/** The untyped interface of aggregations, distinct values and live queries. `TypedQueries.ts` types it. */
import type * as Effect from "effect/Effect"
import type * as Stream from "effect/Stream"
import type { Aggregation } from "@distri/store/query/Aggregation"
import type { Query } from "@distri/store/query/Query"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields, Value } from "@distri/store/value/Value"
import type { ReadError, WatchError } from "./DatabaseError.ts"
import type { Found, OutageOptions, ReadOptions } from "./Documents.ts"

/** Selects a part of a sorted result. @category models */
export interface WindowOptions extends ReadOptions {
  /** How many results to leave out at the start. Default 0. */
  readonly skip?: number | undefined
  /** The most results to return. Default: all. */
  readonly limit?: number | undefined
}

/** @category models */
export interface LiveOptions extends WindowOptions, OutageOptions {}

/** The result of `aggregate`. @category models */
export interface Aggregated<G = Fields> {
  /** Each group has its `_id` and the computed fields. If no document matches, there is no group. */
  readonly groups: ReadonlyArray<G>
  /** The version of the database that was read. */
  readonly version: LogIndex
}

/** The whole result of a live query at one version of the database. @category models */
export interface LiveResult<D = Fields> {
  readonly found: ReadonlyArray<Found<D>>
  readonly version: LogIndex
}

/** Why a live query ended. Missed changes do not end it: it reads its result again. @category models */
export type LiveError = Exclude<
  ReadError | WatchError,
  { readonly _tag: "ResumeExpired" | "ResumeInvalid" | "SlowConsumer" }
>

/** `E` is the error that the route to the database adds: `CallError` in a client. @category models */
export interface Queries<E = never> {
  /**
   * Groups the matching documents and computes fields for each group, all at one version. A result that is
   * too large fails with `InvalidQuery`, and is never truncated.
   */
  readonly aggregate: (
    aggregation: Aggregation,
    options?: ReadOptions
  ) => Effect.Effect<Aggregated, ReadError | E>

  /** The distinct values at `path`, in ascending order. Each element of an array counts as a value. */
  readonly distinct: (
    collection: string,
    path: string,
    filter?: Fields,
    options?: WindowOptions
  ) => Effect.Effect<ReadonlyArray<Value>, ReadError | E>

  /**
   * Emits the result of a query, and again whenever it has changed. A result never shows a partly applied
   * write. Writes in quick succession may share one result. Ends only by failing.
   *
   * `consistency` applies to the first result. Fails with `InvalidQuery` if the result, with the skipped
   * documents, exceeds 10,000 documents.
   */
  readonly live: (query: Query, options?: LiveOptions) => Stream.Stream<LiveResult, LiveError | E>
}
