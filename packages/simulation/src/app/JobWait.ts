/**
 * Decides how far a check sets the clocks ahead to run delayed jobs, and when it has waited enough (SIM51, SIM79).
 *
 * Recurring work never ends, so the wait is only for the *awaited* jobs and schedules: those that a queue has when the
 * wait first sees any. A later delayed job or occurrence counts as *recurring*. It runs whenever a skip makes it due,
 * and in a limited wait it gets skips of its own, since some documents appear only after repeated failures.
 */

export interface PendingJob {
  readonly queue: string
  readonly id: string
  /** The stored due time, which tells a job from its successor of the same id. */
  readonly atMs: number
  /** The time until it may start, or until its lease ends. */
  readonly inMs: number
  readonly attempts: number
  readonly hasFailed: boolean
  /** Whether its latest request met an unavailable server, so that its retries can show no bug. */
  readonly hasHitOutage: boolean
  readonly isRunning: boolean
}

export interface ActiveSchedule {
  readonly queue: string
  readonly id: string
  readonly atMs: number
  readonly inMs: number
  /** Set if it runs every missed occurrence: the time between two of them. */
  readonly catchUpMs: number | undefined
}

export type Decision =
  /** Jobs are running or about to start. */
  | { readonly _tag: "Busy" }
  | { readonly _tag: "Skip"; readonly ms: number }
  | { readonly _tag: "Done" }

export const pollMs = 500
/** The default. After a crash, a due job may wait this long for its worker. */
const leaseMs = 10_000
const recurringSkipsMax = 12
/** After this many recurring jobs, one skip covers all remaining delays. */
const recurringJobsCheap = 60
/** After this many, the wait ends even if a backlog is left. */
const recurringJobsMax = 400
/** The retries of this many recurring jobs per queue are awaited, which finds a handler that always fails. */
const recurringRetriesMax = 3

type Work = PendingJob | ActiveSchedule

const keyOf = ({ id, queue }: Pick<Work, "id" | "queue">) => JSON.stringify([queue, id])
const instanceOf = (work: Work) => `${keyOf(work)} ${work.atMs}`

export class JobWait {
  private readonly queues = new Set<string>()
  private readonly awaited = new Set<string>()
  private readonly recurring = new Set<string>()
  private readonly retried = new Map<string, Set<string>>()
  private skips = 0
  private recurringJobs = 0
  /** How much further the clocks may be set ahead. */
  private leftMs: number
  private still = { states: "", ms: 0 }

  constructor(withinMs = Infinity) {
    this.leftMs = withinMs
  }

  /** Called every `pollMs`. */
  decide(jobs: ReadonlyArray<PendingJob>, schedules: ReadonlyArray<ActiveSchedule>): Decision {
    if (this.recurringJobs >= recurringJobsMax) return { _tag: "Done" }
    this.classify(jobs, schedules)
    const recurring = jobs.filter((job) => this.isRecurring(job))
    const others = jobs.filter((job) => !this.isRecurring(job))
    const awaited = [...others, ...schedules.filter((each) => this.awaited.has(instanceOf(each)))]
    const decision: Decision = this.isBusy(others)
      ? { _tag: "Busy" }
      : this.skip(awaited, [...recurring, ...schedules])
    const passingMs = pollMs + (decision._tag === "Skip" ? decision.ms : 0)
    const starting = [...recurring, ...schedules].filter(
      ({ inMs }) => inMs > 0 && inMs <= passingMs
    )
    this.recurringJobs += starting.length
    return decision
  }

  private classify(jobs: ReadonlyArray<PendingJob>, schedules: ReadonlyArray<ActiveSchedule>) {
    const unseen = [...jobs, ...schedules].filter(({ queue }) => !this.queues.has(queue))
    for (const work of unseen) {
      this.queues.add(work.queue)
      this.awaited.add(instanceOf(work))
    }
    const scheduled = new Set(schedules.map(keyOf))
    for (const job of jobs) {
      const isOccurrence = scheduled.has(keyOf({ ...job, id: job.id.replace(/@[^@]*$/, "") }))
      const isSuccessor = job.attempts === 0 && job.inMs > 0 && !this.awaited.has(instanceOf(job))
      if (isOccurrence || isSuccessor) this.recurring.add(keyOf(job))
      const retried = this.retried.get(job.queue) ?? new Set()
      const isSuspect = job.hasFailed && !job.hasHitOutage && this.recurring.has(keyOf(job))
      if (isSuspect && retried.size < recurringRetriesMax)
        this.retried.set(job.queue, retried.add(job.id))
    }
  }

  private isRecurring(job: PendingJob): boolean {
    if (job.hasHitOutage && this.recurringJobs >= recurringJobsCheap) return true
    return (
      this.recurring.has(keyOf(job)) && !(job.hasFailed && this.retried.get(job.queue)?.has(job.id))
    )
  }

  private isBusy(jobs: ReadonlyArray<PendingJob>): boolean {
    const states = jobs.map(({ attempts, id, inMs }) => [id, attempts, inMs > 0]).join()
    this.still = { states, ms: states === this.still.states ? this.still.ms + pollMs : 0 }
    // A job stays due if it has no consumer, or waits for another of its key.
    return jobs.some(({ inMs, isRunning }) => isRunning || (inMs <= 0 && this.still.ms < leaseMs))
  }

  /** A skip covers only similar delays, so that a reminder still runs before the expiry that it announces. */
  private skip(awaited: ReadonlyArray<Work>, recurring: ReadonlyArray<Work>): Decision {
    const delaysOf = (all: ReadonlyArray<Work>) =>
      all.map(({ inMs }) => inMs).filter((inMs) => inMs > 0 && inMs <= this.leftMs)
    let delays = delaysOf(awaited)
    const isCheap = this.recurringJobs < recurringJobsCheap
    // Without a limit, the skips for a monthly schedule would expire all documents.
    const wantsMore = isCheap && this.skips < recurringSkipsMax && this.leftMs < Infinity
    if (delays.length === 0 && wantsMore) delays = delaysOf(recurring)
    if (delays.length === 0) return { _tag: "Done" }
    const horizonMs = isCheap ? 2 * Math.min(...delays) + 60_000 : Infinity
    const ms = Math.max(...delays.filter((inMs) => inMs <= horizonMs))
    this.skips += 1
    this.leftMs -= ms
    return { _tag: "Skip", ms }
  }
}
