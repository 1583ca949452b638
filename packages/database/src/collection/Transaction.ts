/**
 * Serializable transactions.
 *
 * ```ts
 * yield* client.transaction(function* (tx) {
 *   const accounts = tx.collection(Accounts)
 *   const from = yield* Effect.fromOption(yield* accounts.get("ada"))
 *   if (from.balance < 5) return yield* new InsufficientFunds()
 *   yield* accounts.update("ada", { inc: { balance: -5 } })
 *   yield* accounts.update("bob", { inc: { balance: 5 } })
 * })
 * ```
 *
 * The function reads one version of the database, and sees its own writes. When it returns, the writes commit
 * atomically if nothing that it read has changed. Otherwise it runs again (optimistic concurrency control).
 *
 * **Gotchas**
 *
 * The function may run several times, so it must have no side effects, such as sending an email.
 */
import type * as Duration from "effect/Duration"
import type * as Effect from "effect/Effect"
import type * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import type {
  AddDocument,
  DeleteDocument,
  Read,
  UpdateDocument
} from "@distri/store/command/Command"
import type { InvalidDocument } from "@distri/store/command/Refusal"
import type { FilterOf } from "@distri/store/filter/TypedFilter"
import type { Fields } from "@distri/store/value/Value"
import type { Collection, DocumentSchema } from "./schema/Definition.ts"
import type { DocumentInput, NewDocument, QueryOf } from "./CollectionClient.ts"
import type { DocumentDecodeError } from "./schema/CollectionError.ts"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { Changes, Guard, Upsert } from "./TypedUpdate.ts"

/** The transaction did not commit in time. Nothing was written. @category errors */
export class TransactionTimedOut extends Schema.TaggedError<TransactionTimedOut>()(
  "TransactionTimedOut",
  {
    /** The number of attempts that ended in a conflict. */
    conflicts: Schema.Natural
  }
) {
  override get message() {
    return this.conflicts === 0
      ? "the transaction timed out before its commit, and wrote nothing; check that the cloud has a leader, or give it a longer timeout"
      : `the transaction wrote nothing, because other writes changed what it read ${this.conflicts} times until its timeout; read less, or use a guarded update`
  }
}

/** @category models */
export interface TransactionOptions {
  /** For all attempts together. Default 10 s. A commit gets at least 1 s, so it can outlast the timeout. */
  readonly timeout?: Duration.Input | undefined
}

/**
 * Runs a generator function, or a function that returns an effect, as a transaction. In a client, `E` is
 * `CallError`.
 *
 * @category models
 */
export type RunTransaction<E = never> = <A, Yielded extends Effect.Effect<any, any, any>>(
  body: (tx: Transaction) => { [Symbol.iterator](): Iterator<Yielded, A, never> },
  options?: TransactionOptions
) => Effect.Effect<
  A,
  Effect.Error<Yielded> | WriteError | TransactionTimedOut | E,
  Effect.Services<Yielded>
>

/** A write that a transaction can contain. @category models */
export type TransactionWrite =
  | typeof AddDocument.Type
  | typeof UpdateDocument.Type
  | typeof DeleteDocument.Type

/**
 * A transaction has up to 1,000 reads and 100 writes. An error of the database, such as `DuplicateKey` or
 * `ConditionFailed`, fails the whole transaction: catch it outside the function.
 *
 * @category models
 */
export interface Transaction {
  readonly collection: <S extends DocumentSchema>(
    collection: Collection<string, S>
  ) => TransactionCollection<S>

  /** The untyped form of `TransactionCollection.find`. */
  readonly find: (
    query: Pick<Read, "collection" | "filter" | "sort" | "limit">
  ) => Effect.Effect<ReadonlyArray<Fields>>
  readonly count: (collection: string, filter?: Fields) => Effect.Effect<number>
  /** Buffers an untyped write until the commit, and returns the id of its document. */
  readonly execute: (write: TransactionWrite) => Effect.Effect<string>
}

/** A typed collection inside a transaction. Writes work as in `CollectionClient`. @category models */
export interface TransactionCollection<S extends DocumentSchema> {
  readonly get: (
    id: S["Type"]["_id"]
  ) => Effect.Effect<Option.Option<S["Type"]>, DocumentDecodeError>
  /** All matches, or the first `limit`. At most 10,000 documents and 4 MiB. */
  readonly find: (
    query?: Pick<QueryOf<S["Encoded"]>, "filter" | "sort"> & { readonly limit?: number }
  ) => Effect.Effect<ReadonlyArray<S["Type"]>, DocumentDecodeError>
  readonly count: (filter?: FilterOf<S["Encoded"]>) => Effect.Effect<number>
  /** Returns the id of the document. */
  readonly add: (document: NewDocument<S>) => Effect.Effect<S["Type"]["_id"], InvalidDocument>
  readonly update: (
    id: S["Type"]["_id"],
    changes: Changes<S["Encoded"]>,
    options?: Guard<S["Encoded"]> & Upsert
  ) => Effect.Effect<void, InvalidDocument>
  readonly replace: (
    document: DocumentInput<S>,
    options?: Guard<S["Encoded"]> & Upsert
  ) => Effect.Effect<void, InvalidDocument>
  readonly delete: (
    id: S["Type"]["_id"],
    options?: Guard<S["Encoded"]>
  ) => Effect.Effect<void, InvalidDocument>
}
