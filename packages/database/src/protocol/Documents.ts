/**
 * The untyped interface of the database: reads, writes, watches, aggregations and live queries.
 *
 * `Database.documents` implements it on a node's own copy of the database, `Client.documents` by calling a
 * node. `Collection.over` builds a typed collection on either.
 */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type * as Stream from "effect/Stream"
import { IndexSchema, type UserOperation } from "@distri/store/command/Command"
import { OperationRefusal } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import type { Aggregation } from "@distri/store/query/Aggregation"
import type { Explained, Query } from "@distri/store/query/Query"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { Fields, Value } from "@distri/store/value/Value"
import type { DescribeError, ReadError, WatchError, WriteError } from "./DatabaseError.ts"

/**
 * How up to date a read must be.
 *
 * - `linearizable`: sees every write that was acknowledged before the read began. Contacts the leader, so
 *   it fails without one.
 * - `session`: sees what this caller wrote and read before. Unrelated to write sessions.
 * - `bounded`: sees every write that was acknowledged more than `maxLag` before the read began. The node
 *   contacts the leader once per `maxLag`, for all readers together.
 * - `local`: sees whatever the node has applied.
 *
 * @category models
 */
export const Consistency = Schema.Literals(["linearizable", "session", "bounded", "local"])
/** @category models */
export type Consistency = typeof Consistency.Type

/** @category models */
export interface WriteOptions {
  /**
   * Writes with the same key take effect once, and all return the first result. The writes must be
   * identical, even in a value that a schema's default generates, such as a timestamp. Default: a new key.
   */
  readonly idempotencyKey?: string | undefined
  /** Default 10 s. If the outcome is still unknown by then, the write fails with `Ambiguous`. */
  readonly timeout?: Duration.Input | undefined
}

/** @category models */
export interface ReadOptions {
  /** Default `linearizable`. */
  readonly consistency?: Consistency | undefined
  /**
   * With `bounded`: how stale the result may be. Default 5 s. A node that has synchronized with the leader
   * within this time replies at once. A smaller value means more requests to the leader.
   */
  readonly maxLag?: Duration.Input | undefined
  /** Default 10 s. */
  readonly timeout?: Duration.Input | undefined
}

/** @category models */
export interface PageOptions extends ReadOptions {
  /** Default 100, at most 1,000. A page also ends at 768 KiB, so that it fits into a message. */
  readonly limit?: number | undefined
  /**
   * How many matches to leave out before the first page. Default 0. Has no effect with a `cursor`, which is
   * already past them.
   */
  readonly skip?: number | undefined
  /** The `next` field of the previous page, for the same query. */
  readonly cursor?: string | undefined
  /**
   * `live` (default): each page reads the current version, on any node. `snapshot`: all pages show the
   * version of the first page. One node keeps that version, for up to 60 s between two pages.
   */
  readonly mode?: "live" | "snapshot" | undefined
  /** Whether the page brings its `total`, which costs as much as `count`. Default false. */
  readonly total?: boolean | undefined
}

/** A document with its revision: the log index of its last change. @category models */
export interface Found<D = Fields> {
  readonly document: D
  readonly rev: LogIndex
}

/** @category models */
export interface Page<D = Fields> {
  readonly found: ReadonlyArray<Found<D>>
  /** Where the next page begins; absent when there is none. */
  readonly next?: string
  /** With the option `total`: how many documents match at `version`, on all pages, skipped or not. */
  readonly total?: number
  /** The version of the database that was read. */
  readonly version: LogIndex
}

/**
 * An opaque position in the stream of changes. It is valid on every node of the cloud.
 *
 * @category models
 */
export const ResumeToken = Schema.String.pipe(Schema.brand("ResumeToken"))
/** @category models */
export type ResumeToken = typeof ResumeToken.Type

/**
 * An event of a watch.
 *
 * - `initial`: the document existed when the watch began (`from: "start"`).
 * - `entered`: the document now matches the filter and did not before; `changed`: it still matches; `left`:
 *   it no longer matches. `cause` is what happened to the document itself.
 * - `ready`: all `initial` events were delivered, and changes follow. With `progress`, it is repeated.
 *
 * `token` resumes after this event. A resumed watch repeats at most the events after the last token that
 * the consumer saved.
 *
 * @category models
 */
export type ChangeEvent<D = Fields> =
  | (Found<D> & { readonly kind: "initial"; readonly id: string })
  | { readonly kind: "ready"; readonly token: ResumeToken }
  | {
      readonly kind: "entered" | "changed" | "left"
      readonly cause: "added" | "updated" | "deleted" | "expired"
      readonly id: string
      /** The log index of the change. */
      readonly version: LogIndex
      readonly before?: D
      /** Absent when the document is gone. */
      readonly after?: D
      readonly token: ResumeToken
    }

/** The indexes, expiry and limits of a collection; see `Collection.Options`. */
export const Description = Schema.Struct({
  indexes: Schema.Array(IndexSchema),
  expires: Schema.optionalKey(Schema.String),
  documentsMax: Schema.optionalKey(Schema.Natural),
  bytesMax: Schema.optionalKey(Schema.Natural)
})
export type Description = typeof Description.Type

/** A change of a collection's definition that runs in the background (`IndexBuilds.ts`). @category models */
export const BuildStatus = Schema.Struct({
  collection: Schema.String,
  /** The names of the new indexes. */
  indexes: Schema.Array(Schema.String),
  /** The new `expires`, or null if it is removed. Absent if it stays. */
  expires: Schema.optionalKey(Schema.NullOr(Schema.String)),
  /** `done` of the collection's `total` documents have been visited. */
  done: Schema.Natural,
  total: Schema.Natural,
  /** Why the build has failed. It is listed until the next change of the definition. */
  failure: Schema.optionalKey(OperationRefusal)
})
/** @category models */
export type BuildStatus = typeof BuildStatus.Type

/** For watches and live queries. @category models */
export interface OutageOptions {
  /**
   * How long to wait for a node that is in contact with a majority, once the present one has lost it. Then
   * the stream fails with `Unavailable`. Default: it waits, and a warning is logged.
   */
  readonly outageTimeout?: Duration.Input | undefined
}

/** @category models */
export interface FollowOptions extends OutageOptions {
  /**
   * Repeats `ready` with a newer token after every 10 s without a matching change, so that a consumer with a
   * rare filter always has a token that it can resume from. Default false.
   */
  readonly progress?: boolean | undefined
}

/** @category models */
export interface WatchSpec extends FollowOptions {
  readonly collection: string
  /** Default: all documents. */
  readonly filter?: Fields | undefined
  /**
   * `start`: the documents as they are, then `ready`, then changes, without a gap. `now` (default):
   * `ready`, then changes. A token: changes after it.
   */
  readonly from?: "start" | "now" | ResumeToken | undefined
}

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

/**
 * `E` is the errors that an implementation adds, such as a client's `CallError`.
 *
 * @category models
 */
export interface Documents<E = never> extends Queries<E> {
  /** Executes a write, and succeeds once the write has taken effect. */
  readonly execute: (
    operation: UserOperation,
    options?: WriteOptions
  ) => Effect.Effect<Written, WriteError | E>

  /** One page of a query. */
  readonly read: (query: Query, options?: PageOptions) => Effect.Effect<Page, ReadError | E>

  readonly get: (
    collection: string,
    id: string,
    options?: ReadOptions
  ) => Effect.Effect<Option.Option<Found>, ReadError | E>

  /** How many documents match. */
  readonly count: (
    collection: string,
    filter?: Fields,
    options?: ReadOptions
  ) => Effect.Effect<number, ReadError | E>

  /** Reports the plan of a query and its cost. */
  readonly explain: (query: Query, options?: ReadOptions) => Effect.Effect<Explained, ReadError | E>

  /** Returns a collection's definition. */
  readonly describe: (
    collection: string,
    options?: Pick<ReadOptions, "timeout">
  ) => Effect.Effect<Description, DescribeError | E>

  /** The running and failed builds. */
  readonly builds: (
    options?: ReadOptions
  ) => Effect.Effect<ReadonlyArray<BuildStatus>, DescribeError | E>

  /** Streams a collection's changes in log order. Ends only by failing. */
  readonly watch: (spec: WatchSpec) => Stream.Stream<ChangeEvent, WatchError | E>
}
