/** Runs the checks of a batch that need reads (AC45, DB77), and adds those reads to the ones that its commit validates. */
import * as Effect from "effect/Effect"
import type { Batch, Read, UserOperation } from "@distri/store/command/Command"
import { ConditionFailed } from "@distri/store/command/Refusal"
import { incompleteMatchesOf, justRemoved } from "../../collection/defaults.ts"
import { operationsOf, selectionOf } from "../../collection/validators.ts"
import { checkOf } from "../../collection/writeChecks.ts"
import { isFromGateway } from "../../protocol/transactionRequests.ts"
import type * as Attempts from "./attempts.ts"

export const hasChecks = (write: UserOperation): boolean =>
  operationsOf(write).some((each) => checkOf(each) ?? incompleteMatchesOf(each))

export const withChecks = Effect.fnUntraced(function* <E>(
  batch: typeof Batch.Type,
  preview: Attempts.Preview<E>
) {
  const { operations } = batch
  const reads = [...(batch.reads ?? [])]
  const findAt =
    (position: number, isLeftToGateway = false) =>
    (read: Read) =>
      Effect.map(
        preview({ write: { _tag: "Batch", operations: operations.slice(0, position) }, read }),
        (reply) => {
          if (!(isLeftToGateway && isFromGateway(reply)))
            reads.push({ ...read, position, hash: reply.hash })
          return reply.found
        }
      )
  for (const [at, operation] of operations.entries()) {
    const incomplete = incompleteMatchesOf(operation)
    // A gateway repeats this check. It would commit a batch with reads as a transaction, in which increments conflict.
    const issue =
      incomplete && (yield* findAt(at, !batch.reads)(incomplete)).length > 0
        ? justRemoved
        : yield* (
            checkOf(operation)?.findIssue(
              yield* findAt(at)(selectionOf(operation)),
              findAt(0),
              findAt(operations.length)
            ) ?? Effect.undefined
          )
    if (issue !== undefined) return yield* new ConditionFailed({ issue })
  }
  return reads.length > 0 ? { ...batch, reads } : batch
})
