/**
 * The stage that hides unfinished migrations and cascades (DB70, RF5). They share it, because one scan of a read's
 * candidates corrects both.
 */
import * as Effect from "effect/Effect"
import type { SingleOperation } from "@distri/store/command/Command"
import { withChangesOf } from "../../database/collection/internal/transaction/validators.ts"
import {
  suppliedBy,
  uniqueOnSupplied
} from "../../database/collection/internal/upgrades/supplied.ts"
import { mayNeed, orphansOf, readCorrected } from "../corrections/reads.ts"
import { checkUnique } from "../corrections/uniqueKeys.ts"
import { prepare, type Steps } from "../corrections/writes.ts"
import type { DbOperation } from "../DbWrite.ts"
import { keptIn } from "../references/storage.ts"
import type { Stage } from "./Stage.ts"

export const corrections: Stage = {
  appliesTo: mayNeed,

  read: (request, run, next) => readCorrected(run.reader, request, () => next(request, run)),

  write: (request, run, next) => {
    const { definition, operation, permit } = request
    if (operation._tag === "Batch" || operation._tag === "AddDocument") return next(request, run)
    const { writer } = run
    if (suppliedBy(definition) === undefined && keptIn(writer.source().state) === undefined)
      // There is nothing to correct, unless a cascade begins before the commit.
      return Effect.flatMapEager(orphansOf(writer, definition), () => next(request, run))
    const store = (correction: SingleOperation) => {
      const merged =
        correction._tag === "UpdateDocument" ? withChangesOf(operation, correction) : undefined
      const alone = () =>
        next({ definition, operation: correction as DbOperation, isCorrection: true }, run)
      if (merged === undefined) return alone()
      const together = () => next({ ...request, operation: merged }, run)
      // Together, to write back an id that a cascade clears may be no change, which no stage would check.
      return keptIn(writer.source().state)
        ? Effect.catchTag(alone(), "DuplicateKey", together)
        : together()
    }
    const steps: Steps = { ...writer, findStored: (read) => writer.select(definition, read), store }
    return Effect.flatMap(prepare(steps, definition, operation, permit?.fields ?? []), (guarded) =>
      next({ ...request, operation: guarded }, run)
    )
  },

  check: (applied, { writer }) => {
    const { changes, definition } = applied
    if (suppliedBy(definition) === undefined) return undefined
    writer.uncounted(definition.collection).add(changes)
    return uniqueOnSupplied(definition).length === 0 ? undefined : checkUnique(applied, writer)
  }
}
