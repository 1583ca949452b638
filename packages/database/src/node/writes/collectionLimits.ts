/**
 * Lets a write with an idempotency key succeed once its collection has room again (FN70).
 *
 * The log stores `CollectionFull` under the key, like every refusal. If a write gets that refusal although there is
 * room by now, this deletes the key, and appends the write again.
 *
 * **Gotcha**: `ExpireKeys` enables language 6. While a node lacks that, the refusal stays.
 */
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { applyOperation } from "@distri/store/apply/apply"
import * as Draft from "@distri/store/apply/Draft"
import type { UserOperation } from "@distri/store/command/Command"
import type { Result as StoreResult } from "@distri/store/command/Result"
import { keyName } from "@distri/store/state/resultFingerprints"
import * as Tree from "@distri/store/tree/Tree"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import type { Pacer } from "../../caller/pacer.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import type { Batch, Check, Proposal, Single } from "./propose.ts"
import type { Replica } from "../replica/replica.ts"

export const make = Effect.fnUntraced(function* (replica: Replica, pacer: Pacer, propose: Single) {
  const { barrier, documents } = yield* ReplicatedLog
  const run = documents?.run ?? pacer.run

  /** Returns whether the write should be appended again. */
  const freeKey = Effect.fnUntraced(function* ({ command, id }: Proposal, batch: Batch) {
    if (command.sender._tag !== "Key") return false
    const name = keyName(command.sender)
    // This replica may lack the delete that has made room.
    const state = yield* Effect.flatMap(barrier, replica.awaitApplied)
    const stored = Tree.get(documents ? yield* documents.recall([name]) : state.keys, name)
    // Another repeat was faster.
    if (stored === undefined || !isFull(stored.result)) return true
    const operation = command.operation as UserOperation
    if (isFull(yield* run(() => applyOperation(Draft.dryRun(state), operation)))) return false
    const expiry = { _tag: "ExpireKeys", names: [name], indexMax: stored.index } as const
    yield* propose(expiry, { _tag: "System" }, `${id}/${stored.index}`, batch.timeout, batch.caller)
    return true
  })

  return {
    appliesTo: ({ kind, proposals }) =>
      kind === "single" && proposals[0]?.command.sender._tag === "Key",
    run: (batch, next) =>
      Effect.flatMap(next(batch), (results) => {
        const result = results[0]!
        if (Result.isSuccess(result) || !isFull(result.failure)) return Effect.succeed(results)
        const timeout = Duration.toMillis(batch.timeout) / 4
        return Effect.timeout(freeKey(batch.proposals[0]!, batch), timeout).pipe(
          Effect.orElseSucceed(() => false),
          Effect.flatMap((isFree) =>
            isFree ? next({ ...batch, timeout: 2 * timeout }) : Effect.succeed(results)
          )
        )
      })
  } satisfies Check
})

const isFull = (result: StoreResult | WriteError): boolean =>
  (result._tag === "BatchRefused" ? result.reason : result)._tag === "CollectionFull"
