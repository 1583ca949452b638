/**
 * Lets each batch of a dry run see the writes of the earlier ones, on which its triggers may depend (TG18).
 *
 * A node keeps the draft of its latest batch for a short time. The next batch names that draft, and continues on it.
 */
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import { type Draft, dryRun } from "@distri/store/apply/Draft"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { CurrentTransaction, Transaction } from "@distri/functions/transaction/Transaction"

/** Bounds the documents that a draft has written, because they are all in memory. */
const keptMaxBytes = 8_000_000

interface Kept {
  readonly id: string
  readonly draft: Draft
  readonly bytes: number
}

export type DryRuns = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (host: FunctionHost, node: string) {
  const expiry = yield* FiberHandle.make()
  let kept: Kept | undefined
  const forget = Effect.sync(() => (kept = undefined))
  /** `follows` is the id of the previous batch's draft. */
  return (follows: string | undefined) => {
    let result: Kept
    const batch = {
      /** Whether its last run has lacked some writes that precede it in the real run. */
      isIncomplete: false,
      /** Runs `block` in a transaction of its own, inside a mutation that writes nothing. */
      run: Effect.fnUntraced(function* <A, E, R>(block: Effect.Effect<A, E, R>) {
        const outer = yield* CurrentTransaction
        const { random } = outer.options
        const earlier = kept?.id === follows ? kept : undefined
        batch.isIncomplete ||= earlier?.id !== follows
        const latest = host.latest.pipe(Effect.catch((error) => outer.abandon(error)))
        const draft = earlier?.draft ?? dryRun(yield* latest, outer.draft.nowMs)
        const tx = new Transaction(outer.run, draft, { random })
        const running = tx.provide(block as Effect.Effect<A, E>, yield* Effect.context<R>())
        const exit = tx.end(yield* Effect.exit(running))
        outer.uncorrectable = tx.uncorrectable
        // A retry needs a newer state.
        if (tx.isAbandoned || tx.uncorrectable) yield* forget
        let bytes = earlier?.bytes ?? 0
        for (const change of tx.changes) if ("after" in change) bytes += change.after?.bytes ?? 0
        result = { id: yield* random.ulid, draft: tx.draft, bytes }
        return yield* exit
      }),
      /** Returns where the next batch finds the draft. */
      keep: Effect.suspend(() => {
        kept = batch.isIncomplete || result.bytes > keptMaxBytes ? undefined : result
        const expiring = FiberHandle.run(expiry, Effect.delay(forget, "30 seconds"))
        return Effect.as(expiring, { node, id: result.id })
      })
    }
    return batch
  }
})
