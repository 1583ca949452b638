/** Defines the input of `step` in `Raft.ts`. Its caller, which does all I/O, produces these events. */
import type { IncarnationId } from "./IncarnationId.ts"
import type { LogIndex, LogTime } from "./LogIndex.ts"
import type { ConfChange } from "./membership/ConfChange.ts"
import type { Message } from "./Message.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"

/**
 * Everything that can happen to a node.
 *
 * - `Ticked`: advances the logical clock that drives heartbeats and election timeouts.
 * - `Proposed`: asks the leader to append `entries` to the log. The caller chooses `token` to identify the
 *   proposal in `Output.proposed` or `Output.refused`. `timeMs` is the current wall clock time. If the last
 *   entry has a later time, the new entries get that one.
 * - `ConfChangeProposed`: like `Proposed`, for a change of membership.
 * - `ReadRequested`: asks for a read index. `token` must be unique across restarts of this node, or a late
 *   response could be mistaken for the new one. At each start, count from a random number or the time.
 * - `Persisted`: the disk write (`Output.persist`) with the number `batch`, and all earlier ones, are
 *   durable. If the batch has a snapshot, the application has also been restored from that snapshot.
 * - `Applied`: the application has applied all entries up to `index`. Membership changes take effect here.
 * - `SnapshotTaken`: `snapshot` can be sent from now on, and entries before `keepFrom` are compacted.
 * - `SnapshotSent`, `SnapshotFailed`: the outcome of sending the snapshot at `index` to `peer`, another
 *   member. The caller must report one of them for every `Snap` message. Otherwise `peer` gets no entries
 *   until a response shows that it has caught up.
 * - `PeerUnreachable`: the transport could not deliver a message to the member `peer`.
 * - `TransferRequested`: asks the leader to transfer leadership to the voter `to`.
 * - `CampaignRequested`: asks this node to start an election now, without waiting for its election timeout.
 * - `LeaderForgotten`: the caller believes that the leader is dead. With `checkQuorum`, a follower ignores
 *   vote requests while it has a leader; after this event it answers them.
 *
 * @category models
 */
export type Event =
  | { readonly _tag: "Ticked" }
  | { readonly _tag: "Received"; readonly message: Message }
  | {
      readonly _tag: "Proposed"
      readonly token: number
      readonly entries: ReadonlyArray<Uint8Array>
      readonly timeMs: LogTime
    }
  | {
      readonly _tag: "ConfChangeProposed"
      readonly token: number
      readonly change: ConfChange
      readonly timeMs: LogTime
    }
  | { readonly _tag: "ReadRequested"; readonly token: number }
  | { readonly _tag: "Persisted"; readonly batch: number }
  | { readonly _tag: "Applied"; readonly index: LogIndex }
  | { readonly _tag: "SnapshotTaken"; readonly snapshot: SnapshotMeta; readonly keepFrom: LogIndex }
  | {
      readonly _tag: "SnapshotSent" | "SnapshotFailed"
      readonly peer: IncarnationId
      readonly index: LogIndex
    }
  | { readonly _tag: "PeerUnreachable"; readonly peer: IncarnationId }
  | { readonly _tag: "TransferRequested"; readonly to: IncarnationId }
  | { readonly _tag: "CampaignRequested" }
  | { readonly _tag: "LeaderForgotten" }
