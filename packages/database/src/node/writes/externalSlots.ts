/**
 * Offers the serial order of an external engine as slots like those of `speculation.ts`. Each transaction is an entry
 * of its own, so one that pauses does not hold up the next.
 */
import * as Effect from "effect/Effect"
import { SerialEntry } from "@distri/store/apply/SerialEntry"
import * as Language from "@distri/store/command/Language"
import { checkMetadata } from "@distri/store/command/validate"
import { next } from "@distri/store/value/LogIndex"
import type { ExternalSlot, SerialOrder } from "@distri/log/protocol/ExternalDocuments"
import type { AppliedState } from "../replica/appliedState.ts"
import type { Limits } from "../replica/limits.ts"
import { type Slot, tryAdd } from "../replica/speculation.ts"

export interface ExternalSlots extends Omit<SerialOrder, "awaitSlot"> {
  readonly awaitSlot: (
    ...args: Parameters<SerialOrder["awaitSlot"]>
  ) => Effect.Effect<Slot | undefined>
}

export const make = (
  order: SerialOrder,
  replica: Pick<AppliedState, "awaitApplied" | "current">,
  limits: Limits
): ExternalSlots => {
  const thenApplied = (committing: Effect.Effect<boolean>, index: number) =>
    Effect.flatMap(committing, (isCommitted) =>
      isCommitted && replica.current().index < index
        ? Effect.isSuccess(replica.awaitApplied(index))
        : Effect.succeed(isCommitted)
    )

  const toSlot = (external: ExternalSlot): Slot => {
    const { before, time } = external
    const index = next(before.index)
    const builder = new SerialEntry(before, { index, time })
    return {
      draft: builder.nextDraft(),
      before,
      external,
      append: (commit) => {
        if (external.isLost() || !tryAdd(builder, commit, limits)) return undefined
        const { applied, command } = builder.finish()
        if (checkMetadata(command.operation, command.language) !== undefined) return undefined
        const committing = external.append(commit.mutations, applied)
        return committing && thenApplied(committing, index)
      },
      awaitCommitted: () => thenApplied(external.confirm(), before.index)
    }
  }
  const { guessesKeys, uncommittedChanges } = order
  // A dry run follows the latest language, so its result may only become the state from the floor on.
  const isOpen = () => replica.current().language >= Language.floor && order.isOpen()
  const awaitSlot: ExternalSlots["awaitSlot"] = (...args) =>
    Effect.map(order.awaitSlot(...args), (slot) => slot && toSlot(slot))
  return { awaitSlot, guessesKeys, isOpen, uncommittedChanges }
}
