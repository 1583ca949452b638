/**
 * The faults that the Raft simulator can inject. A run has an explicit list of faults whose parameters are
 * drawn beforehand, so removing one fault leaves the others unchanged (SIM6).
 */
import type { PartitionShape } from "../../src/fault/isCut.ts"

/**
 * Where a process crashes. With a point other than `now`, the process crashes when it next reaches that
 * point, or after one second if it does not.
 */
export type CrashPoint =
  | "now"
  /** Raft has produced output, but the output's batch (one atomic disk write) is not written yet. */
  | "beforeWrite"
  /** The batch is written, but not synced. */
  | "beforeSync"
  /** The batch is synced, but the messages that waited for the sync are not sent yet. */
  | "afterSync"
  /** Some messages of an output are sent, the others are not. */
  | "betweenSends"
  /** Entries are applied, but the replies to their clients are not sent yet. */
  | "beforeAnswer"

interface ScheduledFault {
  /** Simulated milliseconds since the start. */
  readonly at: number
}

interface TemporaryFault extends ScheduledFault {
  /** How long the fault lasts. */
  readonly forMs: number
}

export interface Partition extends TemporaryFault {
  readonly kind: "partition"
  readonly shape: PartitionShape
  /** Node names: one side of a `split`, the senders that `oneWay` cuts off, or the `ring` in order. */
  readonly nodes: ReadonlyArray<string>
}

/** Degrades the whole network. Its ratios and its delay are added to those of the run's `Profile`. */
export interface Storm extends TemporaryFault {
  readonly kind: "storm"
  readonly lossRatio: number
  readonly duplicateRatio: number
  /** The maximum extra delay per message. If it exceeds the gap between messages, they are reordered. */
  readonly extraMs: number
}

export interface SlowLink extends TemporaryFault {
  readonly kind: "slowLink"
  readonly from: string
  readonly to: string
  readonly extraMs: number
}

export interface Crash extends ScheduledFault {
  readonly kind: "crash"
  /** If this node is already down, the next running node crashes instead. */
  readonly node: string
  readonly point: CrashPoint
  /** The node starts again after this time. */
  readonly downMs: number
  /** The fraction of unsynced batches that survives, in [0, 1]. The survivors are the oldest batches. */
  readonly keepRatio: number
  /** Whether the first lost batch is partly written. */
  readonly isTorn: boolean
  /** The disk is lost. The node restarts empty, under another id, and has to be added again. */
  readonly losesDisk: boolean
}

export interface Pause extends TemporaryFault {
  readonly kind: "pause"
  readonly node: string
}

export interface SlowDisk extends TemporaryFault {
  readonly kind: "slowDisk"
  readonly node: string
  /** Added to the duration of each sync. */
  readonly syncMs: number
}

export interface SlowApply extends TemporaryFault {
  readonly kind: "slowApply"
  readonly node: string
  /** Added to the delay before committed entries are applied. */
  readonly applyMs: number
}

/** Injects one event into the Raft core of `node`, whether or not that node is the leader. */
export interface InjectedEvent extends ScheduledFault {
  readonly kind: "transfer" | "campaign" | "forgetLeader" | "unreachable"
  readonly node: string
  /** The target of a `transfer`, or the node that is reported as `unreachable`. Other kinds do not use it. */
  readonly peer: string
}

export interface TakeSnapshot extends ScheduledFault {
  readonly kind: "snapshot"
  readonly node: string
  /** How many of the entries that the snapshot covers stay in the log. */
  readonly keep: number
}

/** Proposes `entries` entries at once on every node in the leader role, including a deposed leader. */
export interface Flood extends ScheduledFault {
  readonly kind: "flood"
  readonly entries: number
}

/**
 * A membership change that `Operator` carries out, in one or more steps.
 *
 * - `add` and `demote` both make `node` a learner. `promote` makes it a learner and then a voter.
 * - `remove` removes `node`.
 * - `replace` removes `node` and makes `peer` a voter. `jointReplace` does both in one change by joint
 *   consensus. `jointDemote` is like `jointReplace`, but keeps `node` as a learner.
 */
export interface MembershipChange extends ScheduledFault {
  readonly kind:
    | "add"
    | "promote"
    | "demote"
    | "remove"
    | "replace"
    | "jointReplace"
    | "jointDemote"
  readonly node: string
  /** The successor of `node`. Only `replace`, `jointReplace` and `jointDemote` change its role. */
  readonly peer: string
}

export type Fault =
  | Partition
  | Storm
  | SlowLink
  | Crash
  | Pause
  | SlowDisk
  | SlowApply
  | InjectedEvent
  | TakeSnapshot
  | Flood
  | MembershipChange
