/**
 * Checks RA10 (Ongaro's Raft thesis, §4.1): every majority before a membership change overlaps every majority
 * after it. Voters must therefore change one at a time or through a joint configuration, and a leader must
 * not append a change while another is unapplied. Changes inherited from earlier leaders were checked when
 * they were appended.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Configuration } from "@distri/raft/membership/Configuration"
import { majority } from "@distri/raft/quorum/Majority"
import type { LogView, RaftView } from "@distri/raft/RaftView"
import type { Invariant } from "../Invariant.ts"

interface PreviousState {
  configuration: Configuration
  lastIndex: LogIndex
  applied: LogIndex
}

export const membershipSafety: Invariant = {
  rule: "RA10",
  title: "MembershipSafety",
  on: ["Stepped", "Started"],
  make: () => {
    const previousByNode: Array<PreviousState> = []
    return (_, event) => {
      if (event._tag !== "Stepped" && event._tag !== "Started") return undefined
      const { nodeIndex, raft, name } = event.node
      if (raft === undefined) return undefined
      const { configuration, log } = raft
      const previous = previousByNode[nodeIndex]
      if (event._tag === "Started" || previous === undefined) {
        previousByNode[nodeIndex] = {
          configuration,
          lastIndex: log.lastIndex,
          applied: log.applied
        }
        return undefined
      }
      const { configuration: oldConfig, lastIndex: lastBefore, applied: appliedBefore } = previous
      previous.configuration = configuration
      previous.lastIndex = log.lastIndex
      previous.applied = log.applied
      // If one event applies several changes, the configurations between them are not visible here.
      const problem =
        (raft.role === "leader" ? checkOnePendingChange(raft, lastBefore) : undefined) ??
        (oldConfig !== configuration && countAppliedChanges(log, appliedBefore) === 1
          ? checkQuorumOverlap(oldConfig, configuration)
          : undefined)
      return problem === undefined ? undefined : `${name}: ${problem}`
    }
  }
}

/** Counts the membership changes that the last event applied. Changes inside a snapshot are not counted. */
const countAppliedChanges = (log: LogView, appliedBefore: LogIndex): number => {
  let count = 0
  for (let index = appliedBefore + 1; index <= log.applied; index++) {
    if (log.entry(index)?.kind === "confChange") count++
  }
  return count
}

/** Checks that no newly appended membership change follows an unapplied one. */
const checkOnePendingChange = ({ log }: RaftView, lastBefore: LogIndex): string | undefined => {
  for (let index = log.lastIndex; index > lastBefore; index--) {
    if (log.entry(index)?.kind !== "confChange") continue
    for (let earlier = index - 1; earlier > log.applied; earlier--) {
      if (log.entry(earlier)?.kind === "confChange") {
        return `proposed a change at ${index} while the one at ${earlier} is not applied`
      }
    }
  }
  return undefined
}

const checkQuorumOverlap = (
  oldConfig: Configuration,
  newConfig: Configuration
): string | undefined => {
  // A configuration without voters has no majority to overlap with.
  if (oldConfig.voters.length === 0) return undefined
  if (newConfig.voters.length === 0) return "the last voter is gone"
  // A joint quorum needs a majority of both halves, so one pair of halves that overlap is enough. Unless a
  // configuration is joint, its `votersOutgoing` is empty.
  const oldHalves = [oldConfig.voters, oldConfig.votersOutgoing]
  const newHalves = [newConfig.voters, newConfig.votersOutgoing]
  const overlaps = oldHalves.some((left) => newHalves.some((right) => alwaysOverlap(left, right)))
  return overlaps
    ? undefined
    : `majorities of ${oldConfig.voters.join(", ")} and of ${newConfig.voters.join(", ")} may not overlap`
}

/** Two majorities must overlap if their sizes add up to more than the number of distinct voters. */
const alwaysOverlap = (left: ReadonlyArray<string>, right: ReadonlyArray<string>): boolean => {
  if (left.length === 0 || right.length === 0) return false
  const unionSize = left.length + right.filter((id) => !left.includes(id)).length
  return majority(left.length) + majority(right.length) > unionSize
}
