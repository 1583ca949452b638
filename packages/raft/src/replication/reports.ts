/**
 * Handles the transport's reports to the leader about a follower (`peer`). The reports affect only flow
 * control, never safety.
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
 * Handles the end of a snapshot transfer, successful or not. The leader pauses until the follower's next
 * response, and then probes how far their logs match.
 */
export const onSnapshotStatus = (
  state: State,
  peer: IncarnationId,
  snapshotIndex: LogIndex,
  hasSucceeded: boolean
): void => {
  if (state.role !== "leader") return
  const progress = state.tracker.get(peer)
  // Ignore a late report about an earlier transfer.
  if (progress?.state !== "snapshot" || progress.pendingSnapshot !== snapshotIndex) return
  // `becomeProbe` continues after `pendingSnapshot`, so clear that index if the snapshot did not arrive.
  if (!hasSucceeded) progress.pendingSnapshot = 0
  progress.becomeProbe()
  progress.isFlowPaused = true
}
