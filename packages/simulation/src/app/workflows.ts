/**
 * Lets the workflows, jobs and consumers of a run come to their end, and reports those that do not (SIM30).
 *
 * Idle simulated time is costly, so a long sleep is reached by setting all wall clocks ahead. Only work that exists
 * at the start is awaited: a cron job would start more for ever.
 *
 * **Gotchas**: the handlers of the operator's services are called directly, because `database: "nodes"` closes them
 * to clients. So call this only while no fault touches the node.
 */
import * as Consumers from "@distri/core/cloud/ConsumerServices"
import type { JobState, Run, RunDetail } from "@distri/core/cloud/workflows/Work"
import * as Workflows from "@distri/core/cloud/workflows/WorkflowServices"
import { Database } from "@distri/core/database/node/Database"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"

export interface Options {
  /** Of a node that runs. */
  readonly database: Database["Service"]
  /** Shifts the wall clocks of all machines. */
  readonly skipAhead: (ms: number) => void
  /** The workflows that may wait for ever. */
  readonly mayWait: ReadonlyArray<string>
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

const pollMs = 500
/** Longer than the default lease, after which the shards of a lost node move. */
const patienceMs = 30_000
/** A replay of a held run, or a signal on its way, needs this long to show. */
const quietMs = 2000
/** The default. A running job is due again when it ends. */
const leaseMs = 10_000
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

/**
 * Sets the clocks ahead until the jobs that are delayed or rate-limited now have ended, with their retries and the jobs that they
 * start at once (SIM51). Not while one may run, whose lease would end by that.
 */
export const runDelayedJobs = Effect.fnUntraced(
  function* ({ database, skipAhead }: Options) {
    const ask = yield* operatorOf(database)
    const awaited = new Set((yield* listJobs(ask, "pending")).map(({ id }) => id))
    let [seen, stillMs] = ["", 0]
    for (let ms = 0; ms < totalMs / 2; ms += pollMs) {
      const nowMs = yield* Clock.currentTimeMillis
      const jobs = (yield* listJobs(ask, "pending"))
        .map(({ at, waitsUntil = at, ...job }) => ({ ...job, inMs: waitsUntil.getTime() - nowMs }))
        .filter(({ attempts, id, inMs }) => awaited.has(id) || attempts > 0 || inMs <= 0)
      const states = jobs.map(({ attempts, id, inMs }) => [id, attempts, inMs > 0]).join()
      ;[seen, stillMs] = [states, states === seen ? stillMs + pollMs : 0]
      // A job stays due if it has no consumer, or waits for another of its key.
      const isBusy = jobs.some(({ attempts, cause, inMs }) =>
        inMs <= 0 ? stillMs < leaseMs : attempts > 0 && (cause === undefined || inMs <= leaseMs)
      )
      if (!isBusy) {
        const delays = jobs.map(({ inMs }) => inMs).filter((inMs) => inMs > 0)
        const problem = firstOf(yield* endedBadly(ask))
        if (problem !== undefined || delays.length === 0) return problem
        const horizonMs = 2 * Math.min(...delays) + 60_000
        skipAhead(Math.max(...delays.filter((inMs) => inMs <= horizonMs)))
      }
      yield* Effect.sleep(pollMs)
    }
    return undefined
  },
  Effect.catchTag("NoRunner", () => Effect.undefined),
  Effect.orDie,
  Effect.scoped
)

const services = Workflows.WorkflowServices.merge(Consumers.ConsumerServices)
type Services = RpcGroup.Rpcs<typeof services>
type Ask = <S extends Services>(
  service: S,
  payload: Rpc.Payload<S>
) => Effect.Effect<Rpc.Success<S>, Rpc.Error<S>>

const operatorOf = Effect.fnUntraced(function* (database: Database["Service"]) {
  const handlers = yield* Layer.merge(Workflows.layer, Consumers.layer("check")).pipe(
    Layer.provide(Layer.succeed(Database, database)),
    Layer.fresh,
    Layer.build
  )
  const ask = (service: Services, payload: unknown) =>
    services.accessHandler(service._tag).pipe(
      Effect.flatMap((handler) => handler(payload as never, {} as never) as Effect.Effect<unknown>),
      Effect.provideContext(handlers),
      // A handler redirects by a defect while its node is not yet a runner, or has no leader.
      Effect.map(Effect.succeed),
      Effect.catch((error) => Effect.succeed(Effect.fail(error))),
      Effect.catchDefect(Effect.fail),
      Effect.retry({ schedule: Schedule.spaced(pollMs), times: patienceMs / pollMs }),
      Effect.orDie,
      Effect.flatten
    )
  return ask as unknown as Ask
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

const finishRuns = Effect.fnUntraced(function* (ask: Ask, { mayWait, skipAhead }: MayNotSkip) {
  const listOpen = listRuns(ask, { states: ["running", "suspended", "waiting", "set-aside"] })
  let open = yield* listOpen
  const awaited = new Set(open.map(keyOf))
  const problems = new Map<string, Problem>()
  // Also before each skip, after which `keepFinished` deletes what has ended.
  const noteEnded = Effect.map(endedBadly(ask), (all) =>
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
        skipAhead(aheadMs)
        ;[changedMs, skips, isWaking] = [nowMs, skips + 1, true]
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
    const what = state === "waiting" ? "cannot be decoded, so it is waiting" : "is quarantined"
    return { rule: "WorkHeld", of, id, what, cause, cure: heldCure } satisfies Problem as Problem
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
const endedBadly = Effect.fnUntraced(function* (ask: Ask) {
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
  const failed = yield* jobsIn(ask, "failed", "JobFailed", "failed permanently", cure)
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
  Effect.map(listJobs(ask, state), (jobs) =>
    jobs.map(({ cause, id, queue }): Problem => ({
      rule,
      of: `a job of the queue ${queue}`,
      id,
      what,
      cause,
      cure
    }))
  )

const heldWork = Effect.fnUntraced(function* (ask: Ask) {
  const what = "cannot be decoded, so it is waiting"
  const messages = (yield* ask(Workflows.SummarizeWork, undefined)).held.map(
    ({ cause, entityType, id, state, tag }): Problem => ({
      rule: "WorkHeld",
      of: `the message ${entityType}.${tag}`,
      id,
      what: state === "waiting" ? what : "is quarantined",
      cause,
      cure: heldCure
    })
  )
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
