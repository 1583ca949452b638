/**
 * Lets the workflows, jobs and consumers of a run come to their end, and reports those that do not (SIM30).
 *
 * Idle simulated time is costly, so a long sleep is reached by setting all wall clocks ahead. Only work that exists
 * at the start is awaited: a cron job would start more for ever.
 * Call this only while no fault touches the node; see `operator.ts`.
 */
import * as Consumers from "@distri/features/topics/ConsumerServices"
import type { Job, JobState, Run, RunDetail } from "@distri/features/admin/services/Work"
import * as Workflows from "@distri/features/admin/services/WorkflowServices"
import type { Database } from "@distri/database/node/Database"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import type * as Rpc from "effect/rpc/Rpc"
import { JobWait, type PendingJob, pollMs } from "./JobWait.ts"
import { type Ask, operatorOf, patienceMs } from "./operator.ts"
import { activeSchedules } from "./schedules.ts"
import { avoidBacklog, awaitIdle, wakeSchedules } from "./skips.ts"

export interface Options {
  /** Of a node that runs. */
  readonly database: Database["Service"]
  /** Shifts the wall clocks of all machines. */
  readonly skipAhead: (ms: number) => void
  /** The workflows that may wait for ever. */
  readonly mayWait: ReadonlyArray<string>
  /** Whether a job may fail permanently, because a server that it calls is unavailable. */
  readonly hasHitOutage?: (queue: string, id: string) => boolean
  /** Called if delayed jobs cannot be reached, because others are always running. */
  readonly onCutShort?: () => void
}

type MayNotSkip = Omit<Options, "skipAhead"> & Partial<Options>

/** One run, job, message or consumer that cannot go on. */
export interface Problem {
  readonly rule: "WorkflowDefect" | "WorkflowStuck" | "WorkHeld" | "JobFailed" | "ConsumerStuck"
  /** Such as `the workflow Fulfil`. */
  readonly of: string
  readonly id: string
  readonly what: string
  /** The program's own words, which may quote stored data. */
  readonly cause?: string | undefined
  readonly cure: string
}

/** A replay of a held run, or a signal on its way, needs this long to show. */
const quietMs = 2000
const skipsMax = 24
const totalMs = 300_000
/** So many sleeping runs decide how far one skip goes. */
const sampleSize = 20
const pageSize = 1000

export const finishWorkflows = (options: Options) => Effect.map(finishWork(options), firstOf)

/** The first problem, with the number of those like it. */
const firstOf = (problems: ReadonlyArray<Problem>) => {
  const [first] = problems
  if (first === undefined) return undefined
  const others =
    problems.filter(({ of, rule }) => rule === first.rule && of === first.of).length - 1
  const { cause, cure, id, of, rule, what } = first
  const more = others > 0 ? ` (and ${others} more)` : ""
  const detail = `${of}, id ${id}${more}, ${what}${cause ? `: ${cause}` : ""}\n${cure}`
  return { rule: rule as string, detail }
}

/** All problems, once the work has ended or stands still. Without `skipAhead`, sleeping runs are left asleep. */
export const finishWork = Effect.fnUntraced(function* (options: MayNotSkip) {
  const ask = yield* operatorOf(options.database)
  const ofRunners = yield* finishRuns(ask, options).pipe(
    Effect.catchTag("NoRunner", () => Effect.succeed([])),
    Effect.orDie
  )
  return [...ofRunners, ...(yield* stuckConsumers(ask))]
}, Effect.scoped)

/** Sets the clocks ahead, by at most `withinMs`, until the delayed jobs have ended; see `JobWait.ts`. */
export const runDelayedJobs = Effect.fnUntraced(
  function* (options: Options, withinMs?: number) {
    const { database, onCutShort, skipAhead } = options
    const ask = yield* operatorOf(database)
    const wait = new JobWait(withinMs)
    let wasDone = false
    for (let ms = 0; ms < totalMs / 2; ms += pollMs) {
      const pending = yield* listJobs(ask, "pending")
      const nowMs = yield* Clock.currentTimeMillis
      const jobs = pending.map((job) => pendingOf(job, nowMs, options))
      const decision = wait.decide(jobs, activeSchedules(database.host!.current(), nowMs))
      if (decision._tag !== "Busy") {
        const problem = firstOf(yield* endedBadly(ask, options))
        if (problem !== undefined) return problem
        if (decision._tag === "Skip") yield* avoidBacklog(ask, database, decision.ms)
        const changes = yield* awaitIdle(database)
        if (changes === undefined) return void (decision._tag === "Skip" && onCutShort?.())
        if (decision._tag === "Skip") {
          skipAhead(decision.ms)
          yield* wakeSchedules(database)
        } else if (changes === 0 || wasDone) return undefined
        // The last recurring jobs may have failed, or started others.
        wasDone = decision._tag === "Done"
      }
      yield* Effect.sleep(pollMs)
    }
    return undefined
  },
  Effect.catchTag("NoRunner", () => Effect.undefined),
  Effect.orDie,
  Effect.scoped
)

const pendingOf = (job: Job, nowMs: number, { hasHitOutage }: Options): PendingJob => ({
  ...job,
  atMs: job.at.getTime(),
  inMs: (job.waitsUntil ?? job.at).getTime() - nowMs,
  hasFailed: job.cause !== undefined,
  hasHitOutage: hasHitOutage?.(job.queue, job.id) === true,
  isRunning: job.isRunning === true
})

const listRuns = Effect.fnUntraced(function* (
  ask: Ask,
  query: Rpc.Payload<typeof Workflows.ListRuns>
) {
  const all: Array<Run> = []
  let cursor: string | undefined
  do {
    const page = yield* ask(Workflows.ListRuns, {
      ...query,
      limit: pageSize,
      ...(cursor && { cursor })
    })
    all.push(...page.runs)
    cursor = page.next
  } while (cursor !== undefined)
  return all
})

const keyOf = ({ id, workflow }: Run) => `${workflow}/${id}`

const describe = (ask: Ask, { id, workflow }: Run) =>
  Effect.orElseSucceed(ask(Workflows.DescribeRun, { workflow, id }), () => undefined)

const openSteps = (run: RunDetail | undefined) =>
  run?.steps.filter(({ state }) => state === "running" || state === "suspended") ?? []

/** When the last of the sampled runs wakes. */
const lastWakeMs = Effect.fnUntraced(function* (ask: Ask, runs: ReadonlyArray<Run>) {
  const times: Array<number> = []
  for (const run of runs) {
    if (times.length >= sampleSize) break
    for (const { endedAt, kind } of openSteps(yield* describe(ask, run)))
      if (kind === "sleep" && endedAt !== undefined) times.push(endedAt.getTime())
  }
  return Math.max(0, ...times)
})

const monotonicMs = Effect.map(Clock.monotonicTimeNanos, (nanos) => Number(nanos / 1_000_000n))

const finishRuns = Effect.fnUntraced(function* (ask: Ask, options: MayNotSkip) {
  const { database, mayWait, skipAhead } = options
  const listOpen = listRuns(ask, { states: ["running", "suspended", "waiting", "set-aside"] })
  let open = yield* listOpen
  const awaited = new Set(open.map(keyOf))
  const problems = new Map<string, Problem>()
  // Also before each skip, after which `keepFinished` deletes what has ended.
  const noteEnded = Effect.map(endedBadly(ask, options), (all) =>
    all.forEach((each) => problems.set(`${each.of}/${each.id}`, each))
  )
  const startMs = yield* monotonicMs
  let [changedMs, skips, seen, isWaking] = [startMs, 0, "", false]
  while (open.length > 0) {
    const nowMs = yield* monotonicMs
    const states = open.map(({ state }) => state).join()
    if (states !== seen) [seen, changedMs] = [states, nowMs]
    if (nowMs - changedMs > patienceMs || nowMs - startMs > totalMs) break
    const isBusy = open.some(({ state }) => state === "running")
    if (nowMs - changedMs >= (isBusy ? patienceMs / 2 : quietMs)) {
      if (skipAhead === undefined || skips === skipsMax) break
      const wakeMs = yield* lastWakeMs(
        ask,
        open.filter(({ state }) => state === "suspended")
      )
      const aheadMs = wakeMs - (yield* Clock.currentTimeMillis)
      if (aheadMs > 0) {
        yield* noteEnded
        yield* avoidBacklog(ask, database, aheadMs)
        yield* awaitIdle(database)
        skipAhead(aheadMs)
        ;[changedMs, skips, isWaking] = [yield* monotonicMs, skips + 1, true]
      } else isWaking = wakeMs > 0
      const mayStay = ({ state, workflow }: Run) =>
        state !== "suspended" || mayWait.includes(workflow)
      if (!isBusy && !isWaking && open.every(mayStay)) break
    }
    yield* Effect.sleep(pollMs)
    open = (yield* listOpen).filter((run) => awaited.has(keyOf(run)))
  }
  yield* noteEnded
  const mayStayOpen = ({ cause, state, workflow }: Run) =>
    (state === "running" || (state === "suspended" && cause === undefined)) &&
    (skipAhead === undefined || mayWait.includes(workflow))
  const stuck = yield* Effect.forEach(
    open.filter((run) => !mayStayOpen(run)),
    (run, index) => stuckRun(ask, run, index < sampleSize)
  )
  return [...problems.values(), ...stuck, ...(yield* heldWork(ask))]
})

const heldCure =
  "Keep the schemas compatible with stored work: see docs/guides/changing-workflows.md."

const stuckRun = Effect.fnUntraced(function* (ask: Ask, run: Run, showsSteps: boolean) {
  const { cause, id, state, workflow } = run
  const of = `the workflow ${workflow}`
  if (state === "waiting" || state === "set-aside") {
    const what = state === "waiting" ? "cannot go on in this release" : "is quarantined"
    const cure = "Fix that cause. For stored work, see docs/guides/changing-workflows.md."
    return { rule: "WorkHeld", of, id, what, cause, cure } satisfies Problem as Problem
  }
  const steps = openSteps(showsSteps ? yield* describe(ask, run) : undefined)
  const at = steps.map(({ kind, name }) => `the ${kind} "${name}"`).join(" and ")
  return {
    rule: "WorkflowStuck",
    of,
    id,
    what: `never finishes${at && `, and is stuck at ${at}`}`,
    cause,
    cure: `Add a timeout to the wait. If it may wait indefinitely, such as for a person's approval, add "${workflow}" to the mayWait option.`
  } satisfies Problem
})

/** The runs that have ended in a defect, and the jobs that have used up their attempts or lack a user (SIM52). */
const endedBadly = Effect.fnUntraced(function* (ask: Ask, { hasHitOutage }: MayNotSkip) {
  const problems: Array<Problem> = []
  for (const run of yield* listRuns(ask, { states: ["failed"] })) {
    if (run.isDefect !== true) continue
    const detail = problems.length < sampleSize ? yield* describe(ask, run) : undefined
    const step = detail?.steps.findLast(({ cause }) => cause === run.cause)
    problems.push({
      rule: "WorkflowDefect",
      of: `the workflow ${run.workflow}`,
      id: run.id,
      what: `ended in a defect${step ? ` of the ${step.kind} "${step.name}"` : ""}`,
      cause: run.cause,
      cure: "A defect fails a run permanently. Retry transient errors, such as Unavailable, and declare the other errors."
    })
  }
  const cure = "Fix the job's handler, or raise maxAttempts: a crash also counts as an attempt."
  const failed = (yield* listJobs(ask, "failed"))
    .filter(({ id, queue }) => !hasHitOutage?.(queue, id))
    .map(problemOfJob("JobFailed", "failed permanently", cure))
  const retried = yield* jobsIn(
    ask,
    "pending",
    "JobFailed",
    "is denied access",
    "Retrying cannot fix this error."
  )
  const unhandled = failed.filter(({ cause }) => !cause?.startsWith("handled by onFailed: "))
  return [...problems, ...unhandled, ...retried.filter(({ cause }) => cause?.includes("asSystem("))]
})

const listJobs = Effect.fnUntraced(function* (ask: Ask, state: JobState) {
  const { queues } = yield* ask(Workflows.SummarizeWork, undefined)
  const pages = yield* Effect.forEach(
    queues.filter(({ jobs }) => jobs[state] > 0),
    ({ name: queue }) => ask(Workflows.ListJobs, { queue, state, limit: pageSize })
  )
  return pages.flatMap(({ jobs }) => jobs)
})

const jobsIn = (ask: Ask, state: JobState, rule: Problem["rule"], what: string, cure: string) =>
  Effect.map(listJobs(ask, state), (jobs) => jobs.map(problemOfJob(rule, what, cure)))

const problemOfJob =
  (rule: Problem["rule"], what: string, cure: string) =>
  ({ cause, id, queue }: Job): Problem => ({
    rule,
    of: `a job of the queue ${queue}`,
    id,
    what,
    cause,
    cure
  })

const heldWork = Effect.fnUntraced(function* (ask: Ask) {
  const what = "cannot be decoded, so it is waiting"
  const { held } = yield* ask(Workflows.SummarizeWork, undefined)
  const messages = held
    .filter(({ isFailed }) => !isFailed)
    .map(({ cause, entityType, id, state, tag }): Problem => ({
      rule: "WorkHeld",
      of: `the message ${entityType}.${tag}`,
      id,
      what: state === "waiting" ? what : "is quarantined",
      cause,
      cure: heldCure
    }))
  return [...messages, ...(yield* jobsIn(ask, "waiting", "WorkHeld", what, heldCure))]
})

/** The consumers that still fail at the same event after the longest delay between two attempts. */
const stuckConsumers = Effect.fnUntraced(function* (ask: Ask) {
  const listFailing = Effect.map(ask(Consumers.ListConsumers, undefined), (all) =>
    all.filter(({ state }) => state === "failing")
  )
  let failing = yield* listFailing
  for (let ms = 0; failing.length > 0 && ms <= patienceMs + quietMs; ms += pollMs) {
    const events = new Set(failing.map(({ next }) => next?.id))
    yield* Effect.sleep(pollMs)
    failing = (yield* listFailing).filter(({ next }) => events.has(next?.id))
  }
  return failing.map(({ consumer, failure, next }): Problem => ({
    rule: "ConsumerStuck",
    of: `an event for the consumer ${consumer}`,
    id: next!.id,
    what: "fails repeatedly",
    cause: failure?.message,
    cure: "This event blocks all later events. Change the handler to process or skip it."
  }))
})
