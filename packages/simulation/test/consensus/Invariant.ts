/**
 * The interface of an invariant, and the read-only view of the simulated cluster that it checks.
 *
 * A check is created once per run, keeps its state in a closure, and is called after every event listed in
 * `on`. The views that it receives are live and change later. A check may retain numbers, ids, entries and
 * messages, which are immutable, but must not retain views.
 */
import type { Entry } from "@distri/raft/Entry"
import type { Event } from "@distri/raft/Event"
import type { HardState } from "@distri/raft/HardState"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { LogIndex, Term } from "@distri/raft/LogIndex"
import type { Message } from "@distri/raft/Message"
import type { Batch, Output } from "@distri/raft/Output"
import type { RaftConfig } from "@distri/raft/RaftConfig"
import type { RaftView } from "@distri/raft/RaftView"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import type { Fault } from "./Fault.ts"
import type { Operation } from "./History.ts"

/** The synced contents of a disk, which are guaranteed to survive a crash. */
export interface DiskView {
  readonly hardState: HardState
  /** Replaces the log up to its index. Initially the cluster's bootstrap snapshot. */
  readonly snapshot: SnapshotMeta
  /** The range of retained entries. If there are none, `lastIndex` is the snapshot's index. */
  readonly firstIndex: LogIndex
  readonly lastIndex: LogIndex
  readonly entry: (index: LogIndex) => Entry | undefined
  /** The term of a retained entry or of the snapshot. */
  readonly term: (index: LogIndex) => Term | undefined
}

/** The replicated state machine of one node. */
export interface StateMachineView {
  readonly appliedIndex: LogIndex
  /** Rolling digest of all that was applied: the same at the same index on every node (RA5). */
  readonly digest: number
  /** Available for indexes since the process last started or installed a snapshot. */
  readonly digestAt: (index: LogIndex) => number | undefined
  /**
   * The sequence number of the session's last command that took effect, and how many took effect. Undefined
   * if none has.
   */
  readonly session: (
    id: number
  ) => { readonly seq: number; readonly executedCount: number } | undefined
}

/** A simulated node. After losing its disk, it keeps its name but gets a new id. */
export interface SimNode {
  readonly name: string
  /** The position in `World.nodes`. */
  readonly nodeIndex: number
  readonly id: IncarnationId
  /** Undefined while the process is down. */
  readonly raft: RaftView | undefined
  readonly disk: DiskView
  readonly stateMachine: StateMachineView
  readonly config: RaftConfig
  /** The canonical encoding of the state of `@distri/raft`. Undefined while the process is down. */
  readonly encodeState: () => Uint8Array | undefined
}

/** The whole simulated cluster. */
export interface World {
  readonly nowMs: number
  /** All nodes, up or down, including the spares that may join later. */
  readonly nodes: ReadonlyArray<SimNode>
  /** The node that currently has this id; undefined if the disk of that id was lost. */
  readonly node: (id: IncarnationId) => SimNode | undefined
  readonly history: {
    readonly operations: ReadonlyArray<Operation>
    /** The highest index of a write that was acknowledged to its client. */
    readonly acknowledgedIndex: LogIndex
  }
  /** True while faults are being injected. */
  readonly isFaultPhase: boolean
}

/**
 * An event of the simulation.
 *
 * - `Stepped`: the Raft core (the state machine of `@distri/raft`) processed an event.
 * - `OutputTaken`: output was taken from the core, but not executed yet.
 * - `Sent`: the message is leaving the process.
 * - `Synced`: `batch` is now in `node.disk`; its `afterPersist` messages follow.
 * - `Applied`: the state machine applied an entry. `tookEffect` is true only for the first copy of a command.
 * - `SnapshotStored`: a snapshot that the node took is on disk.
 * - `SnapshotInstalled`: the state machine was restored from a received snapshot.
 * - `DiskLost`: `disk`, which belonged to `id`, is lost permanently; `node` already has its new disk and id.
 * - `ReadIndexAssigned`: Raft gave a read its read index. `acknowledgedIndex` is the highest acknowledged
 *   index when the read arrived.
 * - `Called`, `Answered`: a client's operation began, or received its result.
 * - `Healed`: all faults have ended.
 * - `Ended`: the run has ended, and the final state can be checked.
 */
export type WorldEvent =
  | { readonly _tag: "Stepped"; readonly node: SimNode; readonly event: Event }
  | { readonly _tag: "OutputTaken"; readonly node: SimNode; readonly output: Output }
  | { readonly _tag: "Sent"; readonly node: SimNode; readonly message: Message }
  | { readonly _tag: "Synced"; readonly node: SimNode; readonly batch: Batch }
  | {
      readonly _tag: "Applied"
      readonly node: SimNode
      readonly entry: Entry
      readonly tookEffect: boolean
    }
  | { readonly _tag: "SnapshotStored"; readonly node: SimNode; readonly snapshot: SnapshotMeta }
  | { readonly _tag: "SnapshotInstalled"; readonly node: SimNode; readonly snapshot: SnapshotMeta }
  | { readonly _tag: "Crashed"; readonly node: SimNode }
  | { readonly _tag: "Started"; readonly node: SimNode }
  | {
      readonly _tag: "DiskLost"
      readonly node: SimNode
      readonly id: IncarnationId
      readonly disk: DiskView
    }
  | {
      readonly _tag: "ReadIndexAssigned"
      readonly node: SimNode
      readonly index: LogIndex
      readonly acknowledgedIndex: LogIndex
    }
  | { readonly _tag: "Called"; readonly operation: Operation }
  | { readonly _tag: "Answered"; readonly operation: Operation }
  | { readonly _tag: "FaultInjected"; readonly fault: Fault }
  | { readonly _tag: "Healed" }
  | { readonly _tag: "Ended" }

/** Returns a description of the violation, or undefined. Should cost O(1) per event, at most O(nodes). */
export type Check = (world: World, event: WorldEvent) => string | undefined

export interface Invariant {
  /** The id in SPEC.md, such as "RA1". */
  readonly rule: string
  /** The name of the rule: "ElectionSafety". */
  readonly title: string
  /** The events after which the check runs. Fewer events make the run faster. */
  readonly on: ReadonlyArray<WorldEvent["_tag"]>
  readonly make: () => Check
}
