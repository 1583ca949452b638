/**
 * The state of a stored log apart from its entries, and how each kind of record (see `Record.ts`) changes
 * that state.
 *
 * Each transition returns the next state, or a string that describes an inconsistency. During recovery an
 * inconsistency means corruption (WA11). During writing it means a bug.
 */
import type { HardState } from "@distri/raft/HardState"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { StoredBatch } from "@distri/raft/wire/RecordCodec"

export interface LogState {
  /** The id of the log. */
  readonly log: string
  /** Raft's term, vote and commit index. */
  readonly hardState: HardState
  readonly snapshot: SnapshotMeta
  /** The reference (name in the storage) of the previous snapshot, or "" if there was none. */
  readonly previousSnapshot: string
  /** The index of the last entry, or of the snapshot if no entry follows it. */
  readonly lastIndex: LogIndex
}

/**
 * Records a snapshot that this node took. Includes the hard state, because the commit index may have
 * advanced since the last record.
 */
export interface Compaction {
  readonly hardState: HardState
  readonly snapshot: SnapshotMeta
  /** The first entry that is not compacted. */
  readonly keepFrom: LogIndex
}

/** The state after a batch (one disk write of Raft). A snapshot in it replaces all earlier entries. */
export const afterBatch = (state: LogState, batch: StoredBatch): LogState | string => {
  const { entries, snapshot, truncateFrom } = batch
  let { lastIndex } = state
  if (snapshot !== undefined) lastIndex = snapshot.index
  else if (truncateFrom !== undefined) {
    if (truncateFrom > lastIndex + 1) return `truncation at ${truncateFrom} is past the last entry`
    lastIndex = truncateFrom - 1
  }
  for (const { index } of entries) {
    if (index !== lastIndex + 1) return `entry ${index} cannot follow entry ${lastIndex}`
    lastIndex = index
  }
  return withHardState({ ...withSnapshot(state, snapshot), lastIndex }, batch.hardState)
}

/** Installs the snapshot and hard state. `keepFrom` is only validated: the state has no first index. */
export const afterCompaction = (
  state: LogState,
  { hardState, snapshot, keepFrom }: Compaction
): LogState | string => {
  if (snapshot.index < state.snapshot.index)
    return `snapshot ${snapshot.index} is older than the current one`
  if (snapshot.index > state.lastIndex) return `snapshot ${snapshot.index} is past the last entry`
  if (keepFrom > snapshot.index + 1) return `entries after the snapshot cannot be compacted`
  return withHardState(withSnapshot(state, snapshot), hardState)
}

/** The references of the snapshots to retain: the latest two. */
export const retainedSnapshots = ({
  snapshot,
  previousSnapshot
}: LogState): ReadonlyArray<string> =>
  [snapshot.reference, previousSnapshot].filter((reference) => reference !== "")

const withSnapshot = (state: LogState, snapshot: SnapshotMeta | undefined): LogState => {
  if (snapshot === undefined) return state
  const isUnchanged = snapshot.reference === state.snapshot.reference
  const previousSnapshot = isUnchanged ? state.previousSnapshot : state.snapshot.reference
  return { ...state, snapshot, previousSnapshot }
}

export const withHardState = (state: LogState, hardState: HardState): LogState | string => {
  if (hardState.term < state.hardState.term)
    return `term ${hardState.term} is older than the current one`
  if (hardState.commit > state.lastIndex)
    return `commit index ${hardState.commit} is past the last entry`
  return { ...state, hardState }
}
