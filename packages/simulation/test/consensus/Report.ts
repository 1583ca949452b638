/** The options and the result of one run of the Raft simulator. */
import type { RaftConfig } from "@distri/raft/RaftConfig"
import type { Fault } from "./Fault.ts"
import type { Invariant } from "./Invariant.ts"

export interface RunOptions {
  readonly seed: number
  /** The number of initial voters. */
  readonly nodes: 1 | 3 | 5 | 7
  /**
   * The simulated duration of the fault phase. Default 60,000. In the liveness phase that follows, the nodes
   * must recover.
   */
  readonly durationMs?: number
  /**
   * Default: drawn from the seed. Nodes are named "n1", "n2", ...: first the initial voters, then two spares
   * that may join later.
   */
  readonly faults?: ReadonlyArray<Fault>
  /** Overrides Raft's defaults and the values drawn from the seed. */
  readonly config?: Partial<Omit<RaftConfig, "id">>
  /** Default: all. */
  readonly invariants?: ReadonlyArray<Invariant>
  /**
   * The function of `Schedule.ts` that generated these options. Used only to print the replay command.
   * Default "swarm".
   */
  readonly schedule?: "swarm" | "duels" | "isolations"
  /** Stops a run that does not end by itself. Default 10,000,000. */
  readonly eventsMax?: number
  /** The number of clients. Each runs one read or write at a time. Default: drawn from the seed. */
  readonly clients?: number
}

/** A violation of a rule. */
export interface Violation {
  /** The id in SPEC.md, such as "RA4". */
  readonly rule: string
  readonly detail: string
  /** Simulated milliseconds since the start. */
  readonly atMs: number
}

/** The counters of a run. Flags are 0 or 1, so that they can be summed over runs. */
export interface RunStats {
  /** Elections won. */
  readonly elections: number
  /** Applied entries, summed over all nodes. */
  readonly appliedEntries: number
  /** Writes whose client received the result. */
  readonly acknowledgedWrites: number
  /** Reads whose client received the result. */
  readonly reads: number
  /** Proposals and reads that Raft rejected. */
  readonly rejections: number
  readonly snapshots: number
  /** Snapshots that a node received and installed. */
  readonly snapshotInstalls: number
  readonly crashes: number
  readonly disksLost: number
  /** Applied membership changes, summed over all nodes. */
  readonly confChanges: number
  /** 1 if liveness (RA18) was checked. */
  readonly livenessChecks: number
  /** 1 if the liveness phase cut off a minority. */
  readonly minorityPartitions: number
  /** Extra waits of ten election timeouts in the liveness phase, granted because votes were split. */
  readonly lateElections: number
  /** 1 if liveness could not be required, for example because a majority of the voters lost their disks. */
  readonly quorumLost: number
  readonly messages: number
  readonly droppedMessages: number
}

export interface Report {
  readonly seed: number
  readonly nodes: number
  /** The hash of all events, in order. Runs with equal hashes are considered identical. */
  readonly hash: string
  readonly events: number
  readonly simulatedMs: number
  readonly violation: Violation | undefined
  /** The last 50 events as lines. Empty if there is no violation. */
  readonly lastEvents: ReadonlyArray<string>
  readonly faults: ReadonlyArray<Fault>
  readonly clients: number
  readonly stats: RunStats
}
