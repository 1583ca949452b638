/** Appends a leader's new entries to its own log. */
import { type Entry, entryBytes } from "../Entry.ts"
import type { LogTime } from "../LogIndex.ts"
import type { State } from "../State.ts"

const noData = new Uint8Array(0)

/** The log time of an entry proposed at `timeMs`. It never decreases, even if the clock goes back. */
export const entryTime = (state: State, timeMs: LogTime): LogTime =>
  Math.max(timeMs, state.log.lastTime)

/**
 * Appends entries to the leader's log (RA2), and queues the leader's acknowledgement to itself. The leader
 * counts towards the quorum only when the entries are on its own disk.
 */
export const appendEntries = (state: State, entries: ReadonlyArray<Entry>): void => {
  for (const entry of entries) state.uncommittedBytes += entryBytes(entry)
  state.log.append(entries)
  state.outbox.sendAfterPersist({
    _tag: "AppResp",
    from: state.id,
    to: state.id,
    term: state.term,
    index: state.log.lastIndex,
    hint: undefined // Only a rejection has a hint.
  })
}

/** Appends the empty entry with which a leader begins its term. Committing it commits all earlier entries. */
export const appendNoop = (state: State): void =>
  appendEntries(state, [
    {
      term: state.term,
      index: state.log.lastIndex + 1,
      kind: "noop",
      time: state.log.lastTime,
      data: noData
    }
  ])
