/**
 * Sends a leader's entries and heartbeats (Raft §5.3). If too many messages to a follower are unacknowledged,
 * its entries wait. If the entries that it needs are compacted, it gets a snapshot instead.
 */
import { entryBytes } from "../Entry.ts"
import type { IncarnationId } from "../IncarnationId.ts"
import type { Progress } from "../progress/Progress.ts"
import type { State } from "../State.ts"

/**
 * Sends an App (AppendEntries message) with the entries from `progress.next` on, or a snapshot if the log is
 * compacted there. Returns whether a message was sent.
 */
export const sendAppend = (state: State, progress: Progress, sendIfEmpty: boolean): boolean => {
  if (progress.isPaused) return false
  const { log } = state
  const prevIndex = progress.next - 1
  const prevTerm = log.term(prevIndex)
  if (prevTerm === undefined) return sendSnapshot(state, progress)
  const isWindowFull = progress.state === "replicate" && progress.inflights.isFull
  const entries =
    !isWindowFull && progress.next <= log.lastIndex
      ? log.slice(progress.next, state.config.messageMaxBytes)
      : []
  if (entries.length === 0 && !sendIfEmpty) return false
  state.outbox.send({
    _tag: "App",
    from: state.id,
    to: progress.id,
    term: state.term,
    prevIndex,
    prevTerm,
    entries,
    commit: log.commit
  })
  let bytes = 0
  for (const entry of entries) bytes += entryBytes(entry)
  progress.sentEntries(entries.length, bytes)
  progress.sentCommit = log.commit
  return true
}

/** Skips a follower that has not responded recently: it may be down, and a snapshot is large. */
const sendSnapshot = (state: State, progress: Progress): boolean => {
  if (!progress.recentActive) return false
  const { snapshot } = state.log
  progress.becomeSnapshot(snapshot.index)
  state.outbox.send({
    _tag: "Snap",
    from: state.id,
    to: progress.id,
    term: state.term,
    snapshot
  })
  return true
}

/** Sends each follower that is not paused its new entries, or an empty App with the commit index. */
export const broadcastAppend = (state: State): void => {
  for (const progress of state.tracker.progress) {
    if (progress.id !== state.id) sendAppend(state, progress, true)
  }
}

/**
 * Heartbeats carry no entries, and no commit index above what the follower is known to have. The response
 * echoes `read`, and so confirms the leader for the linearizable reads up to that sequence number.
 */
export const broadcastHeartbeat = (state: State): void => {
  const readSequence = state.reads.lastSequence
  for (const progress of state.tracker.progress) {
    if (progress.id === state.id) continue
    const commit = Math.min(progress.match, state.log.commit)
    state.outbox.send({
      _tag: "Heartbeat",
      from: state.id,
      to: progress.id,
      term: state.term,
      commit,
      read: readSequence
    })
    progress.sentCommit = commit
  }
}

/** Asks the target of a leadership transfer to campaign without waiting for its election timeout. */
export const sendTimeoutNow = (state: State, to: IncarnationId): void =>
  state.outbox.send({ _tag: "TimeoutNow", from: state.id, to, term: state.term })
