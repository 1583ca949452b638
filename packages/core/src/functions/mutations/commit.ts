/**
 * Commits the writes and the outcome of a mutation as one command, and decides what follows if that fails.
 *
 * A fault of the cloud sends the caller to another node, which continues under the same key (FN5).
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { isConflict } from "@distri/store/command/retries"
import { traced } from "../../database/caller/internal/tracedDocuments.ts"
import type * as Host from "../../database/node/FunctionHost.ts"
import type { WriteError } from "../../database/protocol/DatabaseError.ts"
import { WrappedRpcError } from "../../rpc/Endpoint.ts"
import { CurrentRequest, redirect } from "../../rpc/RequestContext.ts"
import { isFault } from "../internal/isFault.ts"
import type { Transaction } from "../transaction/Transaction.ts"
import { grows, toCommit } from "../transaction/batch.ts"
import * as Limits from "../internal/limits.ts"
import * as Outcomes from "./outcomes.ts"
import { retry } from "./retries.ts"
import type { Call, Round } from "./runMutation.ts"

/** Commits the outcome, with the reads and writes of `tx`. */
export const commit = (call: Call, { exit, outcome }: Outcomes.Ending, tx?: Transaction): Round => {
  const mutations = toMutations(call, outcome, tx)
  return Effect.matchEffect(propose(call, tx, { _tag: "CommitMutations", mutations }), {
    // If fewer have committed, that was only the fence.
    onSuccess: ({ matched }) =>
      matched < mutations.length ? afterConflict(call, tx) : Effect.succeed(exit),
    onFailure: (error) => afterFailure(call, error, tx)
  })
}

export const commitDefect = (call: Call, error: unknown): Round =>
  call.commit(call, Outcomes.ofDefect(Exit.die(error)))

/** Its own, after its fence if it has one (`fence.ts`). */
export const toMutations = (call: Call, outcome: Outcomes.Outcome, tx?: Transaction) => {
  const { fence, id, node, service } = call
  const { batch, large } = toCommit(tx)
  const mutation = Outcomes.toMutation(id, node.formOf(service, id, outcome), batch, outcome)
  return [...fence, large ? { ...mutation, large } : mutation]
}

export const propose = (
  call: Call,
  tx: Transaction | undefined,
  operation: Host.Commit["operation"],
  sender: Host.Commit["sender"] = { _tag: "System" }
) => {
  const committing = call.node.host.commit({
    operation,
    sender,
    id: call.node.newId(),
    grows: tx !== undefined && grows(tx),
    timeoutMs: timeoutOf(call),
    onEncoded: (bytes) => tx?.meter.note(Limits.commitBytes, bytes)
  })
  return traced(committing, "Commit")
}

const timeoutMaxMs = 600_000

export const timeoutOf = ({ context, node }: Call) =>
  Math.min(
    Math.max(Context.get(context, CurrentRequest).deadlineMs - node.nowMs(), 0),
    timeoutMaxMs
  )

export const afterFailure = (call: Call, error: WriteError, tx?: Transaction): Round => {
  if (isConflict(error)) return afterConflict(call, tx)
  if (error._tag !== "BatchRefused") return giveUp(call, error, tx)
  call.refusals += 1
  call.mayCommitLate = true
  return retry(call, "refused")
}

export const afterConflict = (call: Call, tx?: Transaction): Round => {
  const { id, node, turn } = call
  call.mayCommitLate = true
  call.isContended = true
  // Another attempt with this key may have won.
  if (tx === undefined || Outcomes.statusOf(node.host.current(), id)._tag !== "Open")
    return retry(call, "stale")
  return Effect.flatMap(node.hotKeys.afterConflict(turn, tx), (keys) => {
    // The store does not say why it has stopped behind a fence. If no read has changed, it has refused a write.
    if (call.fence.length > 0 && keys.length === 0) call.refusals += 1
    // If its next run finds the keys hot, it joins the others, and needs no turn of its own.
    const findsHot = !turn.isTaken && node.hotKeys.readBy(tx).length > 0
    return retry(call, "conflict", findsHot && node.sharing.admits(call) ? undefined : keys)
  })
}

/** After an error that another round on this node would not cure. */
export const giveUp = (call: Call, error: WriteError, tx?: Transaction): Round => {
  if (error._tag === "Ambiguous") return redirect(error.message, { started: true })
  return (
    onFault(call, error) ??
    (tx === undefined
      ? Effect.die(error)
      : commitDefect(call, Limits.withCure(call.service._tag, error)))
  )
}

/** Undefined if the error is not a fault of the cloud, so that another node would meet it too. */
export const onFault = (
  { mayCommitLate: started }: Call,
  error: WriteError
): Effect.Effect<never, WrappedRpcError> | undefined => {
  if (error._tag === "Overloaded" && !started) return Effect.fail(new WrappedRpcError(error))
  return isFault(error) ? redirect(error.message, { started }) : undefined
}

export const catchUp = (call: Call) =>
  Effect.matchEffect(call.node.host.latest, {
    onFailure: ({ message }) => redirect(message, { started: call.mayCommitLate }),
    onSuccess: (state) => {
      call.isCurrent = true
      return Effect.succeed(state)
    }
  })
