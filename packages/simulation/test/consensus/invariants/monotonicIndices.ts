/**
 * Checks RA7 (Raft figure 2): while a process runs, its term, commit index and applied index never decrease,
 * its vote does not change within a term, applied <= commit <= last, and unapplied entries are retained.
 * After a restart, the process has the term on its disk, and at least the commit index on its disk.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { RaftView } from "@distri/raft/RaftView"
import type { DiskView, Invariant } from "../Invariant.ts"

interface PreviousState {
  term: Term
  vote: IncarnationId | undefined
  commit: LogIndex
  applied: LogIndex
}

export const monotonicIndices: Invariant = {
  rule: "RA7",
  title: "MonotonicIndices",
  on: ["Stepped", "Started"],
  make: () => {
    const previousByNode: Array<PreviousState> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { nodeIndex, raft, name, disk } = event.node
      if (raft === undefined) return undefined
      const previous = previousByNode[nodeIndex]
      const hasJustStarted = event._tag === "Started" || previous === undefined
      const problem =
        checkIndexOrder(raft) ??
        (hasJustStarted ? checkRestored(disk, raft) : checkMonotonic(previous, raft))
      if (problem !== undefined) return `${name}: ${problem}`
      if (hasJustStarted) previousByNode[nodeIndex] = captureState(raft)
      else updateState(previous, raft)
      return undefined
    }
  }
}

const captureState = ({ term, vote, log }: RaftView): PreviousState => ({
  term,
  vote,
  commit: log.commit,
  applied: log.applied
})

/** Like `captureState`, but reuses the object, because it runs after every step. */
const updateState = (previous: PreviousState, { term, vote, log }: RaftView): void => {
  previous.term = term
  previous.vote = vote
  previous.commit = log.commit
  previous.applied = log.applied
}

const checkIndexOrder = ({ log }: RaftView): string | undefined => {
  const { firstIndex, applied, commit, lastIndex } = log
  // Entries before `firstIndex` must be applied, or covered by the snapshot: a received snapshot replaces
  // entries at once, but `applied` advances only when it is persisted.
  const hasNoGap = firstIndex - 1 <= Math.max(applied, log.snapshot.index)
  return hasNoGap && applied <= commit && commit <= lastIndex
    ? undefined
    : `first ${firstIndex}, applied ${applied}, commit ${commit}, last ${lastIndex} are out of order`
}

const checkMonotonic = (
  previous: PreviousState,
  { term, vote, log }: RaftView
): string | undefined => {
  if (term < previous.term) return `the term went from ${previous.term} to ${term}`
  if (term === previous.term && previous.vote !== undefined && vote !== previous.vote) {
    return `the vote of term ${term} went from ${previous.vote} to ${vote}`
  }
  if (log.commit < previous.commit) return `commit went from ${previous.commit} to ${log.commit}`
  if (log.applied < previous.applied)
    return `applied went from ${previous.applied} to ${log.applied}`
  return undefined
}

const checkRestored = ({ hardState }: DiskView, { term, log }: RaftView): string | undefined => {
  if (term !== hardState.term) return `the disk has term ${hardState.term}, the node ${term}`
  return log.commit < hardState.commit
    ? `the disk has commit ${hardState.commit}, the node ${log.commit}`
    : undefined
}
