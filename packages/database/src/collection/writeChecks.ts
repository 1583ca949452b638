/** Marks the writes of a typed client that their collection checks, such as that an organisation keeps an owner (AC45). */
import type * as Effect from "effect/Effect"
import type { Read, SingleOperation, UserOperation } from "@distri/store/command/Command"
import type { Written } from "@distri/store/command/Result"
import type { Found } from "../protocol/Documents.ts"
import type { Any } from "./schema/Step.ts"

export type Find<E> = (read: Read) => Effect.Effect<ReadonlyArray<Found>, E>

/** The member `writeCheck` of a definition. */
export interface WriteCheck {
  /** Matches the tags of the operations to check. */
  readonly tags: RegExp
  /** `selected` are the operation's documents. `before` and `after` read without and with the whole write. */
  readonly findIssue: <E>(
    selected: ReadonlyArray<Found>,
    before: Find<E>,
    after: Find<E>
  ) => Effect.Effect<string | undefined, E>
  /** Always `batchMember`. The definition supplies it, so that browsers do not download it. */
  readonly batchMember: (operation: SingleOperation) => BatchMember
}

/** The only operation of a batch, and the function that gives the batch's result the form of the operation's own. */
export interface BatchMember {
  readonly operation: SingleOperation
  readonly toResult: (written: Written) => Written
}

/** A symbol, so that the check is not encoded with the command. */
const checkKey = Symbol()

export const checkOf = (operation: object) => (operation as { [checkKey]?: WriteCheck })[checkKey]

export const mark = <O extends UserOperation>(definition: Any, operation: O): O => {
  const { writeCheck } = definition as { writeCheck?: WriteCheck }
  return writeCheck?.tags.test(operation._tag)
    ? { ...operation, [checkKey]: writeCheck }
    : operation
}
