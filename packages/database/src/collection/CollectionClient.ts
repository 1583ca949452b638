/** The interface of a typed collection: reads, writes, watches and their options. */
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type * as Stream from "effect/Stream"
import type {
  AddDocument,
  DeleteDocument,
  DeleteDocuments,
  UpdateDocument,
  UpdateDocuments
} from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import type { FilterOf, SortPathOf } from "@distri/store/filter/TypedFilter"
import type { Explained } from "@distri/store/query/Query"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { DocumentSchema } from "./schema/Definition.ts"
import type { AddAllFailed, DocumentDecodeError } from "./schema/CollectionError.ts"
import type { ReadError, WatchError, WriteError } from "../protocol/DatabaseError.ts"
import type {
  ChangeEvent,
  FollowOptions,
  Found,
  Page,
  PageOptions,
  ReadOptions,
  ResumeToken,
  WriteOptions
} from "../protocol/Documents.ts"
import type { TypedQueries } from "./TypedQueries.ts"
import type {
  Changes,
  Guard,
  ReturnDocument,
  Returning,
  SelectOptions,
  UpdateAllOptions,
  Upsert,
  Write
} from "./TypedUpdate.ts"

export type { Changes } from "./TypedUpdate.ts"

/**
 * A document to add. As in the schema's constructor, fields with a default may be omitted. If `_id` is
 * omitted, the document gets a new ULID.
 */
export type NewDocument<S extends DocumentSchema> = WithoutId<S["~type.make.in"]> & {
  readonly _id?: S["Type"]["_id"]
}

/** A document for `replace`: like `NewDocument`, but `_id` is required. */
export type DocumentInput<S extends DocumentSchema> = S["~type.make.in"] & {
  readonly _id: S["Type"]["_id"]
}

/**
 * A query on the stored fields, that is, on the encoded side of the schema.
 *
 * - `filter`: default all.
 * - `sort`: paths, each `1` (ascending) or `-1`; `_id` breaks ties. Default by `_id`.
 */
export interface QueryOf<Encoded> {
  readonly filter?: FilterOf<Encoded>
  readonly sort?: ReadonlyArray<readonly [path: SortPathOf<Encoded>, direction: 1 | -1]>
}

/**
 * What a read or watch does about a stored document that does not fit the schema.
 *
 * - `skip`: leaves it out, and logs a warning that names it.
 * - a function: leaves it out, and runs the function's effect instead of the warning.
 * - `fail`: fails with `DocumentDecodeError`.
 */
export type OnUndecodable =
  | "skip"
  | "fail"
  | ((error: DocumentDecodeError) => Effect.Effect<unknown>)

export interface DecodedPage<D> extends Page<D> {
  /** The documents of this page that do not fit the schema; absent if all fit. They count towards `limit`. */
  readonly undecodable?: ReadonlyArray<DocumentDecodeError>
}

export interface DecodeOptions {
  /** Default: the `onUndecodable` that was passed to `Collection.over`, else `fail`. */
  readonly onUndecodable?: OnUndecodable | undefined
}

export interface WatchOptions<Encoded> extends DecodeOptions, FollowOptions {
  /** Default: all documents. */
  readonly filter?: FilterOf<Encoded>
  /**
   * Where the watch begins.
   *
   * - `start`: the current documents, then a `ready` event, then changes, without a gap.
   * - `now` (default): `ready`, then changes.
   * - the `token` of an event: the changes after that event.
   */
  readonly from?: "start" | "now" | ResumeToken | undefined
}

/**
 * A typed collection. `E` is the additional error type of the underlying `Documents`.
 *
 * Writes are validated and encoded with the schema first: an invalid value fails with `InvalidDocument` and
 * its path before it reaches the log. Reads are decoded. If a stored document does not fit the schema,
 * the read fails with `DocumentDecodeError`, unless it asks to skip that document (see `OnUndecodable`).
 *
 * @category models
 */
export interface CollectionClient<S extends DocumentSchema, E = never>
  extends CollectionWrites<S, E>, TypedQueries<S, E> {
  /**
   * Creates the collection and any missing indexes. Safe to repeat, even from several nodes at once. Never
   * drops or changes anything. If the collection exists with a different `expires`, `documentsMax` or
   * `bytesMax`, fails with `InvalidCommand`; if only indexes differ, with `IndexExists`. Either message lists
   * every difference.
   *
   * Not atomic: after a failure, the next call creates what is still missing.
   */
  readonly create: Effect.Effect<void, WriteError | E>

  /**
   * Makes the stored definition equal to this one, atomically: sets `expires` and the limits, builds new and
   * changed indexes, and drops the others. If the documents violate the new definition, nothing is changed.
   *
   * On a large collection, this and `create` build in the background, log the progress, and wait for the end
   * (see `IndexBuilds.ts`).
   */
  readonly alter: Effect.Effect<Written, WriteError | E>

  /**
   * Rewrites the documents of earlier schemas (see `Collection.upgrade`) in the current one, and stores the
   * defaults for decoding, while other writes go on. Emits the progress after each page, and goes on past a
   * document that fails. Safe to interrupt and to repeat.
   */
  readonly migrate: Stream.Stream<MigrationProgress, ReadError | WriteError | E>

  /** Deletes the collection with all documents. Fails with `CollectionNotFound` if it does not exist. */
  readonly drop: Effect.Effect<Written, WriteError | E>

  /**
   * Fails with `DuplicateKey` if the `_id`, or a key of a unique index, is already taken.
   *
   * A retry with the same `idempotencyKey` must produce the same document, or it fails with
   * `IdempotencyKeyReused`. So pass a value for each field whose default varies, such as a timestamp or a
   * random id. `_id` is the exception: it may still be omitted.
   */
  readonly add: (
    document: NewDocument<S>,
    options?: WriteOptions
  ) => Effect.Effect<Added<S>, WriteError | E>

  /**
   * Adds documents in order and returns their count. All are validated first, then written in atomic
   * batches of up to 100 documents and 512 KiB.
   *
   * The call as a whole is not atomic: `AddAllFailed` reports how many were added. A retry with the same
   * `idempotencyKey` resumes after the failure and adds no document twice; as with `add`, defaults that
   * vary need values. Each batch uses the key `<idempotencyKey>/<batch number>`, which must fit into 128
   * bytes.
   */
  readonly addAll: (
    documents: Iterable<NewDocument<S>>,
    options?: WriteOptions
  ) => Effect.Effect<number, AddAllFailed<E>>

  /** The document and its revision, or none. */
  readonly get: (
    id: S["Type"]["_id"],
    options?: ReadOptions
  ) => Effect.Effect<Option.Option<Found<S["Type"]>>, ReadError | DocumentDecodeError | E>

  /** Reads one page. Pass `next` as `cursor` for the next page. `undecodable` lists skipped documents. */
  readonly read: {
    (
      query: QueryOf<S["Encoded"]>,
      options: PageOptions & DecodeOptions & { readonly total: true }
    ): Effect.Effect<
      DecodedPage<S["Type"]> & { readonly total: number },
      ReadError | DocumentDecodeError | E
    >
    (
      query?: QueryOf<S["Encoded"]>,
      options?: PageOptions & DecodeOptions
    ): Effect.Effect<DecodedPage<S["Type"]>, ReadError | DocumentDecodeError | E>
  }

  /**
   * Streams all matches, reading pages on demand; `limit` is the page size. With `mode: "snapshot"` all
   * pages show one version of the database, and a consumer that is idle for 60 s gets `CursorExpired`.
   */
  readonly stream: (
    query?: QueryOf<S["Encoded"]>,
    options?: PageOptions & DecodeOptions
  ) => Stream.Stream<Found<S["Type"]>, ReadError | DocumentDecodeError | E>

  /** Counts the matching documents, or all documents if there is no filter. */
  readonly count: (
    filter?: FilterOf<S["Encoded"]>,
    options?: ReadOptions
  ) => Effect.Effect<number, ReadError | E>

  /** Reports whether a query uses an index, and how many documents it examines. */
  readonly explain: (
    query?: QueryOf<S["Encoded"]>,
    options?: ReadOptions
  ) => Effect.Effect<Explained, ReadError | E>

  /**
   * Streams the collection's changes in log order. Ends only by failing.
   *
   * If the document of an event does not fit the schema, the watch fails. With `onUndecodable`, it may skip
   * the event instead, so the consumer keeps its previous copy. If that event is `left` (the document no
   * longer matches), the watch delivers it without `after`. A `before` that does not fit is omitted.
   *
   * To continue after a `DocumentDecodeError`, pass its `resume` as `from`. An `initial` event has no token,
   * so its error has no `resume`.
   */
  readonly watch: (
    options?: WatchOptions<S["Encoded"]>
  ) => Stream.Stream<ChangeEvent<S["Type"]>, WatchError | DocumentDecodeError | E>
}

export interface IfRevision {
  /**
   * Fails with `RevisionMismatch` unless the document still has this revision, the log index of its last
   * change. Default: no check.
   */
  readonly ifRev?: LogIndex | undefined
}

export interface UpdateOptions extends IfRevision, Upsert {}

export interface DeleteAllOptions {
  /** Deletes at most this many matches (up to 10,000). If the result counts that many, more may remain. */
  readonly limit?: number | undefined
}

/**
 * Each write takes effect atomically, so concurrent writes do not lose each other's changes. An update fails
 * with `InvalidDocument` if it would make a document violate the schema.
 *
 * `E` is the additional error type of the underlying `Documents`. `When` is the type of `returning`. `Guard`
 * adds the option `if`, a filter that the stored document must match.
 */
export interface CollectionWrites<S extends DocumentSchema, E> {
  /** Changes some fields. Without `upsert`, fails with `DocumentNotFound` if there is no such document. */
  readonly update: <When extends ReturnDocument | undefined = undefined>(
    id: S["Type"]["_id"],
    changes: Changes<S["Encoded"]>,
    options?: UpdateOptions & Guard<S["Encoded"]> & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Changes the first match, in the order of `sort` (default: `_id`). If there is none, `matched` is 0. */
  readonly updateOne: <When extends ReturnDocument | undefined = undefined>(
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Upsert & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Changes all matches. Without `limit`, fails with `TooManyMatches` if there are more than 10,000. */
  readonly updateAll: <When extends ReturnDocument | undefined = undefined>(
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: UpdateAllOptions<S["Encoded"]> & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Like `updateOne`, but returns the document: as it was, unless `returning` is `"after"`. */
  readonly findOneAndUpdate: (
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Upsert & Returning & WriteOptions
  ) => Effect.Effect<Option.Option<Found<S["Type"]>>, WriteError | DocumentDecodeError | E>

  /**
   * Sets every field that the schema declares to its value in `document`, or removes the field if
   * `document` lacks it. Undeclared fields are kept, so an older release does not erase what a newer one
   * added; only those that an upgrade removes are removed. Arrays and unions are replaced as a whole.
   *
   * This usually takes one request. There are two exceptions:
   *
   * - If a nested object becomes empty, `replace` first reads the stored document, to keep that object's
   *   undeclared fields.
   * - If the schema has an object where another type is stored, the database rejects the update. `replace`
   *   then sends a second update, which replaces the whole value. If you give an `idempotencyKey`, the second
   *   update uses `<idempotencyKey>/whole`.
   *
   * For read-modify-write, use `ifRev`, or a concurrent change may be lost.
   */
  readonly replace: <When extends ReturnDocument | undefined = undefined>(
    document: DocumentInput<S>,
    options?: UpdateOptions & Guard<S["Encoded"]> & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Fails with `DocumentNotFound` if the document does not exist. */
  readonly delete: <When extends "before" | undefined = undefined>(
    id: S["Type"]["_id"],
    options?: IfRevision & Guard<S["Encoded"]> & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Deletes the first match, in the order of `sort` (default: `_id`). If there is none, `matched` is 0. */
  readonly deleteOne: <When extends "before" | undefined = undefined>(
    filter: FilterOf<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Deletes all matches. Without `limit`, fails with `TooManyMatches` if there are more than 10,000. */
  readonly deleteAll: <When extends "before" | undefined = undefined>(
    filter: FilterOf<S["Encoded"]>,
    options?: DeleteAllOptions & SelectOptions<S["Encoded"]> & Returning<When> & WriteOptions
  ) => Write<S["Type"], When, E>

  /** Like `deleteOne`, but returns the document. */
  readonly findOneAndDelete: (
    filter: FilterOf<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & WriteOptions
  ) => Effect.Effect<Option.Option<Found<S["Type"]>>, WriteError | DocumentDecodeError | E>

  /** Builds writes for a batch, without executing them. */
  readonly operations: Operations<S>
}

/**
 * Builds writes without executing them, for a batch that may span collections. A batch is atomic, has at
 * most 100 operations, and each operation sees the effects of the earlier ones.
 *
 * ```ts
 * yield* documents.execute({
 *   _tag: "Batch",
 *   operations: yield* Effect.all([
 *     accounts.operations.update("ada", { inc: { balance: -5 } }),
 *     accounts.operations.update("bob", { inc: { balance: 5 } })
 *   ])
 * })
 * ```
 *
 * Building an operation fails with `InvalidDocument` if its values do not fit the schema.
 */
export interface Operations<S extends DocumentSchema> {
  readonly add: (
    document: NewDocument<S>
  ) => Effect.Effect<typeof AddDocument.Type, InvalidDocument>
  readonly update: (
    id: S["Type"]["_id"],
    changes: Changes<S["Encoded"]>,
    options?: UpdateOptions & Guard<S["Encoded"]> & Returning<ReturnDocument | undefined>
  ) => Effect.Effect<typeof UpdateDocument.Type, InvalidDocument>
  readonly updateOne: (
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Upsert & Returning<ReturnDocument | undefined>
  ) => Effect.Effect<typeof UpdateDocuments.Type, InvalidDocument>
  readonly updateAll: (
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: UpdateAllOptions<S["Encoded"]> & Returning<ReturnDocument | undefined>
  ) => Effect.Effect<typeof UpdateDocuments.Type, InvalidDocument>
  /**
   * Like `CollectionClient.replace`, but as a single update that does not read the stored document. So a
   * nested object that becomes empty also loses the fields that the schema does not declare. If the schema
   * has an object where another type is stored, the update fails with `InvalidDocument`: delete that field
   * earlier in the batch (`UpdateDocument` with `unset`).
   */
  readonly replace: (
    document: DocumentInput<S>,
    options?: UpdateOptions & Guard<S["Encoded"]> & Returning<ReturnDocument | undefined>
  ) => Effect.Effect<typeof UpdateDocument.Type, InvalidDocument>
  readonly delete: (
    id: S["Type"]["_id"],
    options?: IfRevision & Guard<S["Encoded"]> & Returning<"before" | undefined>
  ) => Effect.Effect<typeof DeleteDocument.Type>
  readonly deleteOne: (
    filter: FilterOf<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Returning<"before" | undefined>
  ) => Effect.Effect<typeof DeleteDocuments.Type>
  readonly deleteAll: (
    filter: FilterOf<S["Encoded"]>,
    options?: DeleteAllOptions & SelectOptions<S["Encoded"]> & Returning<"before" | undefined>
  ) => Effect.Effect<typeof DeleteDocuments.Type>
}

export interface Added<S extends DocumentSchema> extends Written {
  readonly id: S["Type"]["_id"]
}

/** The progress of `migrate`, counted in documents. */
export interface MigrationProgress {
  /** In the collection when the migration began. */
  readonly total: number
  readonly scanned: number
  readonly rewritten: number
  /** These were left as they are: they fit no schema, an upgrade threw, or the database refused the result. */
  readonly undecodable: number
  /**
   * The first 1,000 documents that need a repair: those, and any whose fields of an earlier schema contradict
   * the current ones. Absent if there are none. A warning names each.
   */
  readonly failed?: ReadonlyArray<{ readonly id: string; readonly issue: string }>
}

// Distributes over a union, which a plain `Omit` would collapse.
type WithoutId<D> = D extends unknown ? Omit<D, "_id"> : never
