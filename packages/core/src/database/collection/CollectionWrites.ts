/** The part of `CollectionClient` that updates and deletes documents. */
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type {
  AddDocument,
  DeleteDocument,
  DeleteDocuments,
  UpdateDocument,
  UpdateDocuments
} from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import type { FilterOf } from "@distri/store/filter/TypedFilter"
import type { LogIndex } from "@distri/store/value/LogIndex"
import type { DocumentSchema } from "./Collection.ts"
import type { DocumentInput, NewDocument } from "./CollectionClient.ts"
import type { DocumentDecodeError } from "./CollectionError.ts"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { Found, WriteOptions } from "../protocol/Documents.ts"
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

/** @category models @since 0.1.0 */
export interface IfRevision {
  /**
   * Fails with `RevisionMismatch` unless the document still has this revision, the log index of its last
   * change. Default: no check.
   */
  readonly ifRev?: LogIndex | undefined
}

/** @category models @since 0.1.0 */
export interface UpdateOptions extends IfRevision, Upsert {}

/** @category models @since 0.1.0 */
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
 *
 * @category models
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
   * added. Arrays and unions are replaced as a whole.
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
 *
 * @category models
 * @since 0.1.0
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
