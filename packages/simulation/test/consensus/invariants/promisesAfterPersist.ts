/**
 * Checks RA11 (Raft figure 2): a node persists its term, vote and log before it sends a message that depends
 * on them. Such a message promises durability. Requesting or granting a pre-vote is exempt, because those
 * messages carry a future term. A rejection carries the node's own term, so it is checked.
 *
 * A vote request states the candidate's term and last entry. If a crash could lose them, a delayed vote might
 * elect the restarted node in the same term with a shorter log.
 *
 * For an append response (`AppResp`), the acknowledged index is checked only while the persisted term equals
 * the message's, because the leader of a later term may have truncated the log.
 */
import type { Message } from "@distri/raft/Message"
import type { Invariant, SimNode } from "../Invariant.ts"

export const promisesAfterPersist: Invariant = {
  rule: "RA11",
  title: "PromisesAfterPersist",
  on: ["Sent"],
  make: () => (_, event) => {
    if (event._tag !== "Sent") return undefined
    const problem = describeUnpersisted(event.message, event.node)
    return problem === undefined
      ? undefined
      : `${event.node.name} sent ${event.message._tag} of term ${event.message.term} to ${event.message.to}, but ${problem}`
  }
}

const describeUnpersisted = (message: Message, { disk, raft }: SimNode): string | undefined => {
  const { hardState, lastIndex } = disk
  switch (message._tag) {
    case "AppResp": {
      if (hardState.term < message.term) return `its disk has term ${hardState.term}`
      const isRejection = message.hint !== undefined
      return !isRejection && hardState.term === message.term && lastIndex < message.index
        ? `its disk ends at ${lastIndex}, before ${message.index}`
        : undefined
    }
    case "VoteResp":
      if (hardState.term < message.term) return `its disk has term ${hardState.term}`
      return message.granted && hardState.term === message.term && hardState.vote !== message.to
        ? `its disk has a vote for ${hardState.vote}`
        : undefined
    case "PreVoteResp":
      return !message.granted && hardState.term < message.term
        ? `its disk has term ${hardState.term}`
        : undefined
    case "Vote": {
      if (hardState.term < message.term) return `its disk has term ${hardState.term}`
      // A node that is no longer a candidate may have replaced its entries, and its request is harmless.
      const isCandidate = raft?.role === "candidate" && raft.term === message.term
      const hasLastEntry =
        disk.snapshot.index >= message.lastIndex ||
        disk.term(message.lastIndex) === message.lastTerm
      return !isCandidate || hasLastEntry
        ? undefined
        : `its disk has no entry ${message.lastIndex} of term ${message.lastTerm}`
    }
    default:
      return undefined
  }
}
