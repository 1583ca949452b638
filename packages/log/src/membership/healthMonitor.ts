/**
 * Tracks which voters can store a write, and moves leadership away from a bad disk.
 *
 * Only the leader sees all voters, and only a node itself sees its disk. So every other node keeps one
 * `LogHealth` request open at the leader. The request tells the state of the caller's disk, and the reply
 * comes when the leader's view of the voters changes. `pure/VoterHealth.ts` judges the voters.
 */
import * as Effect from "effect/Effect"
import * as FiberHandle from "effect/FiberHandle"
import * as Latch from "effect/Latch"
import type { IncarnationId } from "@distri/raft/IncarnationId"
import { coarseSleepWhile } from "@distri/rpc/base/sharedTimer"
import { type Health, type HealthRequest, LogHealth } from "../protocol/LogServices.ts"
import type { RaftNode } from "../raft/RaftNode.ts"
import { isDisconnected, type RaftTransport } from "../protocol/RaftTransport.ts"
import { type ClusterId, LogId, Unavailable } from "../protocol/ReplicatedLog.ts"
import type { Discovery } from "../protocol/LogMember.ts"
import { leaderOf } from "./bootstrap.ts"
import { transferToFirst, unresponsiveAfterMs } from "./leadershipTransfer.ts"
import { betterLeaders, type DiskState, faultTolerance, type Voter } from "../pure/VoterHealth.ts"
import { nodeOf } from "../pure/VoterPolicy.ts"

/** The interval of the checks while a node waits for a leader, or the leader for a voter. */
const checkEveryMs = 100
/** The interval of the checks otherwise. The shared timer rounds it up to its next tick. */
const checkStableEveryMs = 250
/** A voter that has not stored an entry after this long does not keep up. */
const storeWithinMs = 2000
/** Within this time, every voter that can has told a new leader about its disk. */
const disksKnownAfterMs = 1000
/** The time between attempts to transfer. Writes wait during one, which matters only if they still work. */
const transferIntervalMs = { blocked: 2000, strained: 30_000 }
/** The leader replies after this long even if nothing has changed. */
const replyWithinMs = 20_000
const retryDelay = "1 second"

interface Options {
  readonly cluster: ClusterId
  readonly id: IncarnationId
  readonly raftNode: () => RaftNode | undefined
  readonly discovery: () => Discovery
  readonly transport: RaftTransport["Service"]
  readonly nowMs: () => number
}

export class HealthMonitor {
  readonly #options: Options
  /** The disks of the other members, as they have told this leader. */
  readonly #disks = new Map<IncarnationId, DiskState>()
  /** The recent ends of the log, oldest first. Every voter should have stored the first. */
  readonly #logEnds: Array<{ readonly index: number; readonly atMs: number }> = []
  readonly #changed = Latch.makeUnsafe()
  /** The leader's view at its last check. Undefined on other nodes. */
  #published: Health | undefined = undefined
  /** The last reply of the leader, with its name. */
  #received: { readonly leader: string; readonly health: Health } | undefined = undefined
  /** Identifies the open request: when it changes, the request is replaced. */
  #requestKey = ""
  #leaderSinceMs: number | undefined = undefined
  #lastTransferMs = -Infinity

  constructor(options: Options) {
    this.#options = options
  }

  get #leader(): string | undefined {
    return leaderOf(this.#options.raftNode(), this.#options.discovery())
  }

  /** The leader's view of the voters. Undefined on a node that the current leader has not told it. */
  get current(): Health | undefined {
    const raftNode = this.#options.raftNode()
    if (raftNode?.isLeader === true) return this.#healthOf(raftNode)
    return this.#received?.leader === this.#leader ? this.#received?.health : undefined
  }

  /** Handles a `LogHealth` request. */
  answer({ disk, id, known }: HealthRequest): Effect.Effect<Health, Unavailable> {
    return Effect.suspend(() => {
      const raftNode = this.#options.raftNode()
      if (raftNode?.isLeader === true) this.#disks.set(id, disk)
      const reply = Effect.suspend(() =>
        raftNode?.isLeader === true
          ? Effect.succeed(this.#healthOf(raftNode))
          : Effect.fail(new Unavailable({ reason: "NoLeader" }))
      )
      if (raftNode?.isLeader !== true || !isSame(known, this.#publish(raftNode))) return reply
      return Effect.andThen(Effect.timeoutOption(this.#changed.await, replyWithinMs), reply)
    })
  }

  /** Runs until interrupted. */
  readonly run: Effect.Effect<never> = Effect.scoped(
    Effect.flatMap(Effect.all([FiberHandle.make(), FiberHandle.make()]), ([request, transfer]) =>
      Effect.suspend(() => this.#check(request, transfer)).pipe(
        Effect.andThen(Effect.suspend(() => this.#awaitNextCheck())),
        Effect.forever({ disableYield: true })
      )
    )
  )

  #awaitNextCheck(): Effect.Effect<void> {
    const raftNode = this.#options.raftNode()
    const isStable =
      raftNode?.isLeader === true
        ? this.#voters(raftNode).every(({ keepsUp }) => keepsUp) &&
          raftNode.diskProblem === undefined
        : this.#leader !== undefined
    const isQuiet = () =>
      this.#published?.voters.length === 1 &&
      this.#disks.size === 0 &&
      raftNode?.isAtRest === true &&
      raftNode.diskProblem === undefined
    const sleep = isStable
      ? coarseSleepWhile(checkStableEveryMs, isQuiet)
      : Effect.sleep(checkEveryMs)
    return raftNode?.isMemberWithLeader === true
      ? Effect.raceFirst(sleep, raftNode.leaderChanged)
      : sleep
  }

  #check(request: FiberHandle.FiberHandle, transfer: FiberHandle.FiberHandle) {
    const raftNode = this.#options.raftNode()
    if (raftNode === undefined) return Effect.void
    const now = this.#options.nowMs()
    this.#logEnds.push({ index: raftNode.view.log.lastIndex, atMs: now })
    while (now - (this.#logEnds[1]?.atMs ?? now) >= storeWithinMs) this.#logEnds.shift()
    this.#leaderSinceMs = raftNode.isLeader ? (this.#leaderSinceMs ?? now) : undefined
    for (const id of this.#disks.keys())
      if (!raftNode.isLeader || !raftNode.isMember(id)) this.#disks.delete(id)
    this.#publish(raftNode)
    const stepDown = this.#stepDownIfDue(raftNode, now)
    return Effect.andThen(
      this.#renewRequest(raftNode, request),
      stepDown === undefined
        ? Effect.void
        : FiberHandle.run(transfer, stepDown, { onlyIfMissing: true })
    )
  }

  /** Ends the waiting requests if the leader's view has changed, and returns that view. */
  #publish(raftNode: RaftNode): Health | undefined {
    const health = raftNode.isLeader ? this.#healthOf(raftNode) : undefined
    if (isSame(health, this.#published)) return health
    this.#published = health
    this.#changed.openUnsafe()
    this.#changed.closeUnsafe()
    return health
  }

  #healthOf(raftNode: RaftNode): Health {
    return {
      voters: raftNode.view.configuration.voters.map(nodeOf),
      faultTolerance: faultTolerance(this.#voters(raftNode), diskOf(raftNode))
    }
  }

  #voters(raftNode: RaftNode): ReadonlyArray<Voter> {
    const { nowMs, transport } = this.#options
    const { configuration, progress } = raftNode.view
    const dueIndex = this.#logEnds[0]?.index ?? 0
    const isResponsive = (id: IncarnationId) =>
      !isDisconnected(transport, nodeOf(id)) &&
      nowMs() - (raftNode.lastContactMs.get(id) ?? -Infinity) < unresponsiveAfterMs
    return configuration.voters.map((id) => {
      const hasStored = progress.some((voter) => voter.id === id && voter.match >= dueIndex)
      return id === raftNode.id
        ? { id, keepsUp: hasStored, disk: diskOf(raftNode) }
        : { id, keepsUp: hasStored && isResponsive(id), disk: this.#disks.get(id) }
    })
  }

  /** The transfer of leadership, if this node leads with a bad disk and another voter would do better. */
  #stepDownIfDue(raftNode: RaftNode, now: number): Effect.Effect<void> | undefined {
    const problem = raftNode.diskProblem
    if (problem === undefined || this.#leaderSinceMs === undefined) return undefined
    if (now - this.#lastTransferMs < transferIntervalMs[problem.state]) return undefined
    const triesUnknown = now - this.#leaderSinceMs >= disksKnownAfterMs
    const successors = betterLeaders(this.#voters(raftNode), problem.state, triesUnknown)
    if (successors.length === 0) return undefined
    this.#lastTransferMs = now
    return Effect.andThen(
      Effect.logWarning(`this node transfers leadership of the log: ${problem.reason}`),
      transferToFirst(raftNode, successors, problem.reason)
    )
  }

  /** Replaces the open request if the leader, this node's role or its disk has changed. */
  #renewRequest(raftNode: RaftNode, request: FiberHandle.FiberHandle): Effect.Effect<unknown> {
    const leader = raftNode.isLeader ? undefined : this.#leader
    const disk = diskOf(raftNode)
    const key = [raftNode.log, raftNode.view.term, raftNode.isMemberWithLeader, leader, disk].join()
    if (key === this.#requestKey) return Effect.void
    this.#requestKey = key
    this.#received = undefined
    return leader === undefined || leader === nodeOf(raftNode.id)
      ? FiberHandle.clear(request)
      : FiberHandle.run(request, this.#follow(leader, LogId.make(raftNode.log), disk))
  }

  #follow(leader: string, log: LogId, disk: DiskState): Effect.Effect<never> {
    const { cluster, id, transport } = this.#options
    return Effect.suspend(() => {
      const known = this.#received?.health
      return transport.call(leader)(LogHealth, { cluster, log, id, disk, ...(known && { known }) })
    }).pipe(
      Effect.matchEffect({
        onSuccess: (health) => Effect.sync(() => (this.#received = { leader, health })),
        onFailure: () => {
          this.#received = undefined
          return Effect.sleep(retryDelay)
        }
      }),
      Effect.forever
    )
  }
}

const diskOf = ({ diskProblem }: RaftNode): DiskState => diskProblem?.state ?? "ok"

const isSame = (a: Health | undefined, b: Health | undefined): boolean =>
  a?.faultTolerance === b?.faultTolerance && a?.voters.join() === b?.voters.join()
