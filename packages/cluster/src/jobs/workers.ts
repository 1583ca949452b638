/** Runs the handler of `Queue.consume` for each job that this node takes. */
import { Database } from "@distri/database/node/Database"
import { DbWrite } from "@distri/functions/DbWrite"
import { Acting } from "@distri/rpc/request/Actor"
import { chargeFiber } from "@distri/rpc/admission/chargeFiber"
import { strictPayload } from "@distri/rpc/service/strictJson"
import { keepDefect } from "@distri/rpc/request/FailureSink"
import { Witness } from "@distri/functions/node/Inspection"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import { logFull } from "@distri/rpc/request/databaseFull"
import * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Pull from "effect/Pull"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import type * as Scope from "effect/Scope"
import { ResultUnreadable } from "../errors/ClusterError.ts"
import { attemptOf, reserve } from "../transact/attempts.ts"
import { getLocal, type Job, Jobs } from "../storage/collections.ts"
import { hasLimits, type Policy } from "./policy.ts"
import { dateOf } from "../storage/envelopes.ts"
import { writeAll } from "../storage/inMutation.ts"
import { commitFenced } from "../transact/checkpoint.ts"
import { Worker } from "../transact/commit.ts"
import { fenceOfJob } from "./receipts.ts"
import { Blocks } from "../transact/work.ts"
import { type ClaimedJob, CurrentJob, JobLost, type Slot } from "../storage/currentWork.ts"
import type { Consumer, TakeFor } from "./consumer.ts"
import { lacksRoom, mustWait, StillFull } from "./fullDatabase.ts"
import type { ConsumeOptions, FailedJobInfo, JobInfo, QueueOptions } from "./options.ts"
import { keepGrouped } from "./regroup.ts"
import { itemOf } from "./stored.ts"

interface Definition extends Pick<QueueOptions, "maxAttempts" | "retrySchedule"> {
  readonly name: string
  readonly policy: Policy
  readonly schema: Schema.Codec<unknown, unknown>
}

export interface Options extends ConsumeOptions {
  readonly onFailed?: ((value: unknown, info: FailedJobInfo) => unknown) | undefined
}

/** How long a node that stops waits for the handlers that are running. */
const grace = "5 seconds"
/** Each worker is a fiber, also while it is idle. */
const defaultWorkersMax = 1000
const defaultMaxAttempts = 10
/** Of one queue on one node. Each keeps the memory of its handler. */
const replacedWorkersMax = 100

export const startWorkers = Effect.fnUntraced(function* (
  definition: Definition,
  handler: (value: unknown, info: JobInfo) => unknown,
  { concurrency: given, onFailed, ...options }: Options
) {
  const { name, policy } = definition
  const concurrency = given ?? Math.min(policy.limits.running ?? 1, defaultWorkersMax)
  yield* reserve("consumers of queues", name)
  const maxAttempts = (yield* attemptsOf(definition)) ?? defaultMaxAttempts
  const queue = yield* PersistedQueue.make({ ...definition, maxAttempts })
  // A program may give the consumer a store of its own.
  const node = Option.getOrUndefined(yield* Effect.serviceOption(Blocks))
  const consumer = {
    ...options,
    policy,
    groupOfJob: (job: Job) => groupOfElement(definition, itemOf(job).element),
    decode: onFailed && ((job: Job) => decode(definition.schema, itemOf(job).element)),
    onFailed: onFailed && commitWith(node!, definition, onFailed)
  }
  if (node && policy.groupOf)
    yield* keepGrouped(name, (element) => groupOfElement(definition, element)).pipe(
      Effect.provideService(Database, node.database)
    )
  const who = whoOf(definition)
  const report = makeReport(definition, node)
  const holds = node && WriteHold.watch(node.database.host!)
  const wasHeldSince = (ended?: number) => holds?.held.isOpen() || holds?.ended !== ended
  const attempt = (
    value: unknown,
    { attempts, id }: Omit<JobInfo, "idempotencyKey">,
    replace: Replace
  ) =>
    Effect.flatMap(CurrentJob, (job) => {
      if (job && node && mustWait(node.database, job)) return Effect.fail(new StillFull())
      const info = infoOf(id, attempts, job)
      const handling = Effect.withFiber((fiber) =>
        Effect.provideService(
          attemptOf(who, () => handler(value, info), job?.occurrence?.schedule ?? id),
          Worker,
          attempts < maxAttempts ? endsAttempt : waitsOn(replace, job?.heldSlot, fiber.id)
        )
      )
      const running = job && hasLimits(policy) ? watched(definition, job, handling) : handling
      const ended = holds?.ended
      // A move may have caused the failure, by refusing a write or the renewal of the lease.
      return Effect.catchCause(running, (cause) =>
        wasHeldSince(ended) ? Effect.interrupt : report(cause, value, info)
      )
    })
  const take = queue.take as unknown as TakeFor
  yield* runWorkers(node, name, concurrency, (begin) =>
    take((value, info) => attempt(value, info, begin()), consumer)
  )
})

/** Starts another worker in place of this one, which ends with its job (WF130). */
type Replace = () => Effect.Effect<void>

const nothing = () => Effect.void
const endsAttempt = { free: Effect.die, resume: nothing }

/** A last attempt that ended would fail its job. If a forked fiber waits, the handler may go on, and needs its slot. */
const waitsOn = (replace: Replace, slot: Slot | undefined, handlerFiberId: number) => ({
  free: () =>
    Effect.andThen(
      replace(),
      Effect.withFiber(({ id }) => (slot && id === handlerFiberId ? slot.lend() : Effect.void))
    ),
  resume: slot?.regain ?? nothing
})

/** `takeJob` runs one job, and calls `begin` once it has one. */
const runWorkers = Effect.fnUntraced(function* (
  node: Blocks["Service"] | undefined,
  name: string,
  concurrency: number,
  takeJob: (begin: () => Replace) => Effect.Effect<void, unknown>
) {
  const context = yield* Effect.context<Scope.Scope>()
  const workers = new Map<Fiber.Fiber<void>, { isBusy: boolean }>()
  let isStopping = false
  const work = Effect.fnUntraced(function* (worker: { isBusy: boolean }) {
    const beginCharge = yield* chargeFiber(`the queue ${name}`)
    let isReplaced = false
    const replace = () => {
      if (isReplaced || isStopping || workers.size >= concurrency + replacedWorkersMax)
        return Effect.void
      isReplaced = true
      return start
    }
    const taking = takeJob(() => {
      worker.isBusy = true
      beginCharge()
      return replace
    })
    for (;;) {
      yield* Effect.catchCause(taking, (cause) =>
        worker.isBusy ? Effect.void : pauseAfter(name, cause)
      )
      if (isStopping || isReplaced) return
      worker.isBusy = false
    }
  })
  // In the consumer's context, even if a handler runs it.
  const start: Effect.Effect<void> = Effect.gen(function* () {
    const worker = { isBusy: false }
    const fiber = yield* Effect.forkScoped(Effect.provideService(work(worker), Acting, undefined))
    workers.set(fiber, worker)
    fiber.addObserver(() => workers.delete(fiber))
  }).pipe(Effect.updateContext<never, Scope.Scope>(() => context))

  yield* Effect.replicateEffect(start, concurrency, { discard: true })
  yield* Effect.addFinalizer(() => {
    isStopping = true
    const fibers = [...workers.keys()]
    const idle = fibers.filter((fiber) => !workers.get(fiber)!.isBusy)
    return withinGrace(node, Effect.andThen(Fiber.interruptAll(idle), Fiber.awaitAll(fibers)))
  })
})

/** The function logs the failure of an attempt, and fails again. */
const makeReport = (definition: Definition, node: Blocks["Service"] | undefined) =>
  Effect.fnUntraced(function* (given: Cause.Cause<unknown>, value: unknown, info: JobInfo) {
    const [job, error] = [yield* CurrentJob, Cause.squash(given)]
    if (job) job.decoded.value = value
    if (error instanceof ResultUnreadable || (job && node && (yield* wasStopped(node, job, error))))
      return yield* Effect.failCause(given)
    if (job && node && lacksRoom(node.database, given)) return yield* reportFull(definition, given)
    // A worker that is stopped does not get here. An interrupted attempt would be repeated at once, without end.
    const cause = Cause.hasInterruptsOnly(given)
      ? Cause.die(new Error(`${whoOf(definition)} has interrupted itself`))
      : given
    const text = `attempt ${info.attempts} of the job ${JSON.stringify(info.id)} of the queue ${definition.name} has failed`
    keepDefect(text, { cause, service: definition.name, payload: value })
    return yield* Effect.andThen(Effect.logWarning(text, cause), Effect.failCause(cause))
  })

/** During a move, a job runs again whether or not its handler ends, so there is no grace. */
const withinGrace = (node: Blocks["Service"] | undefined, ended: Effect.Effect<unknown>) =>
  Effect.timeoutOption(
    Effect.interruptible(node ? WriteHold.untilHeld(node.database.host!, ended) : ended),
    grace
  )

const decode = (schema: Definition["schema"], element: unknown) =>
  Schema.decodeUnknownEffect(strictPayload(schema))(element)

/** A payload that does not decode, or for which the program's function fails, gets no group. */
const groupOfElement = ({ policy: { groupOf }, schema }: Definition, element: unknown) =>
  groupOf === undefined
    ? Effect.undefined
    : Effect.suspend(() => decode(schema, element)).pipe(
        Effect.map(groupOf),
        Effect.catch(() => Effect.undefined),
        Effect.catchDefect(() => Effect.undefined)
      )

/** Lets a check compare the attempts of all nodes with the limits (SIM77). */
const watched = <A, E>(
  { name: queue, policy: { groupLimits, limits } }: Definition,
  { _id: id, claim, group }: ClaimedJob,
  attempt: Effect.Effect<A, E>
) =>
  Effect.withFiber((fiber) => {
    const started = { queue, group, limits, groupLimits, collection: Jobs.collection, id, claim }
    const onEnd = fiber.getRef(Witness)?.attempt?.(started)
    return onEnd === undefined ? attempt : Effect.ensuring(attempt, Effect.sync(onEnd))
  })

const reportFull = ({ name }: Definition, cause: Cause.Cause<unknown>) =>
  Effect.andThen(
    logFull(`queue ${name}`, `a job of the queue ${name} cannot write`),
    Effect.failCause(cause)
  )

const infoOf = (id: string, attempts: number, job: Job | undefined): JobInfo => {
  const info = { id, attempts, idempotencyKey: job?.idempotencyKey ?? id }
  if (job?.occurrence === undefined) return info
  // The stored date belongs to the replica.
  return { ...info, occurrence: { ...job.occurrence, at: dateOf(job.occurrence.at.getTime()) } }
}

const whoOf = ({ name }: Definition) => `the handler of the queue ${name}`

/** Whether another has withdrawn, replaced or cancelled the job. Then no error of its attempt is a failure (WF89). */
const wasStopped = ({ database }: Blocks["Service"], job: ClaimedJob, error: unknown) =>
  Effect.map(getLocal<Job>(database, Jobs.collection, job._id), (found) => {
    if (job.hasReplacedItself) return error instanceof JobLost
    if (found === undefined || found.document.state === "failed") return true
    return found.document.idempotencyKey !== job.idempotencyKey
  }).pipe(
    // An engine that is unavailable must not hold up the report.
    Effect.timeoutOrElse({ duration: "1 second", orElse: () => Effect.succeed(false) })
  )

const commitWith =
  (
    node: Blocks["Service"],
    definition: Definition,
    onFailed: NonNullable<Options["onFailed"]>
  ): Consumer["onFailed"] =>
  (job, error, ending) => {
    const { element, id } = itemOf(job)
    const info = { ...infoOf(id, job.attempts, job), error }
    // `ending` is the fence. It comes first, so that the program can withdraw or replace the failed job.
    const body = Effect.gen(function* () {
      yield* Effect.orDie(writeAll(yield* DbWrite, ending))
      const value = yield* decode(definition.schema, element)
      job.decoded.value = value
      yield* attemptOf(whoOf(definition), () => onFailed(value, info), id)
    }) as Effect.Effect<void, unknown>
    const fence = { ...fenceOfJob(node, job), writesOf: () => Effect.succeed([]) }
    return Effect.catchDefect(
      commitFenced(node.run, { ...fence, fenceOf: "onFailed" }, body),
      (defect) => (defect instanceof JobLost ? Effect.void : Effect.die(defect))
    )
  }

/** A schedule with more waits is taken for one without an end. */
const waitsMax = 1000

/** Effect's queue would go on with the last wait of a schedule that has ended. */
const attemptsOf = Effect.fnUntraced(function* ({ maxAttempts, retrySchedule }: Definition) {
  if (retrySchedule === undefined) return maxAttempts
  const step = yield* Schedule.toStep(retrySchedule)
  let nowMs = 0
  for (let attempts = 1; attempts <= Math.min(maxAttempts ?? Infinity, waitsMax); attempts += 1) {
    const next = yield* Pull.catchDone(step(nowMs, attempts), () => Effect.undefined)
    if (next === undefined) return attempts
    nowMs += Duration.toMillis(next[1])
  }
  return maxAttempts
})

const pauseAfter = (name: string, cause: Cause.Cause<unknown>) =>
  Effect.andThen(
    Effect.logError(`a worker cannot take a job of the queue ${name}, and tries again`, cause),
    Effect.sleep("5 seconds")
  )
