/** Gives the writes of `db` the effect that they will have once the collection is migrated, and all cascades have ended. */
import * as Effect from "effect/Effect"
import type { Read, SingleOperation } from "@distri/store/command/Command"
import type { Stored } from "@distri/store/state/State"
import type { Any } from "../../database/collection/Collection.ts"
import { selectionOf } from "../../database/collection/internal/transaction/validators.ts"
import { fieldsIn } from "../../database/collection/internal/upgrades/differences.ts"
import type { DbError, DbOperation } from "../DbWrite.ts"
import { collect, correctionFor, type Reading } from "./reads.ts"
import { type Correction, getStored, pathsOf } from "../stored/scan.ts"

/** The steps of an attempt. Its commit validates what they read. */
export interface Steps extends Reading {
  /** Reads the documents as they are stored. */
  readonly findStored: (read: Read) => Effect.Effect<ReadonlyArray<Stored>>
  /** Without rules and checks, but with its cascade. */
  readonly store: (operation: SingleOperation) => Effect.Effect<unknown, DbError>
}

/**
 * Stores the correction of each document that `operation` concerns in either form, so that the store can take it from
 * there. `ruled` are the fields that the rules of its writer test.
 */
export const prepare = Effect.fnUntraced(function* (
  steps: Steps,
  definition: Any,
  operation: DbOperation,
  ruled: ReadonlyArray<string>
) {
  if (operation._tag === "Batch" || operation._tag === "AddDocument") return
  const read = selectionOf(operation)
  const condition = "if" in operation ? fieldsIn(operation.if) : []
  const tested = { filter: read.filter, paths: [...pathsOf(read), ...condition, ...ruled] }
  // A corrected document may no longer match, and then the next one moves within the limit.
  for (let changed = 1; changed > 0;) {
    const correction = yield* correctionFor(steps, definition, tested)
    if (correction === undefined) return
    const state =
      "id" in operation ? undefined : yield* collect(steps, definition, correction, read, tested)
    const shown = state ? yield* steps.readerOf(state).find(definition, read) : []
    const matches = [...(yield* steps.findStored(read)), ...shown]
    changed = 0
    for (const id of new Set(matches.map(({ document }) => document._id)))
      if (yield* storeCorrection(steps, definition, correction, id)) changed += 1
    if (read.limit === undefined) return
  }
})

const storeCorrection = Effect.fnUntraced(function* (
  { source, store }: Steps,
  { collection }: Any,
  { apply }: Correction,
  id: string
) {
  const stored = yield* getStored(source(), collection, id)
  const shown = stored && (yield* apply(stored))
  if (shown === stored) return false
  yield* store(
    shown === undefined
      ? { _tag: "DeleteDocument", collection, id }
      : { _tag: "UpdateDocument", collection, id, replace: shown.document }
  )
  return true
})
