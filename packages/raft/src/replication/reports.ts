/**
 * Handles the transport's reports about a peer, which here is a follower of this leader. They affect only
 * flow control, never safety.
 */
import type { IncarnationId } from "../IncarnationId.ts"
import type { LogIndex } from "../LogIndex.ts"
import type { State } from "../State.ts"

/** Messages to `peer` are being lost, so the leader sends one at a time until the peer responds. */
export const onPeerUnreachable = (state: State, peer: IncarnationId): void => {
  if (state.role !== "leader") return
  const progress = state.tracker.get(peer)
  if (progress?.state === "replicate") progress.becomeProbe()
}

/**
 * After a snapshot transfer, the leader waits for the follower's next response and then checks how far their
 * logs match.
 */
export const onSnapshotStatus = (
  state: State,
  peer: IncarnationId,
  index: LogIndex,
  isSent: boolean
): void => {
  if (state.role !== "leader") return
  const progress = state.tracker.get(peer)
  if (progress?.state !== "snapshot" || progress.pendingSnapshot !== index) return
  if (!isSent) progress.pendingSnapshot = 0
  progress.becomeProbe()
  progress.isFlowPaused = true
}
