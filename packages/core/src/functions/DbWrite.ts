/** The writes of `db`, and the service through which they join the transaction of a mutation. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { ConditionFailed, DocumentNotFound, DuplicateKey } from "@distri/store/command/Refusal"
import type { Any, DocumentSchema } from "../database/Collection.ts"
import type { DocumentInput, NewDocument } from "../database/CollectionClient.ts"
import type { DocumentCodec } from "../database/internal/documentCodec.ts"
import * as TypedOperations from "../database/internal/typedOperations.ts"
import type { TransactionWrite } from "../database/Transaction.ts"
import type { Changes, Guard, Upsert } from "../database/TypedUpdate.ts"

/**
 * Adds a write to the transaction of a mutation, and returns the id of its document. Whatever else is to
 * commit with a mutation, such as an event of a topic, is a write to a collection too.
 *
 * @category services
 */
export class DbWrite extends Context.Service<
  DbWrite,
  (collection: Any, write: TransactionWrite) => Effect.Effect<string, DbError>
>()("@distri/core/DbWrite, which only the handler of a Mutation has") {}

/** @category models */
export type DbError = DuplicateKey | DocumentNotFound | ConditionFailed

/** @category models */
export interface DbWrites<S extends DocumentSchema> {
  /** Returns the id of the document. */
  readonly add: (document: NewDocument<S>) => Effect.Effect<S["Type"]["_id"], DuplicateKey, DbWrite>
  readonly update: (
    id: S["Type"]["_id"],
    changes: Changes<S["Encoded"]>,
    options?: Pick<Guard<S["Encoded"]>, "if"> & Upsert
  ) => Effect.Effect<void, DbError, DbWrite>
  readonly replace: (
    document: DocumentInput<S>,
    options?: Pick<Guard<S["Encoded"]>, "if"> & Upsert
  ) => Effect.Effect<void, DbError, DbWrite>
  readonly delete: (
    id: S["Type"]["_id"],
    options?: Pick<Guard<S["Encoded"]>, "if">
  ) => Effect.Effect<void, DocumentNotFound | ConditionFailed, DbWrite>
}

export const makeWrites = (
  definition: Any,
  codec: DocumentCodec<DocumentSchema["Type"]>
): DbWrites<DocumentSchema> => {
  const operations = TypedOperations.make(definition, codec)
  const write = (operation: Effect.Effect<unknown, unknown>) =>
    Effect.flatMap(Effect.orDie(operation), (built) =>
      DbWrite.use((execute) => execute(definition, built as TransactionWrite))
    )
  return {
    add: (document) => write(operations.add(document)) as never,
    update: (...args) => Effect.asVoid(write(operations.update(...args))),
    replace: (...args) => Effect.asVoid(write(operations.replace(...args))),
    delete: (...args) => Effect.asVoid(write(operations.delete(...args))) as never
  }
}
