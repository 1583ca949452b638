/** Detects that a node's data folder was replaced by an older copy, such as a restored backup. */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Message } from "@distri/raft/Message"
import type { RaftView } from "@distri/raft/RaftView"

/**
 * Throws if this node lacks entries that it has acknowledged. The leader caps a heartbeat's commit index at
 * what the receiver has acknowledged, so an index beyond the local log proves the loss.
 */
export const checkHeartbeat = (
  message: Message,
  ownId: IncarnationId,
  { log, term }: RaftView
): void => {
  // Ignore heartbeats for an id that this node had with an earlier folder, and those from an earlier term.
  if (message._tag !== "Heartbeat" || message.to !== ownId || message.term < term) return
  const missingEntryCount = message.commit - log.lastIndex
  if (missingEntryCount > 0) throw staleFolderError(missingEntryCount)
}

export const staleFolderError = (missingEntryCount: number): Error =>
  new Error(
    `the folder (data) of this node is an older copy: it lacks ${missingEntryCount} entries that the node had acknowledged. The other nodes have all of them: move the folder away and restart this node, which then downloads the data again`
  )
