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
    const firstDigestByIndex = new Map<LogIndex, number>()
    const appliedIndexByNode: Array<LogIndex> = []
    return (_, event) => {
      if (event._tag === "SnapshotInstalled" || event._tag === "Started") {
        appliedIndexByNode[event.node.nodeIndex] = event.node.stateMachine.appliedIndex
        return undefined
      }
      if (event._tag !== "Applied") return undefined
      const { nodeIndex, stateMachine, name } = event.node
      const { index } = event.entry
      const previous = appliedIndexByNode[nodeIndex] ?? index - 1
      appliedIndexByNode[nodeIndex] = index
      if (index !== previous + 1) return `${name} applied ${index} after ${previous}`
      const expected = firstDigestByIndex.get(index)
      if (expected === undefined) firstDigestByIndex.set(index, stateMachine.digest)
      else if (expected !== stateMachine.digest) return `${name} is in another state at ${index}`
      return undefined
    }
  }
}
