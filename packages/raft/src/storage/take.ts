/**
 * `take` builds the `Output` for all events since its last call, with their disk writes in one batch.
 *
 * The hard state is Raft's term, vote and commit index.
 */
import { startReadRound } from "../reading/read.ts"
import type { Batch, Output } from "../Output.ts"
import type { State } from "../State.ts"

const hasHardStateChanged = ({ lastOutputHardState: previous, term, vote, log }: State): boolean =>
  previous.term !== term || previous.vote !== vote || previous.commit !== log.commit

const hasStatusChanged = ({ lastOutputStatus: previous, role, leader, term }: State): boolean =>
  previous.role !== role || previous.leader !== leader || previous.term !== term

const needsBatch = (state: State): boolean =>
  state.log.hasUnpersisted || state.outbox.waitsForPersist || hasHardStateChanged(state)

export const hasOutput = (state: State): boolean =>
  !state.outbox.isEmpty ||
  needsBatch(state) ||
  hasStatusChanged(state) ||
  state.reads.needsHeartbeat ||
  state.log.hasCommittedEntries(state.config.commitBeforePersist)

export const take = (state: State): Output => {
  // Started only now, so that the reads of all these events share one round of heartbeats.
  startReadRound(state)
  const { outbox } = state
  const persist = needsBatch(state) ? takeBatch(state) : undefined
  const commits = state.log.takeCommittedEntries(state.config.commitBeforePersist)
  return {
    messages: outbox.messages.take(),
    persist,
    commits,
    proposed: outbox.proposed.take(),
    reads: outbox.reads.take(),
    refused: outbox.refused.take(),
    status: takeStatus(state)
  }
}

const takeBatch = (state: State): Batch => {
  const { outbox, lastOutputHardState: previous } = state
  const batchNumber = ++state.lastBatch
  const { truncateFrom, entries, snapshot } = state.log.submitBatch(batchNumber)
  const hasTermOrVoteChanged = previous.term !== state.term || previous.vote !== state.vote
  const { hardState } = state
  state.lastOutputHardState = hardState
  // The node's messages to itself, such as its own vote, are delivered once this batch is durable.
  state.batchesInFlight.push({ batch: batchNumber, responsesToSelf: outbox.responsesToSelf.take() })
  return {
    batch: batchNumber,
    hardState,
    truncateFrom,
    entries,
    snapshot,
    // A new commit index alone needs no sync: after a crash, the node learns it again.
    mustSync: entries.length > 0 || snapshot !== undefined || hasTermOrVoteChanged,
    afterPersist: outbox.afterPersist.take()
  }
}

const takeStatus = (state: State): Output["status"] => {
  if (!hasStatusChanged(state)) return undefined
  const { role, leader, term } = state
  return (state.lastOutputStatus = { role, leader, term })
}
