/**
 * Adds, promotes and removes Raft members automatically while this node is the leader.
 *
 * `pure/VoterPolicy.ts` chooses each change. This file collects the policy's input (which nodes poll, leave
 * or are silent) and proposes the result.
 *
 * Non-members poll the leader with `JoinLog` requests, which makes them candidates for membership (not for
 * an election). A member's id names an incarnation of a node: each start with empty storage is a new one.
 * A node counts as live if it was heard from within `Limits.presentMs`.
 */
import type { IncarnationId } from "@distri/raft/IncarnationId"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import { coarseSleepWhile } from "@distri/rpc/base/sharedTimer"
import type { RaftNode } from "../raft/RaftNode.ts"
import {
  type Candidate,
  atomicSteps,
  needsMember,
  type Limits,
  nextChange,
  nodeOf,
  type ClusterState
} from "../pure/VoterPolicy.ts"

/** How often the leader checks whether the membership should change. */
const reconcileEveryMs = 100
/** The longer interval, used while no change is needed and no node has arrived or left. */
const reconcileStableEveryMs = 500
/** How often a follower drops its expired records of polls, leaving nodes and rejoins. */
const pruneEveryMs = 10_000
/** A change that is not applied within this time is assumed lost, and the policy runs again. */
const changeTimeoutMs = 5000
/** A non-member that has not polled for this long no longer counts towards the size of the cloud. */
const candidateExpiryMs = 600_000
/** Within this time, every live non-member is expected to have polled a new leader. */
const candidatesKnownAfterMs = 1000
/** Polls from an incarnation that left are ignored for this long, because they may be delayed requests. */
const leavingExpiryMs = 60_000
/** Nodes that leave within this window are stopping together. A node that left earlier may be restarting. */
const stopTogetherWindowMs = 100
/** More rejoins of one node per minute indicate a crash loop, or two processes with the same node name. */
const rejoinsMax = 6
const rejoinsWithinMs = 60_000

export class Autopilot {
  readonly #raftNode: () => RaftNode | undefined
  readonly #nowMs: () => number
  readonly #limits: Limits
  /** For each node name, the incarnation that polled last, and when. */
  readonly #candidates = new Map<string, { readonly id: IncarnationId; readonly atMs: number }>()
  /** The incarnations to remove, and when the removal was last requested. */
  readonly #leaving = new Map<IncarnationId, number>()
  /** When this leader first saw each member. `observedSilentMs` leaves out any silence before that. */
  readonly #memberSinceMs = new Map<IncarnationId, number>()
  /** For each node name, the recent times at which it was added as a learner. */
  readonly #rejoins = new Map<string, ReadonlyArray<number>>()
  /** When this leader first saw that a membership change is proposed but not applied. */
  #pendingSinceMs: number | undefined = undefined
  #leaderSinceMs: number | undefined = undefined
  /** Whether the last check found no change to make, and the configuration had no learner. */
  #isStable = false
  /** Opens when a node arrives or leaves. */
  readonly #nodesChanged = Latch.makeUnsafe(false)

  constructor(raftNode: () => RaftNode | undefined, nowMs: () => number, limits: Limits) {
    this.#raftNode = raftNode
    this.#nowMs = nowMs
    this.#limits = limits
  }

  /** Records a `JoinLog` poll, which makes the caller a candidate for membership. */
  addCandidate(id: IncarnationId): void {
    const node = nodeOf(id)
    if (this.#leaving.has(id)) return
    const atMs = this.#nowMs()
    const existing = this.#candidates.get(node)
    const wasLive = existing?.id === id && atMs - existing.atMs < this.#limits.presentMs
    if (!wasLive) this.#nodesChanged.openUnsafe()
    this.#candidates.set(node, { id, atMs })
  }

  /** Marks the incarnation for removal, and stops treating it as a candidate. */
  markLeaving(id: IncarnationId): void {
    this.#leaving.set(id, this.#nowMs())
    this.#candidates.delete(nodeOf(id))
    this.#nodesChanged.openUnsafe()
  }

  /** Withdraws an earlier `markLeaving`. */
  unmarkLeaving(id: IncarnationId): void {
    this.#leaving.delete(id)
  }

  isLeaving(id: IncarnationId): boolean {
    return this.#leaving.has(id)
  }

  /** Whether `node` is shutting down at the same time as this node, which began to leave at `sinceMs`. */
  isStoppingToo(node: string, sinceMs: number): boolean {
    const isRecentLeave = ([id, atMs]: readonly [IncarnationId, number]) =>
      nodeOf(id) === node && atMs > sinceMs - stopTogetherWindowMs
    return Array.from(this.#leaving).some(isRecentLeave)
  }

  /** Whether a live learner or candidate could replace this node as a voter. */
  get hasSuccessor(): boolean {
    const raftNode = this.#raftNode()
    const learnerContactsMs = (raftNode?.view.configuration.learners ?? [])
      .filter((id) => !this.#leaving.has(id))
      .map((id) => raftNode?.lastContactMs.get(id) ?? -Infinity)
    const candidatePollsMs = Array.from(this.#candidates.values(), ({ atMs }) => atMs)
    return [...learnerContactsMs, ...candidatePollsMs].some(
      (atMs) => this.#nowMs() - atMs < this.#limits.presentMs
    )
  }

  /** Whether `id` is a member or will become one. Undefined on a follower, or if it is too early to tell. */
  needsMember(id: IncarnationId): boolean | undefined {
    const raftNode = this.#raftNode()
    if (raftNode === undefined || !raftNode.isLeader) return undefined
    if (needsMember(this.#clusterState(raftNode), id)) return true
    const sinceMs = this.#leaderSinceMs
    const knowsCandidates =
      sinceMs !== undefined && this.#nowMs() - sinceMs >= candidatesKnownAfterMs
    return knowsCandidates ? false : undefined
  }

  readonly run: Effect.Effect<never> = Effect.suspend(() => this.#reconcile()).pipe(
    Effect.andThen(Effect.suspend(() => this.#awaitNextCheck())),
    Effect.forever({ disableYield: true })
  )

  /** Waits until the next check is due. A follower mostly sleeps until the leader changes. */
  #awaitNextCheck(): Effect.Effect<void> {
    const raftNode = this.#raftNode()
    const shortSleep = Effect.sleep(reconcileEveryMs)
    if (raftNode === undefined || !raftNode.isMemberWithLeader) return shortSleep
    if (!raftNode.isLeader)
      return Effect.raceFirst(raftNode.leaderChanged, Effect.sleep(pruneEveryMs))
    if (!this.#isStable) return shortSleep
    const nodesChanged = Effect.andThen(this.#nodesChanged.await, shortSleep)
    const isAlone = () => this.#candidates.size + this.#leaving.size === 0 && raftNode.isAtRest
    return Effect.raceAllFirst([
      nodesChanged,
      raftNode.leaderChanged,
      coarseSleepWhile(reconcileStableEveryMs, isAlone)
    ])
  }

  #reconcile(): Effect.Effect<void> {
    const raftNode = this.#raftNode()
    const now = this.#nowMs()
    this.#nodesChanged.closeUnsafe()
    this.#isStable = false
    this.#leaderSinceMs = raftNode?.isLeader === true ? (this.#leaderSinceMs ?? now) : undefined
    this.#prune(now)
    this.#trackMembers(raftNode)
    if (raftNode === undefined || !raftNode.isLeader || raftNode.view.transferee !== undefined) {
      this.#pendingSinceMs = undefined
      return Effect.void
    }
    const { log, pendingConfIndex } = raftNode.view
    const isChangePending = pendingConfIndex > log.applied
    if (isChangePending) {
      this.#pendingSinceMs ??= now
      if (now - this.#pendingSinceMs < changeTimeoutMs) return Effect.void
    }
    this.#pendingSinceMs = undefined
    const step = nextChange(this.#clusterState(raftNode))
    // Keep checking often while there is a learner, to promote it as soon as it has caught up.
    this.#isStable = step === undefined && raftNode.view.configuration.learners.length === 0
    if (step === undefined) return Effect.void
    const { kind, node: id } = step
    if (kind === "AddLearner" && !this.#tryCountRejoin(nodeOf(id), now)) return Effect.void
    raftNode.proposeConfChange(atomicSteps(this.#clusterState(raftNode), step))
    // A node that is removed but not leaving still counts towards the size of the cloud.
    const lastContactMs = raftNode.lastContactMs.get(id)
    if (kind === "Remove" && lastContactMs !== undefined && !this.#leaving.has(id))
      this.#keepAsCandidate(id, lastContactMs)
    return Effect.logInfo(`membership change: ${describe(step)}`)
  }

  #clusterState(raftNode: RaftNode): ClusterState {
    const now = this.#nowMs()
    const { configuration, log, progress } = raftNode.view
    return {
      self: raftNode.id,
      configuration,
      lastIndex: log.lastIndex,
      members: new Map(
        progress.map(({ id, match }) => {
          const silentMs = id === raftNode.id ? 0 : now - (raftNode.lastContactMs.get(id) ?? 0)
          const observedSilentMs = Math.min(silentMs, now - (this.#memberSinceMs.get(id) ?? now))
          return [id, { match, silentMs, observedSilentMs }]
        })
      ),
      candidates: Array.from(this.#candidates.values(), ({ atMs, id }): Candidate => ({
        id,
        silentMs: now - atMs
      })),
      leaving: new Set(this.#leaving.keys()),
      sinceElectionMs: now - (this.#leaderSinceMs ?? now),
      limits: this.#limits
    }
  }

  /** Drops expired records. A follower has records too, because it may become the leader. */
  #prune(now: number): void {
    for (const [node, { atMs }] of this.#candidates)
      if (now - atMs > candidateExpiryMs) this.#candidates.delete(node)
    for (const [id, atMs] of this.#leaving)
      if (now - atMs > leavingExpiryMs) this.#leaving.delete(id)
    for (const [node, times] of this.#rejoins)
      if (now - times.at(-1)! > rejoinsWithinMs) this.#rejoins.delete(node)
  }

  #trackMembers(raftNode: RaftNode | undefined): void {
    const members = raftNode?.isLeader === true ? raftNode.view.progress.map(({ id }) => id) : []
    for (const id of this.#memberSinceMs.keys())
      if (!members.includes(id)) this.#memberSinceMs.delete(id)
    for (const id of members)
      if (!this.#memberSinceMs.has(id)) this.#memberSinceMs.set(id, this.#nowMs())
  }

  /**
   * Records a removed member as if it had polled at `atMs`. Does nothing if its node has polled since then,
   * or has polled as another incarnation.
   */
  #keepAsCandidate(id: IncarnationId, atMs: number): void {
    const existing = this.#candidates.get(nodeOf(id))
    if (existing === undefined || (existing.id === id && existing.atMs < atMs))
      this.#candidates.set(nodeOf(id), { id, atMs })
  }

  /** Records that `node` is added as a learner. If it has reached `rejoinsMax`, returns false instead. */
  #tryCountRejoin(node: string, now: number): boolean {
    const recent = (this.#rejoins.get(node) ?? []).filter((at) => now - at < rejoinsWithinMs)
    const isAllowed = recent.length < rejoinsMax
    this.#rejoins.set(node, isAllowed ? [...recent, now] : recent)
    return isAllowed
  }
}

const describe = ({ kind, node }: ConfChangeStep): string =>
  kind === "Remove"
    ? `${node} is removed`
    : kind === "AddLearner"
      ? `${node} joins`
      : `${node} becomes a voter`
