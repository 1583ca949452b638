/** Holds the mutable state of one Raft node. `RaftView.ts` explains the fields that callers can see. */
import type { HardState } from "./HardState.ts"
import type { IncarnationId } from "./IncarnationId.ts"
import { Log } from "./log/Log.ts"
import type { LogIndex, Term } from "./LogIndex.ts"
import type { Configuration } from "./membership/Configuration.ts"
import type { Message } from "./Message.ts"
import type { Role } from "./Output.ts"
import type { Progress } from "./progress/Progress.ts"
import { Tracker } from "./progress/Tracker.ts"
import { checkConfig, type RaftConfig } from "./RaftConfig.ts"
import type { RaftView } from "./RaftView.ts"
import { ReadQueue } from "./reading/ReadQueue.ts"
import type { Restored } from "./Restored.ts"
import { Outbox } from "./storage/Outbox.ts"

/**
 * A batch (one disk write) that is in progress, with the responses that this node sends itself once the
 * batch is durable.
 */
export interface BatchInFlight {
  /** The sequence number of the batch. */
  readonly batch: number
  readonly responsesToSelf: ReadonlyArray<Message>
}

/**
 * The state of one node (Raft figure 2). Only the functions of this package change it. A node starts as a
 * follower in its last stored term, without a known leader.
 */
export class State implements RaftView {
  readonly config: RaftConfig
  readonly id: IncarnationId

  role: Role = "follower"
  term: Term
  vote: IncarnationId | undefined
  leader: IncarnationId | undefined = undefined
  readonly log: Log
  /** The configuration, and the replication progress of each member. */
  tracker: Tracker

  electionElapsed = 0
  heartbeatElapsed = 0
  /** 0 until the first `step`, because the constructor has no random source. */
  randomizedElectionTicks = 0

  transferee: IncarnationId | undefined = undefined
  pendingConfIndex: LogIndex = 0
  uncommittedBytes = 0
  /** The linearizable reads that wait at the leader. */
  reads = new ReadQueue()

  readonly outbox = new Outbox()
  /** The sequence number of the last batch that `take` in `Raft.ts` returned. */
  lastBatch = 0
  batchesInFlight: Array<BatchInFlight> = []
  /** The values at the last `take`, kept to detect changes. */
  lastOutputHardState: HardState
  lastOutputStatus: { readonly role: Role; readonly leader: IncarnationId | undefined; term: Term }

  dropped = 0

  /** The random source passed to the current `step`. Returns a number in [0, 1). */
  random: () => number = () => 0

  constructor(config: RaftConfig, restored: Restored) {
    checkConfig(config)
    this.config = config
    this.id = config.id
    this.term = restored.hardState.term
    this.vote = restored.hardState.vote
    this.log = new Log({
      snapshot: restored.snapshot,
      entries: restored.entries,
      commit: restored.hardState.commit
    })
    this.tracker = new Tracker(restored.snapshot.configuration, config)
    this.tracker.reset(this.log.lastIndex, this.id)
    this.lastOutputHardState = this.hardState
    this.lastOutputStatus = { role: this.role, leader: this.leader, term: this.term }
  }

  get hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.commit }
  }

  get configuration(): Configuration {
    return this.tracker.configuration
  }

  get progress(): ReadonlyArray<Progress> {
    return this.tracker.progress
  }
}
