/**
 * Encodes the whole state of a node, so that two runs can be compared after every event (RA17). Equal
 * states give equal bytes regardless of their history, because maps are sorted by id.
 *
 * `RaftConfig` is omitted because it never changes. Nothing decodes these bytes, so the format may change.
 */
import type { HardState } from "./HardState.ts"
import { compareIds, type IncarnationId } from "./IncarnationId.ts"
import type { Log } from "./log/Log.ts"
import type { Message } from "./Message.ts"
import type { Progress } from "./progress/Progress.ts"
import type { Tracker } from "./progress/Tracker.ts"
import type { PendingRead, ReadQueue } from "./reading/ReadQueue.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"
import type { State } from "./State.ts"
import type { Outbox } from "./storage/Outbox.ts"
import { writeEntries } from "./wire/EntryCodec.ts"
import { encodeMessage } from "./wire/MessageCodec.ts"
import { writeConfiguration, writeSnapshot } from "./wire/SnapshotCodec.ts"
import { Writer } from "./wire/Writer.ts"

export const encodeState = (state: State): Uint8Array => {
  const writer = new Writer(4096)
  writer.string(state.id)
  writer.string(state.role)
  writeHardState(writer, state.hardState)
  writeOptional(writer, state.leader, writeString)
  for (const number of [
    state.electionElapsed,
    state.heartbeatElapsed,
    state.randomizedElectionTicks,
    state.pendingConfIndex,
    state.uncommittedBytes,
    state.lastBatch,
    state.dropped
  ]) {
    writer.varint(number)
  }
  writeOptional(writer, state.transferee, writeString)
  writeLog(writer, state.log)
  writeTracker(writer, state.tracker)
  writeReads(writer, state.reads)
  writeOutbox(writer, state.outbox)
  writeList(writer, state.batchesInFlight, (writer, { batch, responsesToSelf }) => {
    writer.varint(batch)
    writeList(writer, responsesToSelf, writeMessage)
  })
  writeHardState(writer, state.lastOutputHardState)
  writer.string(state.lastOutputStatus.role)
  writeOptional(writer, state.lastOutputStatus.leader, writeString)
  writer.varint(state.lastOutputStatus.term)
  return writer.finish()
}

type Write<A> = (writer: Writer, value: A) => void

const writeList = <A>(writer: Writer, values: ReadonlyArray<A>, write: Write<A>): void => {
  writer.varint(values.length)
  for (const value of values) write(writer, value)
}

const writeOptional = <A>(writer: Writer, value: A | undefined, write: Write<A>): void => {
  writer.boolean(value !== undefined)
  if (value !== undefined) write(writer, value)
}

const writeById = <A>(
  writer: Writer,
  values: ReadonlyMap<IncarnationId, A>,
  write: Write<A>
): void => {
  const sorted = [...values].toSorted(([left], [right]) => compareIds(left, right))
  writeList(writer, sorted, (writer, [id, value]) => {
    writer.string(id)
    write(writer, value)
  })
}

const writeString: Write<string> = (writer, text) => writer.string(text)
const writeNumber: Write<number> = (writer, number) => writer.varint(number)
const writeBoolean: Write<boolean> = (writer, flag) => writer.boolean(flag)
const writeMessage: Write<Message> = (writer, message) => writer.byteArray(encodeMessage(message))

const writeHardState: Write<HardState> = (writer, { term, vote, commit }) => {
  writer.varint(term)
  writeOptional(writer, vote, writeString)
  writer.varint(commit)
}

const writeLog: Write<Log> = (writer, log) => {
  const firstIndex = log.firstIndex
  const previousTerm = log.term(firstIndex - 1) ?? 0
  writer.varint(firstIndex)
  writer.varint(previousTerm)
  const entries = Array.from({ length: log.lastIndex - firstIndex + 1 }, (_, offset) =>
    log.entry(firstIndex + offset)!
  )
  writeEntries(writer, entries, firstIndex, previousTerm)
  writer.varint(log.handedOut)
  writer.varint(log.applied)
  writer.varint(log.installedSnapshotIndex)
  writeSnapshot(writer, log.snapshot)
  writeOptional(writer, log.pendingSnapshot, writeSnapshot)
  const { durability } = log
  writer.varint(durability.durableIndex)
  writer.varint(durability.submittedIndex)
  writeOptional(writer, durability.truncateFrom, writeNumber)
  writeOptional(writer, durability.snapshot, writeSnapshot)
  writeList(writer, durability.inFlight, (writer, { batch, lastIndex, snapshot }) => {
    writer.varint(batch)
    writer.varint(lastIndex)
    writeOptional<SnapshotMeta>(writer, snapshot, writeSnapshot)
  })
}

const writeTracker: Write<Tracker> = (writer, tracker) => {
  writeConfiguration(writer, tracker.configuration)
  writeList(writer, tracker.progress, writeProgress)
  writeById(writer, tracker.votes, writeBoolean)
}

const writeProgress: Write<Progress> = (writer, progress) => {
  writer.string(progress.id)
  writer.varint(progress.match)
  writer.varint(progress.next)
  writer.varint(progress.sentCommit)
  writer.string(progress.state)
  writer.varint(progress.pendingSnapshot)
  writer.boolean(progress.recentActive)
  writer.boolean(progress.isFlowPaused)
  writer.boolean(progress.isLearner)
  writeList(writer, progress.inflights.messages(), (writer, { index, bytes }) => {
    writer.varint(index)
    writer.varint(bytes)
  })
}

const writeReads: Write<ReadQueue> = (writer, reads) => {
  const { unconfirmedReads, confirmedSequence, sequenceByVoter } = reads.internalState
  writeList(writer, reads.deferredReads, writeRead)
  writer.boolean(reads.needsHeartbeat)
  writeList(writer, unconfirmedReads, (writer, read) => {
    writeRead(writer, read)
    writer.varint(read.index)
  })
  writer.varint(confirmedSequence)
  writeById(writer, sequenceByVoter, writeNumber)
}

const writeRead: Write<PendingRead> = (writer, { from, token }) => {
  writer.string(from)
  writer.varint(token)
}

const writeOutbox: Write<Outbox> = (writer, outbox) => {
  writeList(writer, outbox.messages.items, writeMessage)
  writeList(writer, outbox.afterPersist.items, writeMessage)
  writeList(writer, outbox.responsesToSelf.items, writeMessage)
  writeList(writer, outbox.proposed.items, (writer, { token, first, last, term }) => {
    writer.varint(token)
    writer.varint(first)
    writer.varint(last)
    writer.varint(term)
  })
  writeList(writer, outbox.reads.items, (writer, { token, index }) => {
    writer.varint(token)
    writer.varint(index)
  })
  writeList(writer, outbox.refused.items, (writer, { token, leader, reason }) => {
    writer.varint(token)
    writeOptional(writer, leader, writeString)
    writer.string(reason)
  })
}
