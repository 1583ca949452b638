/**
 * Watches the leader for `RaftNode`: records when each peer (another Raft member) last sent a message,
 * detects a crashed leader before the election timeout, and signals leader changes.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { Role } from "@distri/raft/Output"
import type { RaftView } from "@distri/raft/RaftView"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import type { PeerSenders } from "./peerSenders.ts"

interface Options {
  readonly id: IncarnationId
  readonly view: RaftView
  readonly senders: PeerSenders
  readonly heartbeatMs: number
  readonly nowMs: () => number
}

export class LeaderMonitor {
  readonly lastContactMs = new LastContact()
  readonly failureDetector = new LeaderFailureDetector()
  readonly change = new LeaderChange()
  readonly #options: Options
  #isCommitIndexRequested = false

  constructor(options: Options) {
    this.#options = options
  }

  onMessage(from: IncarnationId, nowMs: number): void {
    this.lastContactMs.set(from, nowMs)
    if (from === this.#options.view.leader) this.failureDetector.reset()
  }

  /** Signals `change` if the leader differs from the one at the previous call. */
  checkLeader(): void {
    const { leader } = this.#options.view
    if (this.change.update(leader) && leader !== undefined) this.failureDetector.reset()
  }

  /** Returns true if `peer` is the leader, and this failure is the one that declares it dead. */
  onSendFailed(peer: IncarnationId): boolean {
    const { id, nowMs, view } = this.#options
    if (peer !== this.#remoteLeader) return false
    const survivors = view.configuration.voters.filter((voter) => voter !== peer)
    // Voters campaign in this order. A learner gets -1, which is harmless: Raft does not let it campaign.
    const rank = survivors.indexOf(id)
    return this.failureDetector.onSendFailed(nowMs(), rank)
  }

  /**
   * Pings the leader if its heartbeat is overdue or the connection is down. A follower normally only replies,
   * so without this ping no send to a dead leader would ever fail.
   */
  pingIfSilent(nowMs: number): void {
    const leader = this.#remoteLeader
    if (leader === undefined) return
    const { heartbeatMs, senders } = this.#options
    const silentMs = nowMs - (this.lastContactMs.get(leader) ?? -Infinity)
    if (silentMs > 1.5 * heartbeatMs || senders.isDisconnected(leader)) senders.ping(leader)
  }

  /**
   * Pings the leader for its commit index, at most once until the local commit index advances.
   * Returns whether it queued a ping.
   */
  requestCommitIndex(): boolean {
    const leader = this.#remoteLeader
    if (this.#isCommitIndexRequested || leader === undefined) return false
    this.#isCommitIndexRequested = true
    this.#options.senders.ping(leader)
    return true
  }

  onCommitAdvanced(): void {
    this.#isCommitIndexRequested = false
  }

  get #remoteLeader(): IncarnationId | undefined {
    const { leader, role } = this.#options.view
    return role === "leader" ? undefined : leader
  }
}

/** The leader is considered dead after sends to it have failed for this long. */
const deadAfterMs = 100
/** Voters start campaigning this many ticks apart, to avoid split votes. */
const staggerTicks = 2
/** If the vote is split anyway, a candidate campaigns once more, this many ticks after it was first due. */
const splitVoteTicks = 4
/**
 * A voter retries its campaign for this many ticks. Then the normal election timeout applies: perhaps only
 * this node has lost the leader.
 */
const campaignTicks = 10

/**
 * Detects a crashed leader from failed sends, and schedules an early election. The voters start campaigning
 * one after another. Each retries on every tick, because the others reject its campaign until they notice
 * the loss too.
 *
 * A false alarm is harmless: voters that are still in contact with the leader reject the campaign.
 */
export class LeaderFailureDetector {
  /** The time of the first failed send since `reset`. */
  #failingSinceMs: number | undefined = undefined
  /** Negative until this node is due to campaign. Undefined until the leader is declared dead. */
  #ticksSinceDue: number | undefined = undefined

  /** Called when a message from the leader arrives, or a new leader is elected. */
  reset(): void {
    this.#failingSinceMs = undefined
    this.#ticksSinceDue = undefined
  }

  /**
   * Records a failed send. Returns true once, when the leader is declared dead. `rank` is the number of
   * voters that campaign before this one.
   */
  onSendFailed(nowMs: number, rank: number): boolean {
    this.#failingSinceMs ??= nowMs
    if (this.#ticksSinceDue !== undefined || nowMs - this.#failingSinceMs < deadAfterMs)
      return false
    this.#ticksSinceDue = -rank * staggerTicks
    return true
  }

  /** Advances one tick, and returns whether this node should campaign now. */
  tick(role: Role): boolean {
    if (this.#ticksSinceDue === undefined) return false
    const ticks = this.#ticksSinceDue++
    // A candidate has passed the pre-vote. It retries only once: real votes wait for disk syncs, and a new
    // campaign invalidates them.
    return role === "candidate" ? ticks === splitVoteTicks : ticks >= 0 && ticks < campaignTicks
  }
}

/** A non-member that has been silent for this long is not expected to return with the same id. */
const forgetAfterMs = 600_000

/** When each peer last sent a message, in monotonic ms. */
export class LastContact {
  readonly #atMs = new Map<IncarnationId, number>()

  get(id: IncarnationId): number | undefined {
    return this.#atMs.get(id)
  }

  set(id: IncarnationId, nowMs: number): void {
    this.#atMs.set(id, nowMs)
  }

  /** Bounds the map: a node without a disk has a new id after each restart. */
  prune(isMember: (id: IncarnationId) => boolean, nowMs: number): void {
    for (const [id, atMs] of this.#atMs)
      if (nowMs - atMs > forgetAfterMs && !isMember(id)) this.#atMs.delete(id)
  }
}

/** Wakes waiting fibers when the leader changes or is lost. */
export class LeaderChange {
  #leader: IncarnationId | undefined = undefined
  #next = Deferred.makeUnsafe<void>()
  #isClosed = false

  /** Completes at the next change, or immediately after `close`. */
  readonly next: Effect.Effect<void> = Effect.suspend(() =>
    this.#isClosed ? Effect.void : Deferred.await(this.#next)
  )

  /** Records the current leader, and returns whether it has changed. */
  update(leader: IncarnationId | undefined): boolean {
    if (leader === this.#leader) return false
    this.#leader = leader
    const change = this.#next
    this.#next = Deferred.makeUnsafe()
    Deferred.doneUnsafe(change, Effect.void)
    return true
  }

  close(): void {
    this.#isClosed = true
    Deferred.doneUnsafe(this.#next, Effect.void)
  }
}
