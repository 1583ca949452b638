/**
 * Enforces the parts of a schema that only the application's code can check, such as `from <= to`.
 *
 * The update is previewed, the resulting documents are validated, and the update is committed on the condition
 * that it still has the same outcome.
 */
import * as Effect from "effect/Effect"
import { conflict } from "@distri/store/apply/conflicts"
import type { Preview } from "@distri/store/apply/preview"
import type { Update, UserOperation } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { WriteError } from "../../DatabaseError.ts"
import type { Documents } from "../../Documents.ts"
import type { DocumentCodec } from "../documentCodec.ts"
import { isUndecodable, rewrite } from "../migration.ts"

type Validator = DocumentCodec<unknown>

/** A symbol, so that it survives a copy of the operation, and is not encoded. */
const validatorKey = Symbol("validator")

export const withValidator = (update: Update, validator: Validator): Update =>
  Object.assign({ [validatorKey]: validator }, update)

const validatorOf = (operation: object) =>
  (operation as { [validatorKey]?: Validator })[validatorKey]

export const hasValidator = (operation: UserOperation): boolean =>
  operation._tag === "Batch"
    ? operation.operations.some(hasValidator)
    : validatorOf(operation) !== undefined

/**
 * Validates the documents that `operation` would write. If some were stored under an earlier schema, rewrites
 * them and fails with a conflict, so that the update meets the fields that it was written for.
 */
export const validate = Effect.fnUntraced(function* <E>(
  execute: Documents<E>["execute"],
  operation: UserOperation,
  { written }: Preview
): Effect.fn.Return<void, WriteError | E> {
  const validators = (operation._tag === "Batch" ? operation.operations : [operation]).map(
    validatorOf
  )
  const toValidate = written.flatMap((item) => {
    const validator = validators.find((each) => each?.collection === item.collection)
    return validator === undefined ? [] : [{ ...item, validator }]
  })
  const outcomes = yield* Effect.forEach(
    toValidate,
    ({ before, validator }) =>
      before === undefined
        ? isCurrent
        : // The update may repair such a document.
          (Effect.catchIf(
            rewrite(execute, validator, before),
            isUndecodable,
            () => isCurrent
          ) as Effect.Effect<string, WriteError | E>),
    { concurrency: 100 }
  )
  if (outcomes.some((outcome) => outcome !== "current")) return yield* new InvalidCommand(conflict)
  for (const { after, validator } of toValidate) yield* validator.check(after)
})

const isCurrent = Effect.succeed("current")
