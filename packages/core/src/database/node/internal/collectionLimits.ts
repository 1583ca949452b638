/**
 * Refuses a write with an idempotency key before the append if its collection is full. The log would store the
 * refusal under the key, and so repeat it after there is room again (FN70).
 *
 * **Gotcha**: the log still does so if another write fills the collection between this check and the append.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import * as Draft from "@distri/store/apply/Draft"
import type { Operation, UserOperation } from "@distri/store/command/Command"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import type { Pacer } from "../../caller/internal/pacer.ts"
import { reject } from "../../protocol/internal/refusals.ts"
import { type Check, isRetry, type Proposal, proposeValid } from "./propose.ts"
import type { Replica } from "./replica.ts"
import { isSystemCollection } from "./systemCollections.ts"

export const make = Effect.fnUntraced(function* (replica: Replica, pacer: Pacer) {
  const { barrier, documents } = yield* ReplicatedLog
  const run = documents?.run ?? pacer.run
  const isAtRisk = ({ command: { operation, sender } }: Proposal) =>
    sender._tag === "Key" && mayFill(replica.current(), operation)

  const refusalIn = Effect.fnUntraced(function* (state: State, { command }: Proposal) {
    const result = yield* run(() =>
      applyOperation(Draft.dryRun(state), command.operation as UserOperation)
    )
    if (result._tag === "Written") return undefined
    const { _tag } = result._tag === "BatchRefused" ? result.reason : result
    return _tag !== "CollectionFull" || (yield* isRetry(documents, state, command.sender))
      ? undefined
      : result
  })
  /** If the log is unavailable, the append tells what became of the write. */
  const check = Effect.fnUntraced(
    function* (proposal: Proposal, timeoutMs: number) {
      if (!isAtRisk(proposal) || !(yield* refusalIn(replica.current(), proposal)))
        return Result.succeed(proposal)
      // This replica may lack the delete that has made room, or the first attempt of this write.
      const latest = yield* Effect.timeout(Effect.flatMap(barrier, replica.awaitApplied), timeoutMs)
      const refusal = yield* refusalIn(latest, proposal)
      return refusal ? reject(refusal) : Result.succeed(proposal)
    },
    (checking, proposal) => Effect.orElseSucceed(checking, () => Result.succeed(proposal))
  )
  return {
    appliesTo: ({ proposals }) => proposals.some(isAtRisk),
    run: (batch, next) =>
      Effect.flatMap(
        Effect.forEach(batch.proposals, (each) =>
          check(each, Duration.toMillis(batch.timeout) / 4)
        ),
        (checked) => proposeValid(next, checked, batch)
      )
  } satisfies Check
})

const mayFill = (state: State, operation: Operation): boolean => {
  if (operation._tag === "Batch") return operation.operations.some((each) => mayFill(state, each))
  if (!("collection" in operation) || isSystemCollection(operation.collection)) return false
  const { bytesMax, documentsMax } =
    Tree.get(state.collections, operation.collection)?.options ?? {}
  return (bytesMax ?? documentsMax) !== undefined && /^(?:Add|Update)Document/.test(operation._tag)
}
