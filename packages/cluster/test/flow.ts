/** A queue with flow control for tests, whose jobs record when they run. */
import { Client, Database, ListJobs, SteerQueue } from "@distri/core"
import { Array, Clock, Effect, Latch, Schema } from "effect"
import { Queue } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { summary } from "./runners.ts"

interface Run {
  readonly job: string
  readonly attempts: number
  readonly startMs: number
  endMs: number
}

/** The group of a job is its first letter. */
export const byLetter = (job: string) => job[0]!
export const jobsOf = (group: string, count: number) => Array.makeBy(count, (at) => group + at)
const nowMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

export const makeCalls = (options: Queue.QueueOptions<string> = {}, runs: Array<Run> = []) => {
  const Calls = Queue.make("calls", Schema.String, options)
  const consume = (
    work: (job: string, attempts: number) => Effect.Effect<unknown, unknown> = () => Effect.void,
    given?: Queue.ConsumeOptions
  ) =>
    Calls.consume(function* (job, { attempts }) {
      const run = { job, attempts, startMs: yield* nowMs, endMs: Infinity }
      runs.push(run)
      yield* Effect.ensuring(
        work(job, attempts),
        Effect.map(nowMs, (ms) => void (run.endMs = ms))
      )
    }, given)
  const ofGroup = (group: string) => runs.filter(({ job }) => job.startsWith(group))
  const peak = (covers: (run: Run, atMs: number) => boolean, group: string) =>
    Math.max(
      ...ofGroup(group).map(
        ({ startMs }) =>
          ofGroup(group).filter((run) => run.startMs <= startMs && covers(run, startMs)).length
      )
    )
  return {
    Calls,
    runs,
    consume,
    offer: (jobs: ReadonlyArray<string>, given?: Queue.OfferOptions) =>
      Effect.forEach(jobs, (job) => Calls.offer(job, { id: job, ...given }), { concurrency: 100 }),
    started: () => runs.map(({ job }) => job),
    until: (count: number) => eventually(Effect.void, () => runs.length >= count),
    mostRunning: (group = "") => peak((run, atMs) => atMs < run.endMs, group),
    mostStarts: (perMs: number, group = "") =>
      peak((run, atMs) => atMs - run.startMs < perMs, group)
  }
}

/** Keeps this node's claims in the network until `mayArrive` opens. */
export const delayClaims = Database.useSync(({ documents }) => {
  const [isSent, mayArrive] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const { execute } = documents
  const delayed: typeof execute = (command, given) =>
    JSON.stringify(command).includes(`"deliveries":1`)
      ? Effect.andThen(Effect.andThen(isSent.open, mayArrive.await), execute(command, given))
      : execute(command, given)
  Object.assign(documents, { execute: delayed })
  return { isSent, mayArrive }
})

export const steerQueue = (action: "pause" | "resume", group?: string) =>
  Client.use(({ call }) => call(SteerQueue, { queue: "calls", action, ...(group && { group }) }))

export const pending = Client.use(({ call }) =>
  Effect.map(call(ListJobs, { queue: "calls", state: "pending" }), ({ jobs }) => jobs)
)

export const queueSummary = Effect.map(summary, ({ queues }) => queues[0]!)
