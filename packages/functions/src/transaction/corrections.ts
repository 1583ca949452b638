/** Hides unfinished migrations and cascades from the writes of a transaction (DB70, RF5). */
import * as Effect from "effect/Effect"
import type { SingleOperation } from "@distri/store/command/Command"
import { withChangesOf } from "@distri/database/collection/validators"
import { suppliedBy, uniqueOnSupplied } from "@distri/database/collection/upgrades/supplied"
import { Corrected } from "../upgrades/missingDefaults.ts"
import { orphansOf } from "../upgrades/reads.ts"
import { checkUnique } from "../upgrades/uniqueKeys.ts"
import { prepare, type Steps } from "../upgrades/writes.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import { keptIn } from "../references/storage.ts"
import { Uncounted } from "../stored/uncounted.ts"
import type { Applied, Write } from "./apply.ts"
import { storePastOrphans } from "./references.ts"
import type { Transaction } from "./Transaction.ts"

/** Stores the current form of the outdated documents that `write` affects. Returns the write to store next. */
export const upgrade = (tx: Transaction, write: Write): Effect.Effect<Write, DbError> => {
  const { definition, operation, permit } = write
  if (operation._tag === "Batch" || operation._tag === "AddDocument") return Effect.succeed(write)
  if (suppliedBy(definition) === undefined && keptIn(tx.draft.state) === undefined)
    // There is nothing to correct, unless a cascade begins before the commit.
    return Effect.mapEager(orphansOf(tx.reader, definition), () => write)
  const steps: Steps = {
    ...tx.reader,
    findStored: (read) => tx.select(definition, read),
    onCorrection: (_, stored) => (tx.corrected ??= new Corrected()).add(definition, stored),
    store: (correction) => storeCorrection(tx, write, correction)
  }
  const preparing = prepare(steps, definition, operation, permit?.fields ?? [])
  return Effect.map(preparing, (guarded) => ({ ...write, operation: guarded }))
}

const storeCorrection = (tx: Transaction, write: Write, correction: SingleOperation) => {
  const { definition, operation } = write
  const store = (each: Write) => storePastOrphans(tx, each)
  const alone = { definition, operation: correction as DbOperation, isCorrection: true }
  const merged = correction._tag === "UpdateDocument" && withChangesOf(operation, correction)
  if (!merged) return store(alone)
  const together = { ...write, operation: merged }
  // A merged write that restores an id which a cascade clears may change nothing, and so escape the checks.
  return keptIn(tx.draft.state)
    ? Effect.catchTag(store(alone), "DuplicateKey", () => store(together))
    : store(together)
}

/** Checks the unique keys that upgrades or defaults supply, which the store does not know. */
export const checkUniqueKeys = (tx: Transaction, applied: Applied) => {
  const { changes, definition } = applied
  // The written documents may be outdated themselves, which this check and later reads must know.
  const uncounted = tx.draft.uncounted.get(definition.collection) ?? new Uncounted()
  tx.draft.uncounted.set(definition.collection, uncounted)
  uncounted.add(changes)
  return uniqueOnSupplied(definition).length === 0 ? Effect.void : checkUnique(applied, tx)
}
