/**
 * Runs a collection's check of a typed client's writes, such as that an organisation keeps an owner (AC45). Only a
 * transaction validates the check's reads when it commits.
 */
import * as Effect from "effect/Effect"
import type { Read, UserOperation } from "@distri/store/command/Command"
import { ConditionFailed } from "@distri/store/command/Refusal"
import type { Documents, Found } from "../../../protocol/Documents.ts"
import type { Any } from "../upgrades/Step.ts"
import { operationsOf, selectionOf } from "./validators.ts"

type Find<E> = (read: Read) => Effect.Effect<ReadonlyArray<Found>, E>

export interface WriteCheck {
  /** Matches the tags of the operations to check. */
  readonly tags: RegExp
  /** `selection` finds the operation's documents. `before` and `after` read without and with the whole write. */
  readonly findIssue: <E>(
    selection: Read,
    before: Find<E>,
    after: Find<E>
  ) => Effect.Effect<string | undefined, E>
}

/** A symbol, so that the check is not encoded with the command. */
const checkKey = Symbol("writeCheck")

const checkOf = (operation: object) => (operation as { [checkKey]?: WriteCheck })[checkKey]

export const mark = <O extends UserOperation>({ writeCheck }: Any, operation: O): O =>
  writeCheck?.tags.test(operation._tag) ? { ...operation, [checkKey]: writeCheck } : operation

export const marking = <E>(documents: Documents<E>, definition: Any): Documents<E> =>
  definition.writeCheck
    ? {
        ...documents,
        execute: (write, options) => documents.execute(mark(definition, write), options)
      }
    : documents

export const isMarked = (write: UserOperation): boolean => operationsOf(write).some(checkOf)

export const check = Effect.fnUntraced(function* <E>(
  write: UserOperation,
  before: Find<E>,
  after: Find<E>
) {
  for (const operation of operationsOf(write).filter(checkOf)) {
    const issue = yield* checkOf(operation)!.findIssue(selectionOf(operation), before, after)
    if (issue !== undefined) return yield* new ConditionFailed({ issue })
  }
})
