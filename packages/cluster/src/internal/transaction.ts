/** Collects the writes of a handler that has `ClusterSchema.WithTransaction`, and commits them as one batch. */
import type { WriteError } from "@distri/core/database/DatabaseError"
import type { Documents } from "@distri/core/database/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"

const Current = Context.Reference<{ readonly operations: Array<SingleOperation>; isOpen: boolean }>(
  "@distri/cluster/Transaction",
  { defaultValue: () => ({ operations: [], isOpen: false }) }
)

/** The writes so far, or `undefined` outside a transaction. A forked fiber may outlive its transaction. */
export const collected = Effect.map(Current, ({ isOpen, operations }) =>
  isOpen ? operations : undefined
)

/** Drops the writes so far. */
export const discard = Effect.map(collected, (operations) => void operations?.splice(0))

/** Adds the operations to the transaction. Outside a transaction, executes them as a batch. */
export const write = (
  documents: Documents,
  operations: ReadonlyArray<SingleOperation>
): Effect.Effect<void, WriteError> =>
  Effect.flatMap(collected, (earlier) => {
    earlier?.push(...operations)
    return earlier !== undefined || operations.length === 0
      ? Effect.void
      : Effect.asVoid(documents.execute({ _tag: "Batch", operations }))
  })

export const run = <A, E, R>(documents: Documents, effect: Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    const transaction = { operations: [], isOpen: true }
    return effect.pipe(
      Effect.provideService(Current, transaction),
      Effect.ensuring(Effect.sync(() => (transaction.isOpen = false))),
      Effect.tap(() => Effect.orDie(write(documents, transaction.operations)))
    )
  })
