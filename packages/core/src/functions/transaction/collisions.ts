/**
 * Makes the write rule precede `DuplicateKey`, so that a forbidden write does not reveal which keys are taken (AC4).
 *
 * The store rejects a duplicate before the rules can test the written documents. So the write is tried again on a
 * discarded copy of the draft, without the documents and unique indexes that are in its way.
 */
import * as Effect from "effect/Effect"
import { runRead } from "@distri/store/apply/conflicts"
import type { Update } from "@distri/store/command/Command"
import type { DuplicateKey } from "@distri/store/command/Refusal"
import type { Stored } from "@distri/store/state/State"
import * as Validate from "@distri/store/command/validate"
import {
  isDependent,
  resolveAll
} from "../../database/collection/internal/defaults/completeUpdate.ts"
import { selectionOf } from "../../database/collection/internal/transaction/validators.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import { checkWritable, getUpgraded, writtenIn } from "./access.ts"
import { errorOf, fail, type OwnDraft, singlesOf, workOf, type Write } from "./apply.ts"
import type { Transaction } from "./Transaction.ts"

/**
 * If `step` fails with `DuplicateKey`, any failure that `write` would meet without the duplicate comes first. Otherwise
 * the error loses the id of a hidden document, even one that a cascade has yet to delete.
 */
export const hide = <A>(
  tx: Transaction,
  write: Write,
  step: Effect.Effect<A, DbError>
): Effect.Effect<A, DbError> => {
  const { definition, permit } = write
  if (permit === undefined) return step
  return Effect.catchTag(step, "DuplicateKey", (error) =>
    checkWithout(tx, write, tx.draft, error).pipe(
      Effect.andThen(() => getUpgraded(tx, definition, error.id)),
      Effect.flatMap((holder) => permit.redact(error, holder))
    )
  )
}

const checkWithout: (
  tx: Transaction,
  write: Write,
  draft: OwnDraft,
  duplicate: DuplicateKey
) => Effect.Effect<void, DbError> = Effect.fnUntraced(function* (tx, write, draft, duplicate) {
  const singles = singlesOf(write.operation)
  if (singles.every((each) => each._tag === "AddDocument")) {
    const added = singles.map((each) => ({ document: Validate.documentOf(each) }) as Stored)
    return yield* checkWritable(tx, write, added)
  }
  const { collection, id, index } = duplicate
  const removal =
    index === "_id"
      ? ({ _tag: "DeleteDocument", collection, id } as const)
      : ({ _tag: "DeleteIndex", collection, index } as const)
  const cleared = yield* tx.runWork(workOf({ ...draft, isLarge: true }, removal))
  // The store lacks a key that only a default supplies. That one is checked after the rules.
  if (cleared.result._tag !== "Written") return
  const resolved = yield* resolveOn(tx, cleared.draft, write.operation)
  const { draft: after, result } = yield* tx.runWork(workOf(cleared.draft, resolved))
  if (result._tag === "Written") return yield* checkWritable(tx, write, writtenIn(after.changes))
  const error = errorOf(result)
  return yield* error._tag === "DuplicateKey"
    ? checkWithout(tx, write, cleared.draft, error)
    : fail(tx, write, result)
})

const resolveOn = Effect.fnUntraced(function* (
  tx: Transaction,
  draft: OwnDraft,
  operation: DbOperation
) {
  if (!isDependent(operation)) return operation
  const read = yield* tx.runWork(() => runRead(draft, selectionOf(operation as Update)))
  const operations = yield* resolveAll(operation as Update, "matches" in read ? read.matches : [])
  return (operations.length > 1 ? { _tag: "Batch", operations } : operations[0]) as DbOperation
})
