/**
 * Gives jobs to workers. A worker leases a job by setting its due time (`at`) to `leaseMs` from now, and renews
 * the lease while it works. If the worker dies, the job becomes due again. Each lease writes a new random `claim`
 * into the job, and the worker's later updates are conditional on it, so a worker cannot change a job that
 * another has taken over.
 */
import { Database } from "@distri/core/database/node/Database"
import * as JsonMarks from "@distri/core/rpc/codec/jsonMarks"
import type { Operators } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as RcMap from "effect/RcMap"
import * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  idsPerFilterMax,
  type Job,
  Jobs,
  open,
  reasonOf,
  retryTransient
} from "./collections.ts"
import { messageOf } from "./entities.ts"
import { shorten } from "./envelopes.ts"
import * as Poison from "./pure/Poison.ts"
import { monotonicMs } from "./runnerStorage.ts"
import type { Trials } from "./trials.ts"

type TakeOptions = Parameters<PersistedQueue.PersistedQueueStore["Service"]["take"]>[0]

const { collection } = Jobs
export const earliestFirst = [
  ["at", 1],
  ["position", 1]
] as const
const pollWaitMaxMs = 5000
/** A job that workers cannot decode is offered again after a second, then ever later, up to this time. */
const waitMaxMs = 5 * 60_000

/** The update that sets `at` to the log entry's timestamp plus `delay`. */
export const dueIn = (delay: Duration.Input) => ({
  currentDate: { at: Math.ceil(Duration.toMillis(delay)) }
})

export const itemOf = ({ item }: Job) => JsonMarks.parse(item) as { element: unknown; id: string }

/** Once a job has ended, `at` is its end time, by which it is deleted. */
const giveUp = Effect.fnUntraced(function* (job: Job, { name }: TakeOptions, cause: string) {
  yield* Effect.logError(
    `the job ${JSON.stringify(itemOf(job).id)} of the queue ${name} is given up until an operator retries it: ${cause}`
  )
  return { set: { state: "failed", cause }, unset: ["waits"], ...dueIn(0) }
})

/** The update that records how an attempt ended. An interrupted attempt does not count. */
const outcomeUpdate = Effect.fnUntraced(function* (
  exit: Exit.Exit<unknown, unknown>,
  job: Job,
  options: TakeOptions
): Effect.fn.Return<Operators> {
  const { attempts, waits = 0 } = job
  const { id } = itemOf(job)
  // A completed job drops its payload. The document stays, to deduplicate later offers of its id.
  if (exit._tag === "Success")
    return {
      set: { state: "completed", item: JSON.stringify({ id }) },
      unset: ["waits", "cause"],
      ...dueIn(0)
    }
  if (Cause.hasInterruptsOnly(exit.cause)) return { inc: { attempts: -1 }, ...dueIn(0) }
  if (PersistedQueue.isDeadLetterCause(exit.cause)) {
    const issue = messageOf((Cause.squash(exit.cause) as { cause: Cause.Cause<unknown> }).cause)
    const cause = shorten(`it does not fit the schema of this release: ${issue}`)
    if (job.cause !== cause)
      yield* Effect.logWarning(
        `the job ${JSON.stringify(id)} of the queue ${options.name} waits for a worker that can read it: ${cause}`
      )
    const delay = dueIn(Math.min(1000 * 2 ** waits, waitMaxMs))
    return { set: { cause }, inc: { attempts: -1, waits: 1 }, ...delay }
  }
  const cause = shorten(Cause.pretty(exit.cause))
  if (attempts >= options.maxAttempts) return yield* giveUp(job, options, cause)
  return { set: { cause }, unset: ["waits"], ...dueIn(yield* options.retryDelay(attempts)) }
})

/** The job has just been claimed, so its last delivery is this one. */
const historyOf = ({ deliveries = 1, strikes = 0 }: Job): Poison.History => ({
  crashes: deliveries - 1,
  strikes
})

/** The writes of a worker. */
const makeClaims = Effect.fnUntraced(function* (leaseMs: number) {
  const { documents } = yield* Database
  const random = yield* SecureRandom

  /** False if another worker has the job by now. */
  const update = ({ _id: id, claim }: Job, changes: Operators) =>
    documents
      .execute({ _tag: "UpdateDocument", collection, id, if: { claim: claim! }, ...changes })
      .pipe(
        Effect.as(true),
        Effect.catchIf(
          (error) => ["DocumentNotFound", "ConditionFailed"].includes(reasonOf(error)._tag),
          () => Effect.succeed(false)
        )
      )
  const release = (job: Job, { unset = [], ...changes }: Operators) =>
    update(job, { ...changes, unset: [...unset, "claim", "deliveries", "strikes"] }).pipe(
      Effect.catch(({ message }) =>
        Effect.logWarning(`a job may run again, because its outcome was not stored: ${message}`)
      )
    )

  /** Leases the earliest due job. When the caller's scope closes, its exit is stored as the job's outcome. */
  const claimNext = Effect.fnUntraced(function* (queue: string, options: TakeOptions) {
    const { found } = yield* documents.execute({
      _tag: "UpdateDocuments",
      collection,
      filter: { state: "pending", queue },
      sort: earliestFirst,
      // Matches only a job whose `at` is at or before the log time.
      due: "at",
      limit: 1,
      set: { claim: yield* random.ulid },
      inc: { attempts: 1, deliveries: 1 },
      ...dueIn(leaseMs),
      returning: "after"
    })
    const job = found?.[0]?.document as Job | undefined
    if (job === undefined) return undefined
    const history = historyOf(job)
    const isPoison = Poison.verdictOf(history) === "set aside"
    if (isPoison || job.attempts > options.maxAttempts) {
      const cause = isPoison
        ? Poison.causeOf(history)
        : "its last attempt had no outcome, because its worker ended or lost the database"
      yield* release(job, { ...(yield* giveUp(job, options, cause)), inc: { attempts: -1 } })
      return undefined
    }
    yield* Effect.addFinalizer((exit) =>
      Effect.flatMap(outcomeUpdate(exit, job, options), (changes) => release(job, changes))
    )
    return job
  }, Effect.uninterruptible)

  return { update, claimNext }
})

export const makeTake = Effect.fnUntraced(function* (leaseMs: number, trials: Trials) {
  const { claimNext, update } = yield* makeClaims(leaseMs)
  const awaitDue = yield* makeAwaitDue
  const wakeWaiting = yield* makeWakeWaiting
  // One local worker per queue claims at a time, so that a due job causes one write per node, not per worker.
  const mutexes = yield* RcMap.make({ lookup: (_queue: string) => Semaphore.make(1) })

  const awaitAndClaim = Effect.fnUntraced(function* (queue: string, options: TakeOptions) {
    while (true) {
      yield* awaitDue(queue)
      yield* trials.awaitOpen
      const claimedAtMs = yield* monotonicMs
      const job = yield* claimNext(queue, options)
      if (job !== undefined) return { job, claimedAtMs }
      // Another node was faster, or this node's clock is ahead of the log's.
      yield* Effect.sleep("50 millis")
    }
  }, retryTransient)

  const awaitTrial = Effect.fnUntraced(function* (job: Job) {
    const [started, ended] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    yield* Effect.addFinalizer(() => ended.open)
    const write = (changes: Operators) =>
      Effect.suspend(() =>
        Effect.orElseSucceed(
          ended.isOpen() ? Effect.succeed(false) : update(job, changes),
          () => false
        )
      )
    trials.add({
      ...historyOf(job),
      start: Effect.ensuring(write({ inc: { strikes: 1 } }), started.open),
      ended: ended.await,
      acquit: Effect.asVoid(write({ unset: ["strikes"] }))
    })
    yield* started.await
  })

  /** `isFirst`: this node has not taken from the queue before. */
  const take = Effect.fnUntraced(function* (queue: string, options: TakeOptions, isFirst: boolean) {
    if (isFirst) yield* wakeWaiting(queue)
    const mutex = yield* RcMap.get(mutexes, queue)
    while (true) {
      const attempt = yield* Scope.fork(yield* Effect.scope)
      const inAttempt = Scope.provide(attempt)
      const { claimedAtMs, job } = yield* inAttempt(
        mutex.withPermits(1)(awaitAndClaim(queue, options))
      )
      const renew = update(job, dueIn(leaseMs))
      yield* Effect.ignore(renew).pipe(
        Effect.delay(leaseMs / 3),
        Effect.forever,
        Effect.forkIn(attempt)
      )
      if (Poison.verdictOf(historyOf(job)) === "try alone") yield* inAttempt(awaitTrial(job))
      // A node that was frozen since its claim may have lost the job (WF14).
      const isRecent = (yield* monotonicMs) - claimedAtMs < leaseMs / 2
      if (isRecent || (yield* retryTransient(renew)))
        return { ...itemOf(job), attempts: job.attempts }
      yield* Scope.close(attempt, Exit.interrupt())
    }
  })
  return take
})

/** Builds a function that makes the waiting jobs of a queue due, since a new worker may be able to read them. */
const makeWakeWaiting = Effect.gen(function* () {
  const jobs = yield* open(Jobs)
  return Effect.fnUntraced(
    function* (queue: string) {
      const filter = {
        state: "pending",
        queue,
        waits: { $gt: 0 },
        claim: { $exists: false }
      } as const
      const query = { filter, sort: earliestFirst }
      const ids = yield* jobs.stream(query, { ...fromLocalReplica, limit: 1000 }).pipe(
        Stream.map(({ document }) => document._id),
        Stream.runCollect
      )
      for (const page of Arr.chunksOf(ids, idsPerFilterMax))
        yield* jobs.updateAll(
          { _id: { $in: page }, waits: filter.waits, claim: filter.claim },
          { set: { waits: 0 }, ...dueIn(0) }
        )
    },
    (writes) => Effect.ignore(writes)
  )
})

/** Waits without writing, until this node's replica has a job that seems due. */
const makeAwaitDue = Effect.gen(function* () {
  const { poll, time: logTime = Clock.currentTimeMillis } = yield* Database
  const jobs = yield* open(Jobs)
  return Effect.fnUntraced(function* (queue: string) {
    const filter = { state: "pending", queue } as const
    while (true) {
      const { found, version } = yield* jobs.read(
        { filter, sort: earliestFirst },
        { ...fromLocalReplica, limit: 1 }
      )
      // The log time is that of the last applied entry, so it stands still while the log is idle.
      const nowMs = Math.max(yield* Clock.currentTimeMillis, yield* logTime)
      const leftMs = (found[0]?.document.at.getTime() ?? Infinity) - nowMs
      if (leftMs <= 0) return
      const waitMs = Math.ceil(Math.min(leftMs, pollWaitMaxMs))
      // A long poll: returns early if one of the queue's pending jobs changes.
      yield* poll({ collection, filter, after: { version }, limit: 1, waitMs }).pipe(
        Effect.catchTag("ResumeExpired", () => Effect.void)
      )
    }
  })
})
