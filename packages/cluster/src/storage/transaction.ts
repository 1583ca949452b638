/** Buffers the writes of a handler with `ClusterSchema.WithTransaction`, and commits them as one batch. */
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { Documents } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Commit, Write } from "./groupCommit.ts"

/** Outside a transaction, this is one that is already closed. */
export const WriteBuffer = Context.Reference<{
  readonly operations: Array<SingleOperation>
  isOpen: boolean
  /** Whether its activity has begun a durable sleep. */
  hasSlept?: boolean
}>("@distri/cluster/Transaction", { defaultValue: () => ({ operations: [], isOpen: false }) })

/** The buffered writes. Undefined outside a transaction, and in a forked fiber that has outlived it. */
export const bufferedWrites = Effect.map(WriteBuffer, ({ isOpen, operations }) =>
  isOpen ? operations : undefined
)

/** Drops the buffered writes. */
export const discard = Effect.map(bufferedWrites, (operations) => void operations?.splice(0))

/** Adds the operations to the transaction. Outside a transaction, executes them as a batch. */
export const write = (
  documents: Documents,
  operations: ReadonlyArray<SingleOperation>
): Effect.Effect<void, WriteError> =>
  Effect.flatMap(bufferedWrites, (buffered) => {
    if (operations.length === 0) return Effect.void
    if (buffered === undefined)
      return Effect.asVoid(documents.execute({ _tag: "Batch", operations }))
    buffered.push(...operations)
    return Effect.void
  })

/** Adds a write to the transaction. Outside a transaction, gives it to `commit`. */
export const writeWith = (commit: Commit, each: Write): Effect.Effect<void, WriteError> =>
  Effect.flatMap(bufferedWrites, (buffered) => {
    if (buffered === undefined) return commit(each)
    buffered.push(...each.checks, ...each.operations)
    return Effect.void
  })

/** Runs `effect` in a transaction, and commits if it succeeds. A failed commit is a defect. */
export const run = <A, E, R>(documents: Documents, effect: Effect.Effect<A, E, R>) =>
  Effect.suspend(() => {
    const transaction = { operations: [], isOpen: true }
    return effect.pipe(
      Effect.provideService(WriteBuffer, transaction),
      Effect.ensuring(Effect.sync(() => (transaction.isOpen = false))),
      // This `write` runs outside `transaction`, so it commits, or adds to an enclosing transaction.
      Effect.tap(() => Effect.orDie(write(documents, transaction.operations)))
    )
  })
