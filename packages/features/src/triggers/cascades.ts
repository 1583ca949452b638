/** Commits a step of a large cascade as a mutation, if it changes a collection with triggers (TG8). */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import { conflict } from "@distri/store/command/retries"
import { reject } from "@distri/database/protocol/refusals"
import { inForce } from "@distri/database/node/triggers/triggerRecords"
import type { DbOperation } from "@distri/functions/DbWrite"
import type { Host } from "@distri/functions/Host"
import type * as LocalMutations from "@distri/functions/node/LocalMutations"
import * as Limits from "@distri/functions/limits"
import { Cascades } from "@distri/functions/references/storage"
import { commit, type CommitStep, type Step } from "@distri/functions/references/sweep"
import { CurrentTransaction } from "@distri/functions/transaction/Transaction"
import { cascadeService } from "@distri/functions/transaction/triggers"

export const commitWithTriggers =
  (host: Host, runner: Effect.Effect<LocalMutations.Run>): CommitStep =>
  (step) =>
    step.operations.some(
      ({ collection }) => host.triggers.of(collection) ?? inForce(host.current(), collection)
    )
      ? Effect.flatMap(runner, (run) => run(cascadeService, write(step))).pipe(
          Effect.flatMap((written) => (Result.isSuccess(written) ? Effect.void : conflicted())),
          Effect.catchTag("NotCommitted", ({ message }) =>
            Effect.fail({ _tag: "Unavailable", message })
          ),
          // A smaller step may fit into a mutation. It also gets as far as the document whose trigger fails.
          Effect.catchDefect((defect) => Effect.fail(asError(Object(defect))))
        )
      : commit(host, step)

const conflicted = () => Effect.fromResult(reject(conflict))

const asError = (defect: Error) => ({
  _tag: Limits.isOversized(defect) ? "TooLarge" : "LimitReached",
  message: defect.message
})

/** Fails, like the commit of a step, if what the step has read is out of date. */
const write = Effect.fnUntraced(function* ({ operations, reads = [] }: Step) {
  const tx = yield* CurrentTransaction
  const definitionOf = (name: string) =>
    tx.host.references.from(name)[0]?.from ?? (Cascades as never)
  for (const { hash, position: _, ...query } of reads)
    if ((yield* tx.read(query, Limits.found)).hash !== hash) return yield* conflicted()
  const writing = Effect.forEach(
    operations,
    Effect.fnUntraced(function* (planned) {
      const { ifRev, ...operation } = planned as DbOperation & { id: string; ifRev?: number }
      const { collection } = planned
      if (ifRev !== undefined && (yield* tx.get(collection, operation.id))?.rev !== ifRev)
        return yield* conflicted()
      yield* tx.storeUnchecked(definitionOf(collection), operation)
    })
  )
  yield* tx.triggerQueue.after(writing)
})
