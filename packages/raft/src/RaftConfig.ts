/** Defines the options of a Raft node, with their defaults and constraints. */
import type { IncarnationId } from "./IncarnationId.ts"
import { invariant } from "./invariant.ts"

/**
 * How one node behaves. All nodes of a cloud should use the same `heartbeatTicks` and `electionTicks`. A
 * tick is one `Ticked` event.
 *
 * @category configuration
 */
export interface RaftConfig {
  readonly id: IncarnationId
  /**
   * Ticks between heartbeats. Default 1. A higher value means less traffic, but lost entries are resent
   * later.
   */
  readonly heartbeatTicks: number
  /**
   * The minimum election timeout: a follower without messages from a leader campaigns after a random time
   * between this and twice this. Default 10. A lower value speeds up failover, but short pauses then cause
   * elections.
   */
  readonly electionTicks: number
  /** If no quorum responds for `electionTicks`, the leader steps down. Default true. */
  readonly checkQuorum: boolean
  /**
   * A node checks that it could win an election before it raises its term (Ongaro's dissertation, §9.6).
   * Default true.
   */
  readonly preVote: boolean
  /** A leader steps down when it applies its own removal or demotion to learner. Default true. */
  readonly stepDownOnRemoval: boolean
  /**
   * The most bytes of entries in one AppendEntries message. A larger entry is sent alone. Default 256 KiB.
   */
  readonly messageMaxBytes: number
  /** The most AppendEntries messages in flight to one follower. Default 256. */
  readonly inflightMax: number
  /** The most bytes of entries in flight to one follower. Default 4 MiB; at least `messageMaxBytes`. */
  readonly inflightMaxBytes: number
  /**
   * The most bytes of the leader's own entries that are uncommitted, or committed but not yet applied.
   * Further proposals are rejected with `Overloaded`. Default 16 MiB.
   */
  readonly uncommittedMaxBytes: number
  /**
   * The most reads, forwarded ones included, that may wait at the leader. A read waits until a quorum
   * answers a heartbeat or the leader steps down. Above the limit, local reads are rejected with
   * `Overloaded` and forwarded reads are dropped. Default 10,000.
   */
  readonly readsMax: number
  /**
   * The most bytes of data in one entry. The calling code must not propose more, and passes this limit to the
   * decoders in `wire/`. Default 1 MiB.
   */
  readonly entryMaxBytes: number
  /**
   * The node outputs committed entries before they are on its own disk. Only for the conformance tests
   * against etcd-io/raft; not safe in production. Default false.
   */
  readonly commitBeforePersist: boolean
}

/**
 * The defaults of all fields but the id.
 *
 * @category configuration
 */
export const defaults: Omit<RaftConfig, "id"> = {
  heartbeatTicks: 1,
  electionTicks: 10,
  checkQuorum: true,
  preVote: true,
  stepDownOnRemoval: true,
  messageMaxBytes: 256 * 1024,
  inflightMax: 256,
  inflightMaxBytes: 4 * 1024 * 1024,
  uncommittedMaxBytes: 16 * 1024 * 1024,
  readsMax: 10_000,
  entryMaxBytes: 1024 * 1024,
  commitBeforePersist: false
}

/** The calling code validates user input, so an invalid value here is a bug in that code. */
export const checkConfig = (config: RaftConfig): void => {
  invariant(config.id !== "", "RA15: a node has an id")
  invariant(config.heartbeatTicks >= 1, "RA15: a heartbeat takes at least one tick")
  invariant(
    config.electionTicks > config.heartbeatTicks,
    "RA15: an election timeout is longer than a heartbeat"
  )
  invariant(config.inflightMax >= 1, "RA15: at least one message may be in flight")
  invariant(
    config.inflightMaxBytes >= config.messageMaxBytes,
    "RA15: the window holds at least one message"
  )
}
