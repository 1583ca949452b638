/**
 * Finds the jobs of a queue that this node may start, and claims them. A claim leases a job: it writes a new random
 * `claim` into the job, and sets its due time to the end of the lease.
 *
 * `pure/Planner.ts` chooses the jobs on this node's replica. Without limits, groups and priorities, its plan would
 * always be the earliest due jobs. The database then chooses those itself, in one write that cannot conflict.
 *
 * A worker looks for a pause after its claim has committed, so no claim that follows a pause starts a job (WF99).
 */
import type { Database } from "@distri/database/node/Database"
import type { ReadError, WriteError } from "@distri/database/protocol/DatabaseError"
import type { Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import * as Clock from "effect/Clock"
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import {
  createIndex,
  fromLocalReplica,
  hasIndex,
  type Job,
  jobIndexes,
  Jobs
} from "../storage/collections.ts"
import { dateOf } from "../storage/envelopes.ts"
import type { Consumer } from "./consumer.ts"
import type { Control } from "./controls.ts"
import type * as ControlsView from "./controlsView.ts"
import type { Held } from "./leases.ts"
import { Ledger } from "./ledger.ts"
import type { Outcomes } from "./outcomes.ts"
import * as Policy from "./policy.ts"
import * as Contention from "./pure/Contention.ts"
import { groupOf } from "./pure/Lanes.ts"
import * as Planner from "./pure/Planner.ts"
import { lanesAfter, QueueView } from "./queueView.ts"
import { dueIn, earliestFirst } from "./stored.ts"
import * as Upkeep from "./upkeep.ts"

const { collection } = Jobs
const jobsPerFilterMax = 500
/** The pause before another claim, if this node's clock is ahead of the log's. */
const aheadPauseMs = 50
/** A worker does not wait longer for its replica. It gives its job back instead. */
const behindMaxMs = 2000

type Failure = ReadError | WriteError
type Planned = Planner.Job & Found<Job>

interface Node {
  /** The name of this node. */
  readonly self: string
  /** The id of this process, if other nodes can tell when it has exited. */
  readonly process: string | undefined
  readonly leaseMs: number
  readonly database: Database["Service"]
  readonly controller: ControlsView.Controller
  readonly hold: Outcomes["hold"]
  readonly newClaim: SecureRandom["Service"]["ulid"]
}

/** The next jobs that may start. Without any, ask again after `changed` opens, or after `waitMs`. */
export interface Candidates {
  readonly ids: ReadonlyArray<string>
  readonly waitMs: number
  /** Whether the queue has at least as many due jobs as the caller wanted to see. */
  readonly isBacklog?: boolean
  /** Takes up to `count` jobs, or none if another node was faster. Each must go to `finish` or `giveBack`. */
  readonly claim: (count: number) => Effect.Effect<ReadonlyArray<Held>, Failure>
}

const noJobs = Effect.succeed([])
const waitFor = (waitMs: number): Candidates => ({ ids: [], waitMs, claim: () => noJobs })

export class QueueClaims {
  /** Opens when a claim may have become possible. */
  readonly changed = Latch.makeUnsafe()
  readonly name: string
  readonly queue: string
  private readonly node: Node
  private consumer: Consumer = {}
  private isPrepared = false
  /** Present once the consumer has flow control, or this node has seen a job with a lane. */
  private view: QueueView | undefined
  private ledger: Ledger | undefined
  private hasSeenLane = false
  /** Without lanes: a job that is due before this time opens `changed`. */
  private sleepsUntilMs = 0
  private wasEarly = false

  constructor(node: Node, name: string, queue: string) {
    this.node = node
    this.name = name
    this.queue = queue
  }

  /** A worker of Effect's `PersistedQueue` has no policy, and follows that of the node's consumer. */
  use(consumer: Consumer): void {
    if (consumer.policy === undefined || consumer.policy === this.consumer.policy) return
    this.consumer = consumer
    this.isPrepared = false
  }

  /** For `idle` workers. The caller wants to see `backlog` jobs, to share them with other nodes. */
  next(idle: number, backlog: number): Effect.Effect<Candidates, Failure> {
    this.sleepsUntilMs = 0
    if (!this.isReady) return Effect.as(this.prepare(), waitFor(0))
    if (this.stoppedMs > 0) return Effect.succeed(waitFor(this.stoppedMs))
    if (this.ledger === undefined) return this.nextEarliest(backlog)
    return this.nextPlanned(idle, Math.min(backlog, this.ledger.jobsMax))
  }

  /** Waits until this node knows of every pause before the claim of `held`. */
  awaitClaim({ rev }: Held): Effect.Effect<void> {
    const { awaitVersion, isAt } = this.node.controller
    return isAt(rev) ? Effect.void : Effect.ignore(Effect.timeout(awaitVersion(rev), behindMaxMs))
  }

  /** Ask this right before the handler starts. */
  mayStart({ job: { lane }, mayStart, rev }: Held): Effect.Effect<boolean> {
    const { isAt, view } = this.node.controller
    const isStopped =
      this.stoppedMs > 0 || (lane !== undefined && view.stoppedMs(groupOf(lane)) > 0)
    if (isStopped || !isAt(rev)) return Effect.succeed(false)
    return mayStart?.() ?? Effect.succeed(true)
  }

  onJobChange(change: Change, { lane }: Job): void {
    const isFirstLane = lane !== undefined && !this.hasSeenLane
    if (isFirstLane) this.hasSeenLane = true
    const job = change.after?.document as Job | undefined
    const isEarlier = job?.state === "pending" && Number(job.at) < this.sleepsUntilMs
    if (this.view?.apply(change) === true || isFirstLane || isEarlier) this.changed.openUnsafe()
  }

  /** `stopped` is the scope of a pause or hold that has changed. */
  onControlChange(stopped: string | undefined): void {
    if (stopped !== undefined) this.view?.lanes.wakeGroup(stopped)
    this.changed.openUnsafe()
  }

  onMissed(): void {
    this.isPrepared = false
    this.view?.invalidate()
  }

  private get isReady(): boolean {
    const { view: controls } = this.node.controller
    if (!this.isPrepared || !controls.mirror.isLoaded) return false
    if (this.ledger === undefined) return !this.hasSeenLane
    return this.view!.isLoaded && controls.claimsOf(this.queue) !== undefined
  }

  private get stoppedMs(): number {
    return this.node.controller.view.stoppedMs(this.queue)
  }

  private readonly prepare = Effect.fnUntraced({ self: this }, function* (this: QueueClaims) {
    const { consumer, name, queue } = this
    const { controller, database } = this.node
    const { policy = Policy.none } = consumer
    yield* controller.awaitVersion(0)
    if (hasIndex(database, jobIndexes.claims))
      this.hasSeenLane ||= (yield* lanesAfter(database.documents, queue, "", 1)).length > 0
    const hasLanes = this.hasSeenLane || Policy.needsLanes(policy)
    if (hasLanes) yield* createIndexes(database)
    if (hasLanes || controller.view.claimsOf(queue) !== undefined)
      yield* Upkeep.declare(controller, name, consumer.policy)
    if (hasLanes) {
      const view = (this.view ??= new QueueView(queue, controller.view.clock))
      yield* Effect.andThen(
        controller.catchUp,
        view.load(database.documents, policy.groupOf !== undefined)
      )
      this.ledger = new Ledger({ controller, name, view, policy })
    }
    this.isPrepared = consumer === this.consumer
  })

  private readonly nextPlanned = Effect.fnUntraced(
    { self: this },
    function* (this: QueueClaims, idle: number, backlog: number) {
      const { controller, leaseMs, self } = this.node
      const [view, controls, ledger] = [this.view!, controller.view, this.ledger!]
      const { groupLimits, limits } = this.consumer.policy ?? Policy.none
      const { clock } = controls
      const last = controls.claimsOf(this.queue)!
      const turnMs = Contention.waitMsOf(last.document, self, clock.monotonicMs() - last.seenMs)
      if (turnMs > 0) return waitFor(turnMs)
      const { nextMs, revocations } = Upkeep.findLapsed(view, clock, leaseMs)
      if (revocations.length > 0) {
        yield* Effect.andThen(Upkeep.revoke(controller.documents, revocations), controller.catchUp)
        return waitFor(0)
      }
      if (view.mayLackLanes || view.mayLackGroups)
        yield* Upkeep.assignLanes(controller, this.name, view, this.consumer)
      const { running } = view
      const room = controls.roomOf(this.queue, limits, running.length)
      if (room.jobs === 0) return waitFor(Math.min(room.waitMs, nextMs))

      view.lanes.wakeUntil(clock.now())
      const { version } = view.lanes
      const byGroup = groupLimits.running === undefined ? undefined : Planner.countByGroup(running)
      const planning = Planner.plan<Planned>({
        nowMs: clock.now(),
        // One more job than idle workers tells the other nodes that there is work for them.
        limit: Math.min(Math.max(idle + 1, backlog), room.jobs, ledger.jobsMax),
        lanes: view.lanes,
        turns: last.document.turns ?? [],
        roomOf: (group) => controls.roomOf(group, groupLimits, byGroup?.get(group) ?? 0)
      })
      let step = planning.next()
      while (!step.done)
        step = planning.next(yield* Effect.forEach(step.value, this.readLane, unbounded))
      const { jobs, rests } = step.value
      // Such a job may have arrived during the reads, and its group may be paused.
      if (view.mayLackGroups && jobs.some(({ document }) => document.group === undefined))
        return waitFor(0)
      const restAfter = (claimed: ReadonlySet<Planned | undefined>) => {
        for (const { after, lane, untilMs } of rests)
          if (claimed.has(after)) view.lanes.rest(lane, version, untilMs)
      }
      restAfter(new Set([undefined]))
      if (jobs.length === 0) return waitFor(Math.min(view.lanes.nextWakeMs - clock.now(), nextMs))
      const claim = (count: number) =>
        Effect.map(this.claimPlanned(ledger, last, jobs, count), (all) => {
          restAfter(new Set(jobs.slice(0, all.length)))
          return all
        })
      return { ids: idsOf(jobs), waitMs: 0, isBacklog: jobs.length >= backlog, claim }
    }
  )

  private readonly claimPlanned = Effect.fnUntraced(
    { self: this },
    function* (
      this: QueueClaims,
      ledger: Ledger,
      last: Found<Control>,
      planned: ReadonlyArray<Planned>,
      count: number
    ) {
      const { controller, newClaim, self } = this.node
      const [jobs, claim] = [planned.slice(0, count), yield* newClaim]
      const updates = jobs.map((job): SingleOperation => {
        const id = job.document._id
        return { _tag: "UpdateDocument", collection, id, ...fenceOf(job), ...this.leaseOf(claim) }
      })
      const turns = Planner.turnsAfter(jobs, last.document.turns ?? [])
      const fields = { turns, claimer: self, leavesWork: jobs.length < planned.length }
      const entry = yield* ledger.commit(last, jobs, fields, updates)
      if (entry === undefined)
        return yield* Effect.as(Upkeep.reserve(controller, this.queue, self), [])
      return jobs.map(({ document }) => {
        const before = entry.found.find((each) => each.document._id === document._id)?.document
        const held = this.hold((before ?? document) as Job, claim, entry.version, entry.sentMs)
        return ledger.attach(held, entry)
      })
    }
  )

  private readonly nextEarliest = Effect.fnUntraced(
    { self: this },
    function* (this: QueueClaims, backlog: number) {
      const pauseMs = this.wasEarly ? aheadPauseMs : 0
      const filter = { state: "pending", queue: this.queue }
      this.wasEarly = false
      this.sleepsUntilMs = Infinity
      let { found } = yield* this.read(filter, 1)
      const dueMs = (found[0]?.document as Job | undefined)?.at.getTime() ?? Infinity
      // The log time is that of the last applied entry, so it stands still while the log is idle.
      const [logMs, nowMs] = [
        this.node.database.host!.current().time,
        yield* Clock.currentTimeMillis
      ]
      const waitMs = dueMs <= logMs ? 0 : Math.max(pauseMs, dueMs - nowMs)
      this.sleepsUntilMs = waitMs > 0 ? dueMs : Infinity
      if (waitMs > 0) return waitFor(waitMs)
      const at = { $lte: dateOf(Math.max(logMs, nowMs)) }
      if (backlog > 0) ({ found } = yield* this.read({ ...filter, at }, backlog))
      const isBacklog = found.length >= backlog
      return { ids: idsOf(found), waitMs: 0, isBacklog, claim: this.claimEarliest }
    }
  )

  private readonly claimEarliest = Effect.fnUntraced(
    { self: this },
    function* (this: QueueClaims, count: number) {
      if (!this.isReady || this.stoppedMs > 0) return []
      const { controller, newClaim } = this.node
      const [sentMs, claim] = [controller.view.clock.monotonicMs(), yield* newClaim]
      const { found = [], version } = yield* controller.documents.execute({
        _tag: "UpdateDocuments",
        collection,
        filter: { state: "pending", queue: this.queue },
        sort: earliestFirst,
        // Matches only a job whose `at` is at or before the log time.
        due: "at",
        limit: Math.min(count, jobsPerFilterMax),
        ...this.leaseOf(claim),
        returning: "before"
      })
      this.wasEarly = found.length === 0
      return found.map(({ document }) => this.hold(document as Job, claim, version, sentMs))
    }
  )

  private leaseOf(claim: string) {
    const { leaseMs, process } = this.node
    const isSigned = this.consumer.quickTakeover === "always" && process !== undefined
    const set = isSigned ? { claim, worker: { claim, process } } : { claim }
    return { set, inc: { attempts: 1, deliveries: 1 }, ...dueIn(leaseMs) }
  }

  private hold(before: Job, claim: string, version: number, sentMs: number): Held {
    const { attempts, deliveries = 0 } = before
    const job = { ...before, claim, attempts: attempts + 1, deliveries: deliveries + 1 }
    return this.node.hold(job, version, sentMs)
  }

  private read(filter: Fields, limit: number) {
    const query = { collection, filter, sort: earliestFirst }
    return this.node.database.documents.read(query, { ...fromLocalReplica, limit })
  }

  private readonly readLane = ({ lane, limit }: Planner.Read) =>
    Effect.map(this.read({ state: "pending", lane, claim: { $exists: false } }, limit), (page) => ({
      jobs: (page.found as ReadonlyArray<Found<Job>>).map(({ document, rev }) => {
        return { document, rev, lane, dueMs: document.at.getTime() }
      }),
      hasNext: page.next !== undefined
    }))
}

const unbounded = { concurrency: "unbounded" } as const

/** Offers may rewrite an overdue debounced job faster than a claim commits, so its claim takes whatever payload it finds. */
const fenceOf = ({ document: { at, deadline }, lane, rev }: Planned) =>
  deadline === undefined
    ? { ifRev: rev }
    : ({ if: { state: "pending", claim: null, at, lane }, returning: "before" } as const)

const idsOf = (found: ReadonlyArray<Found>) => found.map(({ document }) => (document as Job)._id)

export const createIndexes = Effect.fnUntraced(function* (database: Database["Service"]) {
  for (const index of [jobIndexes.lanes, jobIndexes.claims]) yield* createIndex(database, index)
})
