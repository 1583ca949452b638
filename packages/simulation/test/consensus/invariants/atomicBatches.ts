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

/** The state of the disk after a batch. */
interface Boundary {
  /** Batches count from 1 after each start, so 0 stands for the disk that the process started with. */
  readonly batchNumber: number
  readonly lastIndex: LogIndex
  readonly lastTerm: Term | undefined
  readonly term: Term
  readonly vote: IncarnationId | undefined
  readonly commit: LogIndex
}

export const atomicBatches: Invariant = {
  rule: "RA16",
  title: "AtomicBatches",
  on: ["OutputTaken", "Synced", "Started", "DiskLost"],
  make: () => {
    // Per node: the synced state, followed by the state after each unsynced batch.
    const boundaries: Array<Array<Boundary>> = []
    return (_, event) => {
      if (!("node" in event)) return undefined
      const { nodeIndex, name, raft, disk } = event.node
      const nodeBoundaries = (boundaries[nodeIndex] ??= [])
      if (event._tag === "OutputTaken") {
        const { persist } = event.output
        if (persist === undefined || raft === undefined) return undefined
        nodeBoundaries.push(boundaryAfter(persist, raft.log))
        return persist.entries.length > 0 && persist.hardState.commit !== raft.log.commit
          ? `${name} writes entries up to ${raft.log.lastIndex} with commit ${persist.hardState.commit}, but its commit index is ${raft.log.commit}`
          : undefined
      }
      if (event._tag === "Synced") {
        while (nodeBoundaries.length > 0 && nodeBoundaries[0]!.batchNumber < event.batch.batch)
          nodeBoundaries.shift()
        return undefined
      }
      // The node has restarted or lost its disk. A new disk need not match any batch.
      const isAtBoundary =
        event._tag === "DiskLost" ||
        nodeBoundaries.length === 0 ||
        nodeBoundaries.some((boundary) => matchesBoundary(disk, boundary))
      boundaries[nodeIndex] = [startBoundary(disk)]
      return isAtBoundary
        ? undefined
        : `${name} restarted with a partial batch, up to ${disk.lastIndex}`
    }
  }
}

const boundaryAfter = ({ batch, hardState }: Batch, log: LogView): Boundary => ({
  batchNumber: batch,
  lastIndex: log.lastIndex,
  lastTerm: log.lastTerm,
  term: hardState.term,
  vote: hardState.vote,
  commit: hardState.commit
})

const startBoundary = (disk: DiskView): Boundary => ({
  batchNumber: 0,
  lastIndex: disk.lastIndex,
  lastTerm: disk.term(disk.lastIndex),
  term: disk.hardState.term,
  vote: disk.hardState.vote,
  commit: disk.hardState.commit
})

const matchesBoundary = (disk: DiskView, boundary: Boundary): boolean => {
  const { term, vote, commit } = disk.hardState
  return (
    disk.lastIndex === boundary.lastIndex &&
    disk.term(disk.lastIndex) === boundary.lastTerm &&
    term === boundary.term &&
    vote === boundary.vote &&
    commit === boundary.commit
  )
}
