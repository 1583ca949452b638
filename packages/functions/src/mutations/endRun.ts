/** Carries out the step that `pure/EndPolicy.ts` chooses after a serial or an optimistic run of a mutation. */
import * as Effect from "effect/Effect"
import type { Draft } from "@distri/store/apply/Draft"
import type { State } from "@distri/store/state/State"
import { traced } from "@distri/database/caller/tracedDocuments"
import type { Turn } from "@distri/database/caller/direct/turns"
import type { Slot } from "@distri/database/node/replica/speculation"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { taskIn } from "@distri/rpc/admission/task"
import { redirect } from "@distri/rpc/request/RequestContext"
import { type Candidates, storeDefaults } from "../upgrades/missingDefaults.ts"
import * as Limits from "../limits.ts"
import { noRoom } from "../meter.ts"
import { createMissingCollections, toSerialCommit, withoutReads } from "../transaction/batch.ts"
import type { Call, ReplyOrRetry, Round } from "./call.ts"
import {
  catchUp,
  commit,
  commitDefect,
  onFault,
  reportFull,
  timeoutOf,
  toMutations
} from "./commit.ts"
import type { EndedRun } from "./EndedRun.ts"
import { decide } from "./pure/EndPolicy.ts"
import { retry } from "./retries.ts"
import { runHandler } from "./runHandler.ts"

export const endSerial = (round: Round, slot: Slot, run: EndedRun): ReplyOrRetry => {
  const { call } = round
  switch (decide("serial", run)) {
    case "Append":
      if (run.loadingRuns > 0) call.node.cacheMisses.onHit(call.service)
      return append(round, slot, run) ?? leaveSerial(round, slot, run)
    case "Yield":
      return Effect.andThen(call.node.hotKeys.yieldTo(call.turn, [run.tx]), retry(call, "queued"))
    case "TakeTurn":
      call.retries.loadingRuns = 0
      return retry(call, "queued", call.node.hotKeys.reservedSearches(run.tx))
    case "RunFromCache":
      call.retries.loadingRuns += 1
      return retry(call, "loaded")
    case "LeaveSerial":
      if (run.loadingRuns > 0 && run.hasOnlyLoaded) call.node.cacheMisses.onMiss(call.service)
      return leaveSerial(round, slot, run)
  }
}

/** `state` is the committed state on which the handler has run. */
export const endOptimistic = (round: Round, state: State, run: EndedRun): ReplyOrRetry => {
  const { call } = round
  const { node, retries } = call
  const { exit, tx } = run
  switch (decide("optimistic", run)) {
    case "Commit":
      return commitWrites(round, run)
    case "YieldAndCommit":
      return Effect.flatMap(node.hotKeys.yieldTo(call.turn, [tx]), () => commitWrites(round, run))
    case "CommitOutcome":
      return commitOutcome(round, run)
    case "CommitOutcomeIfCurrent":
      return Effect.flatMap(catchUp(call), (latest) =>
        latest === state ? commitOutcome(round, run) : retry(call, "stale")
      )
    case "JoinGroup":
      return joinGroup(round, run.groupKey!)
    case "TakeTurn":
      return retry(call, "queued", node.hotKeys.readBy(tx))
    case "AwaitMemory":
      return awaitMemory(call)
    case "CatchUp":
      retries.hasLookupFailed = true
      return Effect.andThen(catchUp(call), retry(call, "stale"))
    case "StoreDefaults":
      return addDefaults(round, tx.missingDefaults(exit)!)
    case "TraceWrites":
      return retry(call, "traced")
    case "ShortenPages":
      retries.pageMaxBytes = Math.min(tx.meter.largestPageBytes / 2, Limits.outcome.max * 0.75)
      return retry(call, "page")
    case "CreateCollections":
      return retryAfter(round, createMissingCollections(tx, node.documents))
    case "ReportOverload":
      return onFault(call, tx.overloaded!)!
    case "ReportFull":
      return reportFull(call, exit)
    case "Redirect": {
      const { reason, started } = run.redirect!
      return redirect(reason, { started: started || retries.mayCommitLate })
    }
    // Without an outcome, the key works after a new login. An earlier attempt has read the session too, and so cannot
    // commit later. If it has committed, perhaps as the logout itself, the round after `CatchUp` has found its outcome.
    case "RejectSession":
      return Effect.succeed(exit)
  }
}

/** Returns undefined if the slot is lost, or the open entry does not accept the commit. */
const append = (round: Round, slot: Slot, run: EndedRun): ReplyOrRetry | undefined => {
  const { call } = round
  const { exit, outcome } = run.ending
  const writer = run.hasSucceeded ? run.tx : undefined
  const mutations = toMutations(round, outcome, writer && withoutReads(writer))
  const committing = slot.append(toSerialCommit(mutations, writer))
  if (committing === undefined) return undefined
  noteOutcome(run)
  return Effect.flatMap(traced(committing, "Commit"), (isCommitted) => {
    if (isCommitted) return Effect.succeed(exit)
    call.retries.mayCommitLate = true
    return afterLostSlot(call)
  })
}

/** The run may have seen uncommitted writes, so nothing may follow from it before they have committed (FN61). */
const leaveSerial = (round: Round, slot: Slot, run: EndedRun): ReplyOrRetry => {
  round.call.retries.hasLeftSerial = true
  // If it gets a turn, what it then loads will last until its next run.
  round.call.retries.loadingRuns = 0
  return Effect.flatMap(slot.awaitCommitted(), (isCommitted) =>
    isCommitted ? endOptimistic(round, slot.before, run) : afterLostSlot(round.call)
  )
}

const commitWrites = (round: Round, run: EndedRun): ReplyOrRetry => {
  const { node, turn } = round.call
  noteOutcome(run)
  const waiting = node.hotKeys.concern(turn) ? node.hotKeys.beforeWrites(turn, run.tx) : Effect.void
  return Effect.flatMapEager(waiting, () => commit(round, run.ending, run.tx))
}

const commitOutcome = (round: Round, run: EndedRun): ReplyOrRetry => {
  noteOutcome(run)
  return commit(round, run.ending)
}

/** An outcome with pages is no cause for a warning, because it gets shorter pages if it is too large. */
const noteOutcome = ({ ending, hasPages, tx }: EndedRun): void => {
  if (!hasPages) tx.meter.note(Limits.outcome, ending.outcome.json.length)
}

/** A former leader may be cut off. Its caller decides where, and whether, the handler runs again (WF14). */
const afterLostSlot = (call: Call): ReplyOrRetry => {
  const { node, retries } = call
  retries.lostSlots += 1
  return node.host.isFollower?.()
    ? redirect("this node stepped down as leader", { started: retries.mayCommitLate })
    : retry(call, "stale")
}

/** Runs the handler again, in the next group of those that wait for the hot `key`. */
const joinGroup = (round: Round, key: string): ReplyOrRetry => {
  const { call } = round
  const { host, sharing } = call.node
  const run = (draft: Draft, turn: Turn) =>
    host.timeshare.within(taskIn(call.context), runHandler(call, draft, { turn }))
  return sharing.join({ round, key, run })
}

/** Retries by callers would read again and again, and so slow down the commits that make room. */
const awaitMemory = (call: Call): ReplyOrRetry =>
  Effect.timeoutOrElse(Effect.andThen(call.turn.release, call.holding!.awaitTurn()), {
    duration: timeoutOf(call) / 2,
    orElse: () => onFault(call, noRoom)!
  }).pipe(Effect.andThen(retry(call, "memory")))

/** Runs the handler again even if no default was missing, because another node may just have stored them. */
const addDefaults = (round: Round, candidates: Candidates): ReplyOrRetry => {
  const { node, retries, turn } = round.call
  const storing = Effect.andThen(turn.release, storeDefaults(node.documents, candidates))
  const noted = Effect.map(storing, (hasStored) => (retries.hasAllDefaults = !hasStored))
  return retryAfter(round, noted as Effect.Effect<unknown, WriteError>)
}

/** Retries once this node has applied `change`, which the mutation needs before it can commit. */
const retryAfter = (round: Round, change: Effect.Effect<unknown, WriteError>): ReplyOrRetry =>
  Effect.matchEffect(change, {
    onSuccess: () => Effect.andThen(catchUp(round.call), retry(round.call, "created")),
    onFailure: (error) => onFault(round.call, error) ?? commitDefect(round, error)
  })
