/**
 * Checks RA16, second half: entries and their accompanying commit index are written atomically. Otherwise a
 * node could restart with two committed membership changes in its log, consider neither committed, and
 * request votes from an outdated configuration.
 *
 * Each batch (one disk write that Raft requests) must include the current commit index, and after a crash the
 * disk must be at a batch boundary.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Batch } from "@distri/raft/Output"
import type { LogView } from "@distri/raft/RaftView"
import type { DiskView, Invariant } from "../Invariant.ts"

/** The disk after a batch. */
interface Boundary {
  readonly batch: number
  readonly last: LogIndex
  readonly lastTerm: Term | undefined
  readonly term: Term
  readonly vote: IncarnationId | undefined
  readonly commit: LogIndex
}

export const atomicBatches: Invariant = {
  rule: "RA16",
  title: "AtomicBatches",
  on: ["Took", "Synced", "Started", "DiskLost"],
  make: () => {
    // Per node: the synced state, followed by the state after each unsynced batch.
    const boundaries: Array<Array<Boundary>> = []
    return (_, event) => {
      if (!("node" in event)) return undefined
      const { number, name, raft, disk } = event.node
      const possible = (boundaries[number] ??= [])
      if (event._tag === "Took") {
        const { persist } = event.output
        if (persist === undefined || raft === undefined) return undefined
        possible.push(boundaryAfter(persist, raft.log))
        return persist.entries.length > 0 && persist.hardState.commit !== raft.log.commit
          ? `${name} writes entries up to ${raft.log.lastIndex} with commit ${persist.hardState.commit}, and has ${raft.log.commit}`
          : undefined
      }
      if (event._tag === "Synced") {
        while (possible.length > 0 && possible[0]!.batch < event.batch.batch) possible.shift()
        return undefined
      }
      // After a disk loss, the new disk need not match any batch.
      const isAtBoundary =
        event._tag === "DiskLost" ||
        possible.length === 0 ||
        possible.some((boundary) => isAt(disk, boundary))
      boundaries[number] = [currentBoundary(disk)]
      return isAtBoundary
        ? undefined
        : `${name} restarted with a partial batch, up to ${disk.lastIndex}`
    }
  }
}

const boundaryAfter = ({ batch, hardState }: Batch, log: LogView): Boundary => ({
  batch,
  last: log.lastIndex,
  lastTerm: log.lastTerm,
  term: hardState.term,
  vote: hardState.vote,
  commit: hardState.commit
})

const currentBoundary = (disk: DiskView): Boundary => ({
  batch: 0,
  last: disk.lastIndex,
  lastTerm: disk.term(disk.lastIndex),
  term: disk.hardState.term,
  vote: disk.hardState.vote,
  commit: disk.hardState.commit
})

const isAt = (disk: DiskView, boundary: Boundary): boolean => {
  const { term, vote, commit } = disk.hardState
  return (
    disk.lastIndex === boundary.last &&
    disk.term(disk.lastIndex) === boundary.lastTerm &&
    term === boundary.term &&
    vote === boundary.vote &&
    commit === boundary.commit
  )
}
