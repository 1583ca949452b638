/** Handles the leader's messages at a follower (Raft figure 2, AppendEntries; §7 for snapshots). */
import { invariant } from "../invariant.ts"
import type { Log } from "../log/Log.ts"
import type { LogIndex, Term } from "../LogIndex.ts"
import type { App, AppResp, Heartbeat, Snap } from "../Message.ts"
import type { SnapshotMeta } from "../SnapshotMeta.ts"
import type { State } from "../State.ts"

/**
 * Acknowledges the log up to `index`, once it is durable (RA11). With a `hint`, rejects the message instead:
 * `index` is then the message's `prevIndex`, and `hint` the last local entry that may match the leader's log.
 */
const respond = (
  state: State,
  message: App | Snap,
  index: LogIndex,
  hint: AppResp["hint"] = undefined
): void => {
  const response: AppResp = {
    _tag: "AppResp",
    from: state.id,
    to: message.from,
    term: state.term,
    index,
    hint
  }
  state.outbox.sendAfterPersist(response)
}

/**
 * Every later leader must have the entries that are committed here (Raft §5.4). A mismatch means that the
 * histories have diverged, and the node stops rather than spread the damage.
 */
const checkCommittedPrefix = ({ log }: State, { prevIndex, prevTerm, entries }: App): void => {
  checkTermIfCommitted(log, prevIndex, prevTerm)
  for (const { index, term } of entries) {
    if (index > log.commit) return
    checkTermIfCommitted(log, index, term)
  }
}

/** Skips an entry that has been compacted, because its term is no longer known. */
const checkTermIfCommitted = (log: Log, index: LogIndex, term: Term): void => {
  const committedTerm = index > log.commit ? undefined : log.term(index)
  invariant(
    committedTerm === undefined || committedTerm === term,
    "RA4: a leader's log holds what is committed"
  )
}

export const onAppend = (state: State, message: App): void => {
  invariant(state.role !== "leader", "RA2: a leader only appends to its own log")
  checkCommittedPrefix(state, message)
  const { log } = state
  const { prevIndex, prevTerm, entries } = message
  // An old message: everything up to the commit index is known to match the leader's log.
  if (prevIndex < log.commit) return respond(state, message, log.commit)
  const lastNewIndex = log.maybeAppend(prevIndex, prevTerm, entries)
  if (lastNewIndex === undefined) {
    const searchFrom = Math.min(prevIndex, log.lastIndex)
    return respond(state, message, prevIndex, log.findConflictByTerm(searchFrom, prevTerm))
  }
  // Entries after `lastNewIndex` have not been compared with the leader's log.
  log.commitTo(Math.min(message.commit, lastNewIndex))
  respond(state, message, lastNewIndex)
}

export const onHeartbeat = (state: State, message: Heartbeat): void => {
  // The leader caps `commit` at the index that this node has acknowledged, so the logs match up to it.
  state.log.commitTo(message.commit)
  state.outbox.send({
    _tag: "HeartbeatResp",
    from: state.id,
    to: message.from,
    term: state.term,
    // Echoes the sequence number by which the leader confirms its pending reads.
    read: message.read
  })
}

export const onSnapshot = (state: State, message: Snap): void => {
  const isRestored = restore(state, message.snapshot)
  respond(state, message, isRestored ? state.log.lastIndex : state.log.commit)
}

/**
 * Replaces the log with the snapshot, and returns whether it did. A snapshot at or below the commit index
 * is ignored. If the log has the snapshot's last entry, only the commit index advances, which keeps later
 * entries. The snapshot need not list this node as a member: a later entry then adds the node.
 */
const restore = (state: State, snapshot: SnapshotMeta): boolean => {
  const { log } = state
  const { index, term, configuration } = snapshot
  if (index <= log.commit) return false
  if (log.matches(index, term)) {
    log.commitTo(index)
    return false
  }
  log.restore(snapshot)
  state.tracker.reconfigure(configuration, index)
  return true
}
