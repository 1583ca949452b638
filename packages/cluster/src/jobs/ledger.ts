/**
 * Commits the planned claims of one queue, and counts them towards its rates (WF95, WF96). A claim whose handler
 * never starts is refunded (WF109).
 *
 * A claim commits on condition that the queue's `claims` document has not changed, and changes that document. So a plan
 * that commits has counted all earlier claims, and whatever else has happened since can only have made more room.
 */
import type { Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { isObsolete } from "../storage/collections.ts"
import { claimOn, type Control, historyOf, type Limits, updateOfClaims } from "./controls.ts"
import type { Controller } from "./controlsView.ts"
import type { Held } from "./leases.ts"
import { limitsRunning, type Policy, ratesOf } from "./policy.ts"
import { groupOf } from "./pure/Lanes.ts"
import { countByGroup } from "./pure/Planner.ts"
import * as Rate from "./pure/Rate.ts"
import type { QueueView } from "./queueView.ts"
import * as Slots from "./slots.ts"
import { isSuspect } from "./stored.ts"

const operationsMax = 100
/** A group's history expires by log time, which may be this far ahead (RL24). */
const expiryMarginMs = 60_000
/** A refund that keeps losing against claims is dropped, which only lowers the rate. */
const refundTriesMax = 20

export interface Parts {
  readonly name: string
  readonly controller: Controller
  readonly view: QueueView
  readonly policy: Policy
}

/** A committed claim. Its jobs must start within `windowMs` of the monotonic time `sentMs`. */
interface Entry {
  readonly version: number
  /** What its updates have asked to be returned. */
  readonly found: ReadonlyArray<Found>
  /** Its log time, if it counts towards a rate. */
  readonly atMs: number | undefined
  readonly sentMs: number
  readonly windowMs: number
}

export class Ledger {
  /** The most jobs in one claim. Each is an operation, and so is each group with a rate. */
  readonly jobsMax: number
  private readonly parts: Parts
  private readonly window: Rate.StartWindow
  /** By scope: the claims that await their refund. */
  private readonly refunds = new Map<string, Array<Entry>>()
  private readonly refunding = Semaphore.makeUnsafe(1)

  constructor(parts: Parts) {
    this.parts = parts
    const hasGroupRates = parts.policy.groupLimits.rates.length > 0
    this.jobsMax = Math.floor((operationsMax - 1) / (hasGroupRates ? 2 : 1))
    this.window = new Rate.StartWindow(ratesOf(parts.policy))
  }

  /** Counts `jobs` towards the rates, in one commit with `updates`. Undefined after a conflict. */
  readonly commit = Effect.fnUntraced(
    { self: this },
    function* (
      this: Ledger,
      last: Found<Control>,
      jobs: ReadonlyArray<{ readonly lane?: string }>,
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
      const records = [
        {
          ...ofQueue,
          ...claimOn(view.queue, last),
          set: { ...ofQueue.set, ...fields },
          unset: ["reservedBy"]
        },
        ...Array.from(groups, ([group, count]) => ({
          ...this.recordOf(group, policy.groupLimits, count, windowMs),
          currentDate: { latestAt: 0, expiresAt: keepMs + expiryMarginMs },
          upsert: true
        }))
      ]
      const timed = records.findIndex((record) => "currentDate" in record)
      const operations = [
        ...records.map((record, at) => (at === timed ? { ...record, returning: "after" } : record)),
        ...updates
      ] as ReadonlyArray<SingleOperation>
      const sentMs = controls.clock.monotonicMs()
      return yield* documents.execute({ _tag: "Batch", operations }).pipe(
        Effect.map(({ found = [], version }): Entry => {
          const atMs = (found[0]?.document as Control | undefined)?.latestAt?.getTime()
          return { version, found, atMs, sentMs, windowMs }
        }),
        Effect.catchIf(isObsolete, () => Effect.as(catchUp, undefined))
      )
    }
  )

  /** Lets the worker of a job that `entry` has claimed check the limits, and ask for a refund. */
  attach(held: Held, entry: Entry): Held {
    held.mayStart = () => this.mayStart(held, entry)
    if (limitsRunning(this.parts.policy)) held.slot ??= Slots.make(this.parts, held)
    if (entry.atMs !== undefined) held.refund = Effect.suspend(() => this.refund(held, entry))
    return held
  }

  private refund(held: Held, entry: Entry): Effect.Effect<void> {
    const { policy, view } = this.parts
    held.refund = undefined
    const scopes = [
      [view.queue, policy.limits],
      [groupOf(held.job.lane!), policy.groupLimits]
    ] as const
    const refunds = scopes.map(([scope, { rates }]) => {
      if (rates.length === 0) return Effect.void
      this.refunds.set(scope, [...(this.refunds.get(scope) ?? []), entry])
      return this.refunding.withPermit(this.storeRefunds(scope, rates))
    })
    return Effect.ignore(Effect.all(refunds, { mode: "result" }))
  }

  /** One write for all refunds that have gathered meanwhile. */
  private readonly storeRefunds = Effect.fnUntraced(
    { self: this },
    function* (this: Ledger, scope: string, rates: Limits["rates"]) {
      const { catchUp, documents, view: controls } = this.parts.controller
      const entries = this.refunds.get(scope) ?? []
      this.refunds.delete(scope)
      const perMs = Math.max(...rates.map((rate) => rate.perMs))
      for (let tries = 0; tries < refundTriesMax && entries.length > 0; tries++) {
        yield* catchUp
        const stored = controls.claimsOf(scope)
        // An older claim may have left the history.
        const counted = entries.filter(
          ({ sentMs }) => controls.clock.monotonicMs() - sentMs < perMs
        )
        if (stored?.document.latest === undefined || counted.length === 0) return
        const history = counted.reduce(
          (rest, { atMs, windowMs }) => Rate.refund(rest, atMs!, windowMs),
          historyOf(stored.document)
        )
        const set = { history: history.slice(0, -1), "latest.count": history.at(-1)![1] }
        const isStored = yield* documents
          .execute({ ...updateOfClaims(scope), ifRev: stored.rev, set })
          .pipe(
            Effect.as(true),
            Effect.catchIf(isObsolete, () => Effect.succeed(false))
          )
        if (isStored) return
      }
    }
  )

  private mayStart(held: Held, { sentMs, windowMs }: Entry): Effect.Effect<boolean> {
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

  private isCurrent({ rev }: Found<Control>): boolean {
    const { controller, view } = this.parts
    const { mirror } = controller.view
    return mirror.isLoaded && view.isLoaded && controller.view.claimsOf(view.queue)?.rev === rev
  }

  private recordOf(scope: string, { rates }: Limits, count: number, windowMs: number) {
    const { controller, name } = this.parts
    const update = updateOfClaims(scope)
    if (rates.length === 0) return { ...update, set: { name } }
    const earlier = historyOf(controller.view.claimsOf(scope)?.document)
    const history = Rate.compact(rates, earlier, (at) => controller.view.clock.ageOf(at))
    const set = { name, history, latest: { count, windowMs } }
    return { ...update, set, currentDate: { latestAt: 0 } }
  }

  /** A suspect always misses its window, because it waits for its trial (WF13). So it waits for another. */
  private readonly countAgain = Effect.fnUntraced(
    { self: this },
    function* (this: Ledger, held: Held) {
      const { job, lost } = held
      const { controller, policy, view } = this.parts
      const { view: controls } = controller
      while (!lost.isOpen()) {
        if (held.refund) yield* held.refund
        const last = controls.claimsOf(view.queue)
        if (last === undefined || !this.isCurrent(last)) return false
        const waitMs = Math.max(
          controls.rateRoomOf(view.queue, policy.limits.rates).waitMs,
          controls.rateRoomOf(groupOf(job.lane!), policy.groupLimits.rates).waitMs
        )
        if (waitMs > 0) yield* Effect.timeoutOption(lost.await, waitMs)
        else {
          const sent = yield* this.commit(last, [job], {}, [])
          const delayMs = controls.clock.monotonicMs() - (sent?.sentMs ?? 0)
          if (sent) this.attach(held, sent)
          if (sent && this.window.admits(delayMs, sent.windowMs)) return true
        }
      }
      return false
    },
    Effect.orElseSucceed(() => false)
  )
}
