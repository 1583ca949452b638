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
import { isDependent, resolveAll } from "@distri/database/collection/defaults/completeUpdate"
import { selectionOf } from "@distri/database/collection/validators"
import { isSuccessExit } from "@distri/rpc/codec/values/Parts"
import { prepare, type Steps } from "../upgrades/writes.ts"
import { mayNeed } from "../upgrades/reads.ts"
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
  if (permit === undefined || isSuccessExit(step)) return step
  return Effect.catchTag(step, "DuplicateKey", (error) =>
    checkWithout(tx, write, error).pipe(
      Effect.andThen(() => getUpgraded(tx, definition, error.id)),
      Effect.flatMap((holder) => permit.redact(error, holder))
    )
  )
}

const checkWithout = Effect.fnUntraced(function* (
  tx: Transaction,
  write: Write,
  duplicate: DuplicateKey
): Effect.fn.Return<void, DbError> {
  const singles = singlesOf(write.operation)
  if (singles.every((each) => each._tag === "AddDocument")) {
    const added = singles.map((each) => ({ document: Validate.documentOf(each) }) as Stored)
    return yield* checkWritable(tx, write, added)
  }
  const scratch = new Scratch(tx, write)
  // The store lacks a key that only a default supplies. That one is checked after the rules.
  if (!(yield* scratch.remove(duplicate))) return
  const operation = mayNeed(tx.host, write.definition) ? yield* scratch.upgrade() : write.operation
  if ("filter" in operation) yield* checkWritable(tx, write, yield* scratch.matchesOf(operation))
  yield* checkWritable(tx, write, yield* scratch.store(operation))
})

/** A copy of a transaction's draft, which removes whatever has a key that its write needs. */
class Scratch {
  readonly #tx: Transaction
  readonly #write: Write
  #draft: OwnDraft

  constructor(tx: Transaction, write: Write) {
    this.#tx = tx
    this.#write = write
    this.#draft = { ...tx.draft, isLarge: true }
  }

  /** Returns whether the store had the document or the index. */
  remove({ collection, id, index }: DuplicateKey): Effect.Effect<boolean> {
    const removal =
      index === "_id"
        ? ({ _tag: "DeleteDocument", collection, id } as const)
        : ({ _tag: "DeleteIndex", collection, index } as const)
    return Effect.map(this.#apply(removal), ({ _tag }) => _tag === "Written")
  }

  /** Stores the current form of the write's outdated documents, which may itself have been the duplicate. */
  upgrade(): Effect.Effect<DbOperation, DbError> {
    const [tx, { definition, operation, permit }] = [this.#tx, this.#write]
    const steps: Steps = {
      ...tx.reader,
      source: () => tx.source(this.#draft),
      findStored: (read) => tx.select(definition, read),
      onCorrection: () => {},
      store: (correction) => this.store(correction as DbOperation)
    }
    return prepare(steps, definition, operation, permit!.fields)
  }

  matchesOf(operation: DbOperation): Effect.Effect<ReadonlyArray<Stored>> {
    const reading = this.#tx.runWork(() => runRead(this.#draft, selectionOf(operation as Update)))
    return Effect.map(reading, (read) => ("matches" in read ? read.matches : []))
  }

  /** Returns the written documents. */
  store(operation: DbOperation): Effect.Effect<ReadonlyArray<Stored>, DbError> {
    return Effect.gen({ self: this }, function* () {
      const result = yield* this.#apply(yield* this.#resolve(operation))
      if (result._tag === "Written") return writtenIn(this.#draft.changes)
      const error = errorOf(result)
      if (error._tag !== "DuplicateKey") return yield* fail(this.#tx, this.#write, result)
      return (yield* this.remove(error)) ? yield* this.store(operation) : []
    })
  }

  #resolve(operation: DbOperation): Effect.Effect<DbOperation> {
    if (!isDependent(operation)) return Effect.succeed(operation)
    return this.matchesOf(operation).pipe(
      Effect.flatMap((matches) => resolveAll(operation as Update, matches)),
      Effect.map(
        (all) => (all.length > 1 ? { _tag: "Batch", operations: all } : all[0]) as DbOperation
      )
    )
  }

  #apply(operation: Parameters<typeof workOf>[1]) {
    return Effect.map(this.#tx.runWork(workOf(this.#draft, operation)), ({ draft, result }) => {
      if (result._tag === "Written") this.#draft = draft
      return result
    })
  }
}
