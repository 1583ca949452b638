/** The writes of `db`, and the service through which they join the transaction of a mutation. */
import * as Context from "effect/Context"
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import type { AddDocument, DeleteDocuments, UpdateDocuments } from "@distri/store/command/Command"
import type { ConditionFailed, DocumentNotFound, DuplicateKey } from "@distri/store/command/Refusal"
import type { FilterOf } from "@distri/store/filter/TypedFilter"
import type { Any, DocumentSchema } from "@distri/database/collection/schema/Definition"
import type {
  DeleteAllOptions,
  DocumentInput,
  NewDocument
} from "@distri/database/collection/CollectionClient"
import type { TransactionWrite } from "@distri/database/collection/Transaction"
import type {
  Changes,
  Guard,
  Returning,
  SelectOptions,
  UpdateAllOptions,
  Upsert
} from "@distri/database/collection/TypedUpdate"

/**
 * Adds a write to the transaction of a mutation. `db` is built on it, and so is whatever else commits with a
 * mutation, such as a job. Only a write by filter has counts: the commit does not validate those of the others.
 *
 * @category services
 */
export class DbWrite extends Context.Service<
  DbWrite,
  /** With `isCopy`, the transaction keeps `operation` itself, so nobody else may have a part of it. */
  (
    collection: Any,
    operation: DbOperation,
    isCopy?: boolean
  ) => Effect.Effect<Partial<DbWritten>, DbError>
>()(
  "@distri/core/DbWrite, which only the handler of a Mutation has, and a block of transact in background work"
) {}

/** An operation on the documents of one collection. Only one by filter may have `returning`. @category models */
export type DbOperation =
  | TransactionWrite
  | typeof UpdateDocuments.Type
  | typeof DeleteDocuments.Type
  | { readonly _tag: "Batch"; readonly operations: ReadonlyArray<typeof AddDocument.Type> }

/** @category models */
export type DbError = DuplicateKey | DocumentNotFound | ConditionFailed

/** What a write by filter did. @category models */
export interface DbWritten {
  readonly matched: number
  /** Includes a document that `upsert` added, and no match that stayed as it was. */
  readonly modified: number
  /** The document that `updateOne` matched, or that `upsert` added. */
  readonly id?: string | undefined
}

/**
 * A write by id is not a read, so increments of one document do not conflict. A write by filter reads its
 * matches, of which it may have 10,000. `Missing` is the error of a write that breaks one of its `references`.
 *
 * @category models
 */
export interface DbWrites<S extends DocumentSchema, Missing = never> {
  /** Returns the id of the document. */
  readonly add: (
    document: NewDocument<S>
  ) => Effect.Effect<S["Type"]["_id"], DuplicateKey | Missing, DbWrite>
  /** Adds all documents or none, and returns their number. */
  readonly addAll: (
    documents: Iterable<NewDocument<S>>
  ) => Effect.Effect<number, DuplicateKey | Missing, DbWrite>
  readonly update: (
    id: S["Type"]["_id"],
    changes: Changes<S["Encoded"]>,
    options?: Guard<S["Encoded"]> & Upsert
  ) => Effect.Effect<void, DbError, DbWrite>
  /** Changes the first match, in the order of `sort` (default: `_id`). */
  readonly updateOne: (
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Upsert
  ) => Effect.Effect<DbWritten, DuplicateKey | Missing, DbWrite>
  readonly updateAll: (
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: Omit<UpdateAllOptions<S["Encoded"]>, "cursor">
  ) => Effect.Effect<DbWritten, DuplicateKey | Missing, DbWrite>
  /** Like `updateOne`, but returns the document: as it was, unless `returning` is `"after"`. */
  readonly findOneAndUpdate: (
    filter: FilterOf<S["Encoded"]>,
    changes: Changes<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]> & Upsert & Returning
  ) => Effect.Effect<Option.Option<S["Type"]>, DuplicateKey | Missing, DbWrite>
  readonly replace: (
    document: DocumentInput<S>,
    options?: Guard<S["Encoded"]> & Upsert
  ) => Effect.Effect<void, DbError, DbWrite>
  readonly delete: (
    id: S["Type"]["_id"],
    options?: Guard<S["Encoded"]>
  ) => Effect.Effect<void, DocumentNotFound | ConditionFailed, DbWrite>
  /** Deletes the first match, in the order of `sort` (default: `_id`). */
  readonly deleteOne: (
    filter: FilterOf<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]>
  ) => Effect.Effect<DbWritten, never, DbWrite>
  /** Like `deleteOne`, but returns the document. */
  readonly findOneAndDelete: (
    filter: FilterOf<S["Encoded"]>,
    options?: SelectOptions<S["Encoded"]>
  ) => Effect.Effect<Option.Option<S["Type"]>, never, DbWrite>
  readonly deleteAll: (
    filter: FilterOf<S["Encoded"]>,
    options?: DeleteAllOptions & SelectOptions<S["Encoded"]>
  ) => Effect.Effect<DbWritten, never, DbWrite>
}
