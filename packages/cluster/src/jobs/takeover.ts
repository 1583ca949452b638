/**
 * Frees the jobs of a process that has exited, without waiting for their leases (WF91).
 *
 * When a job has run for about half a second, its worker _signs_ it with the id of its process. Every runner asks
 * `Processes` about the signers of running jobs, and makes the jobs of one that has exited due. Short jobs thus cost
 * nothing. With `quickTakeover: "always"`, the claim itself signs the job.
 *
 * **Gotchas**
 *
 * A job may be what has ended its process, and the lease gives that node time to restart before the job ends the
 * next (`leases/pure/Poison.ts`). That is why by default a job is not signed at once, and why no
 * signature counts after a crash.
 */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Stream from "effect/Stream"
import { NodeRequests } from "@distri/features/node/NodeRequests"
import { Database } from "@distri/database/node/Database"
import { fromLocalReplica, type Job, Jobs, open } from "../storage/collections.ts"
import { dateOf } from "../storage/envelopes.ts"
import { followJobs } from "./changes.ts"
import type { Outcomes } from "./outcomes.ts"
import { dueIn, earliestFirst } from "./stored.ts"

const tickMs = 200
/** Ticks, and not a time, so that a stalled process proves nothing. */
const ticksBeforeSigning = 3

/** The job stays claimed, as after its lease, but no write of its worker matches. */
const abandonment = { set: { claim: "abandoned" }, unset: ["worker"], ...dueIn(0) }

export const isAbandoned = ({ claim }: Job): boolean => claim === abandonment.set.claim

/** Repeats `step` while `jobs` has any. Returns the latch to open after adding one. */
const tickWhileAny = (jobs: ReadonlyMap<unknown, unknown>, step: Effect.Effect<unknown>) => {
  const hasAny = Latch.makeUnsafe()
  return Effect.suspend(() => {
    if (jobs.size === 0) hasAny.closeUnsafe()
    return Effect.andThen(hasAny.await, Effect.delay(step, tickMs))
  }).pipe(Effect.forever, Effect.forkScoped, Effect.as(hasAny))
}

const all = { concurrency: "unbounded", discard: true } as const

export const makeSigner = Effect.fnUntraced(function* ({ update }: Outcomes) {
  const process = (yield* NodeRequests).processes?.self
  const ticksOf = new Map<Job, number>()
  const sign = (job: Job) =>
    update(job, { set: { worker: { claim: job.claim!, process: process! } } }).pipe(
      Effect.map(() => ticksOf.delete(job)),
      Effect.ignore
    )
  const tick = Effect.suspend(() => {
    ticksOf.forEach((ticks, job) => ticksOf.set(job, ticks + 1))
    const due = [...ticksOf.keys()].filter((job) => ticksOf.get(job)! >= ticksBeforeSigning)
    return Effect.forEach(due, sign, all)
  })
  const hasAny = yield* tickWhileAny(ticksOf, tick)
  return {
    began: (job: Job): void => {
      if (job.deliveries !== 1 || process === undefined) return
      ticksOf.set(job, 0)
      hasAny.openUnsafe()
    },
    ended: (job: Job): void => void ticksOf.delete(job)
  }
})

/** Watches until the scope closes. Returns a function that adds the jobs of a queue that were signed before. */
export const watchSigners = Effect.fnUntraced(function* ({ update }: Outcomes, leaseMs: number) {
  const { host } = yield* Database
  const { processes } = yield* NodeRequests
  const stored = yield* open(Jobs)
  const signed = new Map<string, Job>()

  const free = (job: Job) => Effect.ignore(update(job, abandonment))
  const tick = Effect.suspend(() => {
    for (const { _id, at } of signed.values())
      if (at.getTime() <= host!.current().time) signed.delete(_id)
    const byProcess = Arr.groupBy(signed.values(), ({ worker }) => worker!.process)
    return Effect.forEach(
      Object.entries(byProcess),
      ([process, jobs]) =>
        Effect.when(Effect.forEach(jobs, free, all), processes!.hasExited(process)),
      all
    )
  })
  const hasAny = yield* tickWhileAny(signed, tick)

  const note = (id: string, job: Job | undefined): void => {
    // The field may be left from an earlier claim.
    const isSigned =
      job?.worker !== undefined && job.worker.claim === job.claim && job.deliveries === 1
    if (!isSigned || processes === undefined || job.worker!.process === processes.self)
      return void signed.delete(id)
    signed.set(id, job)
    hasAny.openUnsafe()
  }
  yield* followJobs({
    onChange: ({ after, id }) => note(id, after?.document as Job | undefined),
    // The next renewals tell.
    onMissed: () => {}
  })

  return (queue: string) => {
    const { time } = host!.current()
    const at = { $gt: dateOf(time), $lte: dateOf(time + leaseMs) }
    const filter = { state: "pending", queue, at, worker: { $exists: true } } as const
    return stored
      .stream({ filter, sort: earliestFirst }, { ...fromLocalReplica, limit: 1000 })
      .pipe(
        Stream.runForEach(({ document }) => Effect.sync(() => note(document._id, document))),
        Effect.ignore
      )
  }
})
