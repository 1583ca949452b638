/**
 * Commits the planned claims of one queue, and counts them towards its rates (WF95, WF96).
 *
 * A claim commits on condition that the queue's `claims` document has not changed, and changes that document. So a plan
 * that commits has counted all earlier claims, and whatever else has happened since can only have made more room.
 */
import type { Found } from "@distri/core/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import { hasReason } from "../storage/collections.ts"
import { type Control, historyOf, type Limits, updateOfClaims } from "./controls.ts"
import type { Controller } from "./controlsView.ts"
import type { Held } from "./leases.ts"
import { type Policy, ratesOf } from "./policy.ts"
import { groupOf } from "./pure/Lanes.ts"
import { countByGroup } from "./pure/Planner.ts"
import * as Rate from "./pure/Rate.ts"
import type { QueueView } from "./queueView.ts"
import { isSuspect } from "./stored.ts"

const operationsMax = 100
/** A group's history expires by log time, which may be this far ahead (RL24). */
const expiryMarginMs = 60_000
const isConflict = hasReason("RevisionMismatch", "DocumentNotFound")

interface Parts {
  readonly name: string
  readonly controller: Controller
  readonly view: QueueView
  readonly policy: Policy
}

/** A committed claim. Its jobs must start within `windowMs` of the monotonic time `sentMs`. */
interface Entry {
  readonly version: number
  readonly sentMs: number
  readonly windowMs: number
}

export class Ledger {
  /** The most jobs in one claim. Each is an operation, and so is each group with a rate. */
  readonly jobsMax: number
  private readonly parts: Parts
  private readonly window: Rate.StartWindow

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
        Effect.map(({ version }): Entry => ({ version, sentMs, windowMs })),
        Effect.catchIf(isConflict, () => Effect.as(catchUp, undefined))
      )
    }
  )

  /** Whether the limits still allow the start of a job that `entry` has claimed. */
  mayStart(held: Held, { sentMs, windowMs }: Entry): Effect.Effect<boolean> {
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
    function* (this: Ledger, { job, lost }: Held) {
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
          const sent = yield* this.commit(last, [job], {}, [])
          const delayMs = controls.clock.monotonicMs() - (sent?.sentMs ?? 0)
          if (sent && this.window.admits(delayMs, sent.windowMs)) return true
        }
      }
      return false
    },
    Effect.orElseSucceed(() => false)
  )
}
