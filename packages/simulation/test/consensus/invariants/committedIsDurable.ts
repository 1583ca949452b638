/**
 * Checks RA9 (Raft §5.3): when an entry is committed, a quorum of the current configuration has synced it.
 * Afterwards, the nodes that lack the entry must never form a quorum, or they could elect a leader without
 * it. So one disk may lose a committed entry, as long as enough other disks keep it.
 *
 * Commits rely on each node's `durable` index (the last entry that it considers synced), so that index is
 * compared with the disk too.
 *
 * **Gotcha**: a voter that lost its disk stays in the configuration, although its node restarts under a new
 * id. Its acknowledgements were valid and it never votes again, so the lost disk still counts towards the
 * quorum of a commit.
 */
import type { Configuration } from "@distri/raft/membership/Configuration"
import { emptyConfiguration } from "@distri/raft/membership/Configuration"
import { voteResult } from "@distri/raft/quorum/Joint"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { DiskView, Invariant, SimNode, World } from "../Invariant.ts"
import { CommittedLog } from "./CommittedLog.ts"

export const committedIsDurable: Invariant = {
  rule: "RA9",
  title: "CommittedIsDurable",
  on: ["Stepped", "Synced", "Started", "DiskLost"],
  make: () => {
    const committedLog = new CommittedLog()
    // A lost disk never changes again, so its view can be retained.
    const lostDisks = new Map<IncarnationId, DiskView>()
    /** The configuration of the node that last extended `committedLog`, at that moment. */
    let configuration = emptyConfiguration
    return (world, event) => {
      switch (event._tag) {
        case "Stepped": {
          if (event.event._tag === "Persisted") {
            const problem = checkDurableIndex(event.node)
            if (problem !== undefined) return problem
          }
          const hasNewCommits = committedLog.recordCommits(event.node)
          if (!hasNewCommits) return undefined
          configuration = event.node.raft!.configuration
          return checkQuorumHasEntry(
            (id) => hasCommittedEntries(world.node(id)?.disk ?? lostDisks.get(id), committedLog),
            committedLog,
            configuration,
            event.node
          )
        }
        case "DiskLost":
          lostDisks.set(event.id, event.disk)
          return checkNoQuorumLacksEntry(world, committedLog, configuration, event.node)
        case "Synced":
        case "Started":
          return hasCommittedEntries(event.node.disk, committedLog)
            ? undefined
            : checkNoQuorumLacksEntry(world, committedLog, configuration, event.node)
        default:
          return undefined
      }
    }
  }
}

const checkDurableIndex = ({ name, raft, disk }: SimNode): string | undefined => {
  const { log } = raft!
  const { durable } = log
  // If the entry is compacted, in memory or on disk, there are no terms to compare.
  if (durable < log.firstIndex || disk.snapshot.index >= durable) return undefined
  return disk.term(durable) === log.term(durable)
    ? undefined
    : `${name} considers entry ${durable} of term ${log.term(durable)} durable, but its disk has term ${disk.term(durable)} there`
}

/** Whether the disk has all committed entries. By log matching (RA3), checking the last one is enough. */
const hasCommittedEntries = (disk: DiskView | undefined, committedLog: CommittedLog): boolean =>
  disk !== undefined &&
  (disk.snapshot.index >= committedLog.lastIndex ||
    disk.term(committedLog.lastIndex) === committedLog.term(committedLog.lastIndex))

/** Whether the voters that satisfy `predicate` form a quorum. True if there are no voters. */
const isQuorum = (
  configuration: Configuration,
  predicate: (id: IncarnationId) => boolean
): boolean => voteResult(configuration, predicate) === "won"

const checkQuorumHasEntry = (
  hasEntry: (id: IncarnationId) => boolean,
  committedLog: CommittedLog,
  configuration: Configuration,
  { name }: SimNode
): string | undefined => {
  if (isQuorum(configuration, hasEntry)) return undefined
  const votersWithoutEntry = configuration.voters.filter((id) => !hasEntry(id))
  return `${name} committed ${committedLog.lastIndex}, which is not on the disks of ${votersWithoutEntry.join(", ")}`
}

const checkNoQuorumLacksEntry = (
  world: World,
  committedLog: CommittedLog,
  configuration: Configuration,
  { name }: SimNode
): string | undefined => {
  // If an id has no node, its disk was lost. It never votes again, so it cannot help to elect a leader.
  const lacksEntry = (id: IncarnationId) => {
    const node = world.node(id)
    return node !== undefined && !hasCommittedEntries(node.disk, committedLog)
  }
  if (configuration.voters.length === 0 || !isQuorum(configuration, lacksEntry)) {
    return undefined
  }
  return `with the disk of ${name}, a quorum lacks the committed entry ${committedLog.lastIndex}`
}
