/** Commits a step of a large cascade as a mutation, if it changes a collection with triggers (TG8). */
import * as Effect from "effect/Effect"
import { inForce } from "../../../database/node/internal/triggerRecords.ts"
import type { DbOperation } from "../../../functions/DbWrite.ts"
import type { Host } from "../../../functions/Host.ts"
import type * as LocalMutations from "../../../functions/node/LocalMutations.ts"
import * as Limits from "../../../functions/internal/limits.ts"
import { Cascades } from "../../../functions/references/storage.ts"
import { commit, type CommitStep, type Step } from "../../../functions/references/sweep.ts"
import { CurrentTransaction } from "../../../functions/transaction/Transaction.ts"
import { cascadeService } from "../../../functions/transaction/triggers.ts"

export const commitWithTriggers =
  (host: Host, runner: Effect.Effect<LocalMutations.Run>): CommitStep =>
  (step) =>
    step.operations.some(
      ({ collection }) => host.triggers.of(collection) ?? inForce(host.current(), collection)
    )
      ? Effect.flatMap(runner, (run) => run(cascadeService, write(step) as never)).pipe(
          Effect.mapError((error) => (typeof error === "string" ? overtaken : unavailable(error))),
          // A smaller step may fit into a mutation. It also gets as far as the document whose trigger fails.
          Effect.catchDefect((defect) => Effect.fail(asError(Object(defect))))
        )
      : commit(host, step)

const overtaken = { _tag: "BatchRefused", message: "", reason: { _tag: "RevisionMismatch" } }
const unavailable = ({ message }: LocalMutations.NotCommitted) => ({ _tag: "Unavailable", message })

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
    if ((yield* tx.read(query, Limits.found)).hash !== hash) return yield* Effect.fail("")
  const writing = Effect.forEach(
    operations,
    Effect.fnUntraced(function* (planned) {
      const { ifRev, ...operation } = planned as DbOperation & { id: string; ifRev?: number }
      const { collection } = planned
      if (ifRev !== undefined && (yield* tx.get(collection, operation.id))?.rev !== ifRev)
        return yield* Effect.fail("")
      yield* tx.storeUnchecked(definitionOf(collection), operation)
    })
  )
  yield* tx.triggerQueue.after(Effect.mapError(writing, () => ""))
  return ""
})
