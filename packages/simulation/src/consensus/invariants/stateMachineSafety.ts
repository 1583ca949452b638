/**
 * Checks RA5 (Raft §5.4.3): state machines at the same applied index have the same state, and apply entries
 * without gaps. A state machine's digest is a hash of all applied entries, so equal digests imply equal
 * histories.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Invariant } from "../Invariant.ts"

export const stateMachineSafety: Invariant = {
  rule: "RA5",
  title: "StateMachineSafety",
  on: ["Applied", "SnapshotInstalled", "Started"],
  make: () => {
    const digests = new Map<LogIndex, number>()
    const appliedByNode: Array<LogIndex> = []
    return (_, event) => {
      if (event._tag === "SnapshotInstalled" || event._tag === "Started") {
        appliedByNode[event.node.nodeIndex] = event.node.stateMachine.appliedIndex
        return undefined
      }
      if (event._tag !== "Applied") return undefined
      const { nodeIndex, stateMachine, name } = event.node
      const { index } = event.entry
      const previous = appliedByNode[nodeIndex] ?? index - 1
      appliedByNode[nodeIndex] = index
      if (index !== previous + 1) return `${name} applied ${index} after ${previous}`
      const digest = digests.get(index)
      if (digest === undefined) digests.set(index, stateMachine.digest)
      else if (digest !== stateMachine.digest) return `${name} is in another state at ${index}`
      return undefined
    }
  }
}
