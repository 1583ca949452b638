/**
 * Claims the jobs of one queue with lanes, within its limits (WF95, WF96).
 *
 * A node plans a claim on its replica, and commits it on condition that the queue's `claims` document has not changed.
 * Every such claim changes that document. So a plan that commits has counted all earlier claims, and whatever else has
 * happened since can only have made more room.
 */
import type { ReadError, WriteError } from "@distri/core/database/protocol/DatabaseError"
import type { Found } from "@distri/core/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import { hasReason, ignoreObsolete, type Job, Jobs } from "../storage/collections.ts"
import { claimOf, type Claims, isSuspect } from "./outcomes.ts"
import type { Held } from "./leases.ts"
import * as Contention from "./pure/Contention.ts"
import { groupOf, priorities, priorityOf } from "./pure/Lanes.ts"
import * as Rate from "./pure/Rate.ts"
import { claimsIdOf, type Control, Controls, historyOf, type Limits } from "./controls.ts"
import type { Controller } from "./controlsView.ts"
import * as Plan from "./pure/Planner.ts"
import { type Policy, ratesOf } from "./policy.ts"
import { countByGroup, type QueueView } from "./queueView.ts"
import * as Upkeep from "./upkeep.ts"

const { collection } = Controls
const operationsMax = 100
/** A group's history expires by log time, which may be this far ahead (RL24). */
const expiryMarginMs = 60_000
const isConflict = hasReason("RevisionMismatch", "DocumentNotFound")

export interface Parts {
  readonly name: string
  /** The name of this node. */
  readonly self: string
  readonly leaseMs: number
  readonly controller: Controller
  readonly claims: Claims
  readonly view: QueueView
  readonly policy: Policy
  /** The group of a job that was offered without one. */
  readonly groupOfJob: (job: Job) => Effect.Effect<string | undefined>
}

/** The next jobs that the limits allow. Without any, ask again after a change, or after `waitMs`. */
export interface Candidates {
  readonly ids: ReadonlyArray<string>
  readonly waitMs: number
  /** Takes the first `count` jobs, or none if another node has been first. */
  readonly claim: (count: number) => Effect.Effect<ReadonlyArray<Held>, ReadError | WriteError>
}

const waitFor = (waitMs: number): Candidates => ({
  ids: [],
  waitMs,
  claim: () => Effect.succeed([])
})

export class LaneClaims {
  readonly parts: Parts
  /** The most jobs in one claim. Each is an operation, and so is each group with a rate. */
  readonly jobsMax: number
  private readonly window: Rate.StartWindow

  constructor(parts: Parts) {
    this.parts = parts
    const hasGroupRates = parts.policy.groupLimits.rates.length > 0
    this.jobsMax = Math.floor((operationsMax - 1) / (hasGroupRates ? 2 : 1))
    this.window = new Rate.StartWindow(ratesOf(parts.policy))
  }

  readonly next = Effect.fnUntraced({ self: this }, function* (this: LaneClaims, wanted: number) {
    const { controller, leaseMs, policy, self, view } = this.parts
    const { documents, view: controls } = controller
    const { clock } = controls
    const last = controls.claimsOf(view.queue)!
    const turnMs = Contention.waitMsOf(last.document, self, clock.monotonicMs() - last.seenMs)
    if (turnMs > 0) return waitFor(turnMs)
    const { nextMs, revocations } = Upkeep.findLapsed(view, clock, leaseMs)
    if (revocations.length > 0) {
      yield* Effect.andThen(Upkeep.revoke(documents, revocations), controller.catchUp)
      return waitFor(0)
    }
    if (view.mayLackLanes) {
      view.mayLackLanes = false
      yield* Upkeep.assignLanes(documents, this.parts).pipe(
        Effect.onError(() => Effect.sync(() => void (view.mayLackLanes = true)))
      )
    }
    const room = controls.roomOf(view.queue, policy.limits, view.claimed.all.size)
    if (room.jobs === 0) return waitFor(Math.min(room.waitMs, nextMs))
    view.lanes.wakeUntil(clock.now())
    const turns = last.document.turns ?? []
    const plan = yield* Plan.make(
      { documents, controls, view, groupLimits: policy.groupLimits, turns },
      Math.min(wanted, room.jobs, this.jobsMax)
    )
    if (plan.jobs.length === 0)
      return waitFor(Math.min(view.lanes.nextWakeMs - clock.now(), nextMs))
    const ids = plan.jobs.map(({ document }) => document._id)
    return { ids, waitMs: 0, claim: (count) => this.claim(last, plan, count) } as Candidates
  })

  private readonly claim = Effect.fnUntraced(
    { self: this },
    function* (this: LaneClaims, last: Found<Control>, plan: Plan.Plan, count: number) {
      const { claims, controller, self, view } = this.parts
      const jobs = plan.jobs.slice(0, count)
      const turns = priorities.map(
        (priority) =>
          jobs.findLast(({ document }) => priorityOf(document.lane!) === priority)?.document.lane ??
          last.document.turns?.[priority - 1] ??
          ""
      )
      const claim = yield* claims.newClaim
      const updates = jobs.map(({ document: { _id: id }, rev: ifRev }): SingleOperation => {
        const changes = claimOf(claim, this.parts.leaseMs)
        return { _tag: "UpdateDocument", collection: Jobs.collection, id, ifRev, ...changes }
      })
      const fields = { turns, claimer: self, leavesWork: jobs.length < plan.jobs.length }
      const committed = yield* this.commit(last, jobs, fields, updates)
      if (committed === undefined) {
        const winner = controller.view.claimsOf(view.queue)
        if (winner && Contention.shouldReserve(winner.document)) yield* this.reserve()
        return []
      }
      plan.onClaimed(jobs)
      return jobs.map(({ document }) => {
        const held = claims.holdClaimed(document, claim, committed.version, committed.sentMs)
        held.mayStart = () => this.mayStart(held, committed)
        return held
      })
    }
  )

  /** Counts `jobs` towards the rates, in one commit with `updates`. Undefined after a conflict. */
  private readonly commit = Effect.fnUntraced(
    { self: this },
    function* (
      this: LaneClaims,
      last: Found<Control>,
      jobs: ReadonlyArray<Pick<Found<Job>, "document">>,
      fields: Partial<Control>,
      updates: ReadonlyArray<SingleOperation>
    ) {
      const { controller, policy, view } = this.parts
      const { catchUp, documents, view: controls } = controller
      // A view that is being loaded again may have lacked some claims.
      if (!this.isCurrent(last)) return undefined
      const windowMs = this.window.ms
      const ofQueue = this.recordOf(view.queue, policy.limits, jobs.length, windowMs)
      const groups = policy.groupLimits.rates.length === 0 ? [] : countByGroup(jobs)
      const keepMs = Math.max(...policy.groupLimits.rates.map(({ perMs }) => perMs))
      const operations: ReadonlyArray<SingleOperation> = [
        { ...ofQueue, ifRev: last.rev, set: { ...ofQueue.set, ...fields }, unset: ["reservedBy"] },
        ...Array.from(groups, ([group, count]) => ({
          ...this.recordOf(group, policy.groupLimits, count, windowMs),
          currentDate: { latestAt: 0, expiresAt: keepMs + expiryMarginMs },
          upsert: true
        })),
        ...updates
      ]
      const sentMs = controls.clock.monotonicMs()
      return yield* documents.execute({ _tag: "Batch", operations }).pipe(
        Effect.map(({ version }) => ({ version, sentMs, windowMs })),
        Effect.catchIf(isConflict, () => Effect.as(catchUp, undefined))
      )
    }
  )

  private isCurrent({ rev }: Found<Control>): boolean {
    const { controller, view } = this.parts
    const { mirror } = controller.view
    return mirror.isLoaded && view.isLoaded && controller.view.claimsOf(view.queue)?.rev === rev
  }

  private recordOf(scope: string, { rates }: Limits, count: number, windowMs: number) {
    const { controller, name } = this.parts
    const update = { _tag: "UpdateDocument", collection, id: claimsIdOf(scope) } as const
    if (rates.length === 0) return { ...update, set: { name } }
    const earlier = historyOf(controller.view.claimsOf(scope)?.document)
    const history = Rate.compact(rates, earlier, (at) => controller.view.clock.ageOf(at))
    const set = { name, history, latest: { count, windowMs } }
    return { ...update, set, currentDate: { latestAt: 0 } }
  }

  private reserve() {
    const { controller, self, view } = this.parts
    const id = claimsIdOf(view.queue)
    const changes = { if: { reservedBy: null }, set: { reservedBy: self } }
    return ignoreObsolete(
      controller.documents.execute({ _tag: "UpdateDocument", collection, id, ...changes })
    )
  }

  private mayStart(held: Held, { sentMs, windowMs }: { sentMs: number; windowMs: number }) {
    const { controller, policy, view } = this.parts
    // A job that was withdrawn meanwhile has freed its slot.
    if (view.claimed.all.get(held.job._id)?.document.claim !== held.job.claim)
      return Effect.succeed(false)
    if (ratesOf(policy).length === 0) return Effect.succeed(true)
    const delayMs = controller.view.clock.monotonicMs() - sentMs
    return isSuspect(held.job) && delayMs > windowMs
      ? this.countAgain(held)
      : Effect.succeed(this.window.admits(delayMs, windowMs))
  }

  /** A suspect always misses its window, because it waits for its trial (WF13). So it waits for another. */
  private readonly countAgain = Effect.fnUntraced(
    { self: this },
    function* (this: LaneClaims, { job, lost }: Held) {
      const { controller, policy, view } = this.parts
      const { view: controls } = controller
      while (!lost.isOpen()) {
        const last = controls.claimsOf(view.queue)
        if (last === undefined || !this.isCurrent(last)) return false
        const waitMs = Math.max(
          controls.rateRoomOf(view.queue, policy.limits.rates).waitMs,
          controls.rateRoomOf(groupOf(job.lane!), policy.groupLimits.rates).waitMs
        )
        if (waitMs > 0) yield* Effect.timeoutOption(lost.await, waitMs)
        else {
          const sent = yield* this.commit(last, [{ document: job }], {}, [])
          const delayMs = controls.clock.monotonicMs() - (sent?.sentMs ?? 0)
          if (sent && this.window.admits(delayMs, sent.windowMs)) return true
        }
      }
      return false
    },
    Effect.orElseSucceed(() => false)
  )
}
