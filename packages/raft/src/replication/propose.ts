/**
 * Handles proposals of commands (Raft §5.3) and of membership changes (Ongaro's dissertation, §4.1). Only a
 * leader accepts them.
 *
 * The application identifies each proposal by a number, its `token`. The outbox reports under that token
 * whether the proposal was appended or refused.
 */
import { entryBytes, entryHeaderBytes, type Entry } from "../Entry.ts"
import { invariant } from "../invariant.ts"
import type { LogTime } from "../LogIndex.ts"
import { applyChange } from "../membership/change.ts"
import type { ConfChange } from "../membership/ConfChange.ts"
import { encodeChange } from "../membership/ConfChangeCodec.ts"
import type { RefusalReason } from "../Output.ts"
import type { State } from "../State.ts"
import { appendEntries, entryTime } from "./append.ts"
import { broadcastAppend } from "./send.ts"

/** Returns the reason to refuse a proposal of this size, if there is one. */
const refusalReason = (state: State, bytes: number): RefusalReason | undefined => {
  // The tracker has no progress for a leader that has been removed from the configuration.
  if (state.role !== "leader" || state.tracker.get(state.id) === undefined) return "NotLeader"
  if (state.transferee !== undefined) return "Transferring"
  if (state.uncommittedBytes + bytes > state.config.uncommittedMaxBytes) return "Overloaded"
  return undefined
}

export const propose = (
  state: State,
  token: number,
  data: ReadonlyArray<Uint8Array>,
  timeMs: LogTime
): void => {
  invariant(data.length > 0, "RA15: a proposal has at least one entry")
  let bytes = 0
  for (const item of data) {
    invariant(
      item.length <= state.config.entryMaxBytes,
      "RA15: the caller must refuse entries over the limit"
    )
    bytes += entryHeaderBytes + item.length
  }
  const reason = refusalReason(state, bytes)
  if (reason !== undefined) return state.outbox.refuse(token, state.leader, reason)
  const firstIndex = state.log.lastIndex + 1
  const time = entryTime(state, timeMs)
  const entries = data.map((item, offset): Entry => ({
    term: state.term,
    index: firstIndex + offset,
    kind: "command",
    time,
    data: item
  }))
  appendEntries(state, entries)
  state.outbox.accept(token, firstIndex, state.log.lastIndex, state.term)
  broadcastAppend(state)
}

/**
 * Whether the log may hold a change that is not applied yet. A new leader sets `pendingConfIndex` to its last
 * index, because any entry from before its election may be a change.
 */
const isChangePending = (state: State): boolean => state.pendingConfIndex > state.log.applied

/** Allows one change at a time (RA10). */
const changeRefusalReason = (state: State, change: ConfChange): RefusalReason | undefined => {
  // While a change is pending, the next change cannot be validated: its starting configuration is unknown.
  if (isChangePending(state)) return "ConfChangePending"
  const configurationOrError = applyChange(state.configuration, change)
  return typeof configurationOrError === "string" ? "InvalidChange" : undefined
}

export const proposeChange = (
  state: State,
  token: number,
  change: ConfChange,
  timeMs: LogTime
): void => {
  const entry = makeChangeEntry(state, change, timeMs)
  const reason = refusalReason(state, entryBytes(entry)) ?? changeRefusalReason(state, change)
  if (reason !== undefined) return state.outbox.refuse(token, state.leader, reason)
  appendChange(state, entry)
  state.outbox.accept(token, entry.index, entry.index, entry.term)
}

/**
 * If the applied configuration is joint and has `autoLeave` set (see `membership/Configuration.ts`), proposes
 * the empty change that leaves it. Does nothing while a change is pending, or if a proposal would be refused,
 * as during a leadership transfer.
 */
export const proposeLeaveJoint = (state: State): void => {
  if (!state.configuration.autoLeave || isChangePending(state)) return
  if (refusalReason(state, 0) !== undefined) return
  appendChange(
    state,
    makeChangeEntry(state, { transition: "Auto", changes: [] }, state.log.lastTime)
  )
}

const makeChangeEntry = (state: State, change: ConfChange, timeMs: LogTime): Entry => ({
  term: state.term,
  index: state.log.lastIndex + 1,
  kind: "confChange",
  time: entryTime(state, timeMs),
  data: encodeChange(change)
})

const appendChange = (state: State, entry: Entry): void => {
  state.pendingConfIndex = entry.index
  appendEntries(state, [entry])
  broadcastAppend(state)
}
