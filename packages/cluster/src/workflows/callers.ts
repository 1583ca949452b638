/** The writes that reach a run from outside, and so have no claim. */
import { PersistenceError } from "effect/cluster/ClusterError"
import * as Effect from "effect/Effect"
import { Database } from "@distri/database/node/Database"
import { guardWrite } from "@distri/rpc/calls/isolation"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { SingleOperation } from "@distri/store/command/Command"
import type { Commit } from "../storage/groupCommit.ts"
import * as Transaction from "../storage/transaction.ts"

/** In a transactional activity or a mutation, it commits with that. `length` is that of its long texts. */
export type Write = (
  operations: ReadonlyArray<SingleOperation>,
  length?: number
) => Effect.Effect<void, WriteError>

export const makeWrite = (inGroup: Commit) =>
  Database.useSync(({ documents, usage }): Write => {
    // In a group, a full database would take the write along with the result of a step.
    const commit: Commit = (write) =>
      usage!().utilization < 1
        ? guardWrite(() => inGroup(write))
        : Effect.asVoid(documents.execute({ _tag: "Batch", operations: write.operations }))
    return (operations, length = 0) =>
      Transaction.writeWith(commit, { checks: [], operations, length })
  })

/** After this defect, `ClusterDistri.provide` sends its caller to another node, if the cause is transient. */
export const orDie = <A, E extends Error>(effect: Effect.Effect<A, E>) =>
  Effect.orDie(
    Effect.mapError(effect, (cause) =>
      Object.assign(new PersistenceError({ cause }), { message: cause.message })
    )
  )
