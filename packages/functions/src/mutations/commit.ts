/**
 * Commits the writes and the outcome of a mutation as one command, and decides what follows if that fails.
 *
 * A fault of the cloud sends the caller to another node, which continues under the same key (FN5).
 */
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import { isConflict } from "@distri/store/command/retries"
import { traced } from "@distri/database/caller/tracedDocuments"
import type { Commit } from "@distri/database/node/writes/groupedCommits"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import { collectionKeyOf, leaseMaxMs } from "@distri/database/protocol/transactionRequests"
import { WrappedRpcError } from "@distri/rpc/server/serverCodecs"
import { codeOfDefect, isLackOfRoom } from "@distri/rpc/request/refusedValues"
import { CurrentRequest, redirect } from "@distri/rpc/request/RequestContext"
import { DeadlineExceeded } from "@distri/rpc/request/RpcError"
import { isFault } from "../protocol/isFault.ts"
import type { Transaction } from "../transaction/Transaction.ts"
import { grows, type Recorded, toCommit } from "../transaction/batch.ts"
import * as Limits from "../limits.ts"
import * as Outcomes from "./outcomes.ts"
import * as Contention from "./pure/Contention.ts"
import { retry } from "./retries.ts"
import type { Call, ReplyOrRetry, Round } from "./call.ts"

/** Commits the outcome, with the reads and writes of `tx`. */
export const commit = (
  round: Round,
  { exit, outcome }: Outcomes.Ending,
  tx?: Transaction
): ReplyOrRetry => {
  const mutations = toMutations(round, outcome, tx)
  return Effect.matchEffect(propose(round.call, tx, { _tag: "CommitMutations", mutations }), {
    // If fewer have committed, that was only the fence.
    onSuccess: ({ matched }) =>
      matched < mutations.length ? afterConflict(round, tx) : Effect.succeed(exit),
    onFailure: (error) => afterFailure(round, error, tx)
  })
}

export const commitDefect = (round: Round, error: unknown): ReplyOrRetry => {
  const exit = Exit.die(error)
  return lacksRoom(round.call, exit)
    ? reportFull(round.call, exit)
    : commit(round, Outcomes.ofDefect(exit))
}

/** Whether the call leaves its key unused, for a repeat once there is room (FN70). The key of a slot is not repeated. */
export const lacksRoom = ({ id }: Call, exit: Exit.Exit<unknown, unknown>): boolean =>
  Exit.isFailure(exit) &&
  id.place.seq === 0 &&
  Cause.hasDies(exit.cause) &&
  isLackOfRoom(codeOfDefect(Cause.squash(exit.cause)))

/** No commit checks that the key has no outcome, or stops an earlier commit of this call. */
export const reportFull = (call: Call, exit: Exit.Exit<unknown, unknown>): ReplyOrRetry => {
  const { isCurrent, mayCommitLate } = call.retries
  if (!isCurrent) return Effect.andThen(catchUp(call), retry(call, "stale"))
  return mayCommitLate ? redirect("no room for the write", { started: true }) : Effect.succeed(exit)
}

/** Its own, after its fence if it has one (`fence.ts`). */
export const toMutations = (round: Round, outcome: Outcomes.Outcome, tx?: Recorded) => {
  const { batch, large } = toCommit(tx)
  const mutation = Outcomes.toMutation(round.call.id, batch, outcome)
  return round.fence.concat(large ? { ...mutation, large } : mutation)
}

const propose = (call: Call, tx: Transaction | undefined, operation: Commit["operation"]) => {
  const committing = call.node.host.commit({
    operation,
    sender: { _tag: "System" },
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

export const afterFailure = (round: Round, error: WriteError, tx?: Transaction): ReplyOrRetry => {
  if (isConflict(error)) return afterConflict(round, tx)
  if (error._tag !== "BatchRefused") return giveUp(round, error, tx)
  const { call } = round
  call.retries.refusals += 1
  call.retries.mayCommitLate = true
  return retry(call, "refused")
}

const afterConflict = (round: Round, tx?: Transaction): ReplyOrRetry => {
  const { call } = round
  const { id, node, turn } = call
  call.retries.mayCommitLate = true
  // Another attempt with this key may have won.
  if (tx === undefined || Outcomes.statusOf(node.host.current(), id)._tag !== "Open")
    return retry(call, "stale")
  return Effect.flatMap(node.hotKeys.afterConflict(turn, tx), (keys) => {
    // The store does not say why it has stopped behind a fence. If no read has changed, it has refused a write.
    if (round.fence.length > 0 && keys.length === 0) call.retries.refusals += 1
    if (turn.isTaken && turn.conflicts > 1 && keys.length > 0) return afterLostTurn(call, keys)
    // If its next run finds the keys hot, it joins the others, and needs no turn of its own.
    const findsHot = !turn.isTaken && node.hotKeys.readBy(tx).length > 0
    return retry(call, "conflict", findsHot && node.sharing.admits(call) ? undefined : keys)
  })
}

/** A call that stops stores no outcome, so its caller can try again with the same key, as after a timeout (FN67). */
const afterLostTurn = (call: Call, keys: ReadonlyArray<string>): ReplyOrRetry => {
  const { context, node, retries, turn } = call
  const [service, { conflicts }, { pausedMs }] = [call.service._tag, turn, retries]
  const lost = { conflicts, pausedMs, remainingMs: timeoutOf(call) }
  const [losses, verdict] = Contention.afterLostTurn(retries.losses, lost)
  retries.losses = losses
  if (verdict !== "Retry") node.host.warn("conflicts", service, () => keepsLosing(call, keys))
  if (verdict !== "Stop") return retry(call, "conflict", keys)
  const { idempotencyKey, sent } = Context.get(context, CurrentRequest)
  const key = pickDefined({ idempotencyKey: sent ? sent.key : idempotencyKey })
  const error = new DeadlineExceeded({ service, started: true, conflicts, ...key })
  return Effect.fail(new WrappedRpcError(error))
}

/** Names no document, because an id may be a secret. */
const keepsLosing = ({ retries, service, turn }: Call, keys: ReadonlyArray<string>) => {
  const collections = new Set(keys.map((key) => collectionKeyOf(key).slice(0, -1)))
  const cause =
    retries.pausedMs > leaseMaxMs
      ? `its handler paused for ${Math.round(retries.pausedMs)} ms, but a turn lasts at most ${leaseMaxMs} ms; do the slow work before the mutation, or in a job`
      : "direct writes do not wait for its turn; make them in a mutation, or shorten its handler"
  return `${service._tag} has had ${turn.conflicts} conflicts in one call, which uses ${[...collections].join(", ")}: ${cause}`
}

/** After an error that another round on this node would not cure. */
export const giveUp = (round: Round, error: WriteError, tx?: Transaction): ReplyOrRetry => {
  if (error._tag === "Ambiguous") return redirect(error.message, { started: true })
  return (
    onFault(round.call, error) ??
    (tx === undefined
      ? Effect.die(error)
      : commitDefect(round, Limits.withCure(round.call.service._tag, error)))
  )
}

/** Undefined if the error is not a fault of the cloud, so that another node would meet it too. */
export const onFault = (
  call: Call,
  error: WriteError
): Effect.Effect<never, WrappedRpcError> | undefined => {
  const started = call.retries.mayCommitLate
  if (error._tag === "Overloaded" && !started) return Effect.fail(new WrappedRpcError(error))
  return isFault(error) ? redirect(error.message, { started }) : undefined
}

export const catchUp = (call: Call) =>
  Effect.matchEffect(call.node.host.latest, {
    onFailure: ({ message }) => redirect(message, { started: call.retries.mayCommitLate }),
    onSuccess: (state) => {
      call.retries.isCurrent = true
      return Effect.succeed(state)
    }
  })
