/**
 * Checks RA13 (Ongaro's Raft thesis, §6.4): a read sees every write that was acknowledged before the read
 * began. The log index of the read is checked twice: when the node obtains it from Raft, and when the client
 * receives the result.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Operation } from "../History.ts"
import type { Invariant } from "../Invariant.ts"

export const readsAreFresh: Invariant = {
  rule: "RA13",
  title: "ReadsAreFresh",
  on: ["ReadIndexAssigned", "Called", "Answered"],
  make: () => {
    // The highest acknowledged index when each read began, by its unique logical timestamp `calledAt`.
    const acknowledgedAtCall = new Map<Operation["calledAt"], LogIndex>()
    return (world, event) => {
      switch (event._tag) {
        case "ReadIndexAssigned":
          return event.index < event.acknowledgedIndex
            ? `${event.node.name} reads at ${event.index}; ${event.acknowledgedIndex} was acknowledged before`
            : undefined
        case "Called":
          if (event.operation.kind !== "read") return undefined
          acknowledgedAtCall.set(event.operation.calledAt, world.history.acknowledgedIndex)
          return undefined
        case "Answered": {
          const { calledAt, client, index } = event.operation
          const acknowledged = acknowledgedAtCall.get(calledAt)
          const isRead = acknowledged !== undefined
          if (!isRead || index === undefined) return undefined
          acknowledgedAtCall.delete(calledAt)
          return index < acknowledged
            ? `client ${client} read at ${index}; ${acknowledged} was acknowledged before it called`
            : undefined
        }
        default:
          return undefined
      }
    }
  }
}
