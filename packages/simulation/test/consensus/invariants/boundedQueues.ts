/**
 * Checks RA15: a leader's in-flight messages, and the entries that it has accepted but not applied
 * (`uncommittedBytes`), stay within their limits. The last message in flight to a follower may exceed
 * `inflightMaxBytes`, and a message with a single entry may exceed `messageMaxBytes`.
 */
import { entryBytes } from "@distri/raft/Entry"
import type { App as AppendMessage } from "@distri/raft/Message"
import type { RaftConfig } from "@distri/raft/RaftConfig"
import type { RaftView } from "@distri/raft/RaftView"
import type { Invariant } from "../Invariant.ts"

/** An upper bound on the size of an entry without data. */
const entryHeaderMaxBytes = 64

export const boundedQueues: Invariant = {
  rule: "RA15",
  title: "BoundedQueues",
  on: ["Stepped", "Sent"],
  make: () => (_, event) => {
    if (event._tag === "Sent") {
      const { message, node } = event
      return message._tag === "App" ? checkMessageSize(message, node.config) : undefined
    }
    if (event._tag !== "Stepped" || event.node.raft?.role !== "leader") return undefined
    const { config, name, raft } = event.node
    const problem = checkQueues(raft, config)
    return problem === undefined ? undefined : `${name}: ${problem}`
  }
}

const checkMessageSize = (
  { from, to, entries }: AppendMessage,
  limits: RaftConfig
): string | undefined => {
  if (entries.length < 2) return undefined
  let bytes = 0
  for (const entry of entries) bytes += entryBytes(entry)
  return bytes > limits.messageMaxBytes
    ? `${from} sent ${bytes} bytes of ${entries.length} entries to ${to} in one message`
    : undefined
}

const checkQueues = (raft: RaftView, limits: RaftConfig): string | undefined => {
  // The last message may start just below the byte limit, and so exceed it by the size of one message.
  const overshootBytes = Math.max(
    limits.messageMaxBytes,
    limits.entryMaxBytes + entryHeaderMaxBytes
  )
  for (const { id, inflights } of raft.progress) {
    if (inflights.count > limits.inflightMax)
      return `${inflights.count} messages in flight to ${id}`
    if (inflights.bytes >= limits.inflightMaxBytes + overshootBytes) {
      return `${inflights.bytes} bytes in flight to ${id}`
    }
  }
  // Allow for two entries that are never rejected: the leader's no-op, and the change that leaves a joint
  // configuration.
  return raft.uncommittedBytes > limits.uncommittedMaxBytes + 2 * entryHeaderMaxBytes
    ? `${raft.uncommittedBytes} bytes are uncommitted`
    : undefined
}
