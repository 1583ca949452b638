/**
 * Enforces the parts of a schema that only the application's code can check, such as `from <= to`.
 *
 * The writer previews an update (a dry run), validates the resulting documents, and commits the update on the
 * condition that it still has the same outcome.
 */
import * as Effect from "effect/Effect"
import {
  operatorNames,
  Read,
  type SingleOperation,
  type UpdateDocument,
  type UserOperation
} from "@distri/store/command/Command"
import type { Preview } from "@distri/store/command/Result"
import { update as applyUpdate } from "@distri/store/update/Update"
import { equals } from "@distri/store/value/Compare"
import type { Document } from "@distri/store/value/Value"
import type { Found } from "../protocol/Documents.ts"
import { isDependent } from "./defaults/completeUpdate.ts"
import type { DocumentCodec } from "./schema/documentCodec.ts"
import { replacementOf } from "./migration.ts"
import { fieldsIn } from "./upgrades/differences.ts"
import { pickDefined } from "../protocol/pickDefined.ts"

type Validator = DocumentCodec<unknown>

/** A symbol, so that the validator survives a spread of the operation but is not encoded with the command. */
const validatorKey = Symbol("validator")

export const withValidator = <O extends SingleOperation>(update: O, validator: Validator): O =>
  Object.assign({ [validatorKey]: validator }, update)

export const validatorOf = (operation: object) =>
  (operation as { [validatorKey]?: Validator })[validatorKey]

export const hasValidator = (operation: UserOperation): boolean =>
  operation._tag === "Batch"
    ? operation.operations.some(hasValidator)
    : validatorOf(operation) !== undefined

export const operationsOf = (operation: UserOperation) =>
  operation._tag === "Batch" ? operation.operations : [operation]

/** Validates each document that `operation` would write, if it has a validator for that collection. */
export const validate = (operation: UserOperation, { written }: Preview) => {
  const validators = operationsOf(operation).map(validatorOf)
  return Effect.forEach(
    written,
    ({ collection, document }) =>
      validators.find((each) => each?.collection === collection)?.check(document) ?? Effect.void,
    { discard: true }
  )
}

/** The read that selects the same documents as `update`. */
export const selectionOf = (update: SingleOperation): Read => {
  const read = pickDefined(update, Object.keys(Read.fields)) as Read
  return "id" in update ? { ...read, filter: { _id: update.id } } : read
}

/** The top-level fields on which it depends whether `operation` writes a document, apart from `_id`. */
export const testedFieldsOf = (operation: SingleOperation): ReadonlyArray<string> =>
  fieldsIn(Object.values(pickDefined(operation, ["filter", "if"]))).filter((name) => name !== "_id")

/**
 * Finds the documents that `operation` would write and that are stored under an earlier schema. Returns the
 * writes that upgrade them, which must run first because an update assumes the current schema. A delete
 * needs only those that change a field which it tests.
 */
export const findPendingUpgrades = Effect.fnUntraced(function* <E>(
  operation: UserOperation,
  find: (read: Read) => Effect.Effect<ReadonlyArray<Found>, E>
) {
  const replacements: Array<typeof UpdateDocument.Type> = []
  for (const update of operationsOf(operation)) {
    const validator = validatorOf(update)
    if (validator?.hasUpgrades !== true) continue
    for (const found of yield* find(selectionOf(update))) {
      // Skip a document that fits no schema: the update may repair it.
      const replacement = yield* Effect.orElseSucceed(
        replacementOf(validator, found),
        () => undefined
      )
      if (replacement === undefined) continue
      const changes = (name: string) => !equals(found.document[name], replacement.replace![name])
      if (!update._tag.startsWith("Delete") || testedFieldsOf(update).some(changes))
        replacements.push(replacement)
    }
  }
  return replacements
})

/**
 * If `operation` only sets and unsets fields by id, returns `replacement` with those changes. So the upgraded
 * document is never stored without them, and an update can cure a key that a unique index would refuse.
 */
export const withChangesOf = (
  operation: UserOperation,
  replacement: typeof UpdateDocument.Type
): typeof UpdateDocument.Type | undefined => {
  if (operation._tag !== "UpdateDocument" || operation.if !== undefined || isDependent(operation))
    return undefined
  const isPlain = operatorNames.every(
    (name) => name === "set" || name === "unset" || operation[name] === undefined
  )
  const changed = isPlain ? applyUpdate(replacement.replace as Document, operation) : undefined
  return changed?._tag === "Updated" ? { ...replacement, replace: changed.document } : undefined
}
