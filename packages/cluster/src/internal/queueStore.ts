/**
 * Implements Effect's `PersistedQueueStore` on the `Jobs` collection. A worker leases a job by setting its
 * due time (`at`) to `leaseMs` from now, and renews the lease while it works. If the worker dies, the job
 * becomes due again. Each lease writes a new random `claim` into the job, and the worker's later updates are
 * conditional on it, so a worker cannot change a job that another has taken over.
 */
import { Database } from "@distri/core/database/Database"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as RcMap from "effect/RcMap"
import * as Semaphore from "effect/Semaphore"
import {
  type CheckQuota,
  hashOf,
  ignoreObsolete,
  type Job,
  Jobs,
  fromLocalReplica,
  open,
  reasonOf,
  retryTransient,
  toJson
} from "./collections.ts"

type Store = PersistedQueue.PersistedQueueStore["Service"]
type TakeOptions = Parameters<Store["take"]>[0]

const { collection } = Jobs
const earliestFirst = [
  ["at", 1],
  ["position", 1]
] as const
const deleteBatchSize = 1000
const pollWaitMaxMs = 5000

const mapToQueueError = <A, E extends Error, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.mapError(
    effect,
    (cause) => new PersistedQueue.PersistedQueueError({ message: cause.message, cause })
  )

/** The writes that add a job. They fail with `DuplicateKey` if the queue has a job with this id. */
export const operationsOfOffer = Effect.fnUntraced(function* (
  { deduplicate, delay, element, id, name }: Omit<Parameters<Store["offer"]>[0], "isCustomId">,
  checkQuota: CheckQuota,
  version: Effect.Effect<number>
) {
  const item = yield* toJson(`an element of the queue ${name}`, { id, element })
  yield* checkQuota
  const _id = hashOf(name, id)
  // Jobs with the same due time are ordered by the database version at their offer.
  const position = yield* version
  const document = { _id, queue: hashOf(name), item, state: "pending", attempts: 0, position }
  const operations: Array<SingleOperation> = [
    { _tag: "AddDocument", collection, document },
    // A separate update, so that `at` is based on the log time instead of this node's clock.
    { _tag: "UpdateDocument", collection, id: _id, ...dueIn(delay ?? Duration.zero) }
  ]
  const endedJob = { _id, state: { $ne: "pending" } }
  // With `untilExecuted`, an ended job with this id does not count as a duplicate.
  if (deduplicate === "untilExecuted")
    operations.unshift({ _tag: "DeleteDocuments", collection, filter: endedJob })
  return operations
})

export const make = Effect.fnUntraced(function* (leaseMs: number, checkQuota: CheckQuota) {
  const { documents, version } = yield* Database
  const jobs = yield* open(Jobs)

  const deleteOlder = Effect.fnUntraced(function* (state: Job["state"], age?: Duration.Duration) {
    if (age === undefined || !Duration.isFinite(age)) return
    const at = { $lte: DateTime.toDate(DateTime.subtractDuration(yield* DateTime.now, age)) }
    yield* Effect.repeat(jobs.deleteAll({ state, at }, { limit: deleteBatchSize }), {
      while: ({ matched }) => matched === deleteBatchSize
    })
  })

  return PersistedQueue.PersistedQueueStore.of({
    offer: Effect.fnUntraced(function* (offer) {
      const operations = yield* operationsOfOffer(offer, checkQuota, version)
      // If the queue already has a job with this id, the offer has no effect.
      yield* Effect.catchIf(
        documents.execute({ _tag: "Batch", operations }),
        (error) => reasonOf(error)._tag === "DuplicateKey",
        () => Effect.void
      )
    }, mapToQueueError),
    take: yield* makeTake(leaseMs),
    cleanup: ({ failedTimeToLive, timeToLive }) =>
      mapToQueueError(
        Effect.andThen(
          deleteOlder("completed", timeToLive),
          deleteOlder("failed", failedTimeToLive)
        )
      )
  })
})

/** The update that sets `at` to the log entry's timestamp plus `delay`. */
const dueIn = (delay: Duration.Input) => ({
  currentDate: { at: Math.ceil(Duration.toMillis(delay)) }
})

/** Once a job has ended, `at` is its end time, by which `cleanup` deletes it. */
const endedNow = dueIn(0)

/** A completed job drops its payload. The document stays, to deduplicate later offers of its id. */
const markCompleted = { set: { state: "completed", item: "" }, ...endedNow }
const markFailed = { set: { state: "failed" }, ...endedNow }

/** The update that records how an attempt ended. An interrupted attempt does not count. */
const outcomeUpdate = (
  exit: Exit.Exit<unknown, unknown>,
  { attempts }: Job,
  { maxAttempts, retryDelay }: TakeOptions
): Effect.Effect<Operators> => {
  if (exit._tag === "Success") return Effect.succeed(markCompleted)
  if (Cause.hasInterruptsOnly(exit.cause))
    return Effect.succeed({ inc: { attempts: -1 }, ...dueIn(0) })
  return PersistedQueue.isDeadLetterCause(exit.cause) || attempts >= maxAttempts
    ? Effect.succeed(markFailed)
    : Effect.map(retryDelay(attempts), dueIn)
}

const makeTake = Effect.fnUntraced(function* (leaseMs: number) {
  const { documents } = yield* Database
  const random = yield* SecureRandom
  const awaitDue = yield* makeAwaitDue
  // One local worker per queue claims at a time, so that a due job causes one write per node, not per worker.
  const mutexes = yield* RcMap.make({ lookup: (_queue: string) => Semaphore.make(1) })

  const updateIfClaimed = ({ _id: id, claim }: Job, changes: Operators) =>
    documents
      .execute({ _tag: "UpdateDocument", collection, id, if: { claim: claim! }, ...changes })
      .pipe(ignoreObsolete)
  const releaseClaim = (job: Job, update: Operators) =>
    updateIfClaimed(job, { ...update, unset: ["claim"] }).pipe(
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
      inc: { attempts: 1 },
      ...dueIn(leaseMs),
      returning: "after"
    })
    const job = found?.[0]?.document as Job | undefined
    if (job === undefined) return Option.none()
    // The lease of the last allowed attempt expired without an outcome.
    if (job.attempts > options.maxAttempts)
      return yield* Effect.as(releaseClaim(job, markFailed), Option.none())
    yield* Effect.addFinalizer((exit) =>
      Effect.flatMap(outcomeUpdate(exit, job, options), (update) => releaseClaim(job, update))
    )
    return Option.some(job)
  }, Effect.uninterruptible)

  const awaitAndClaim = Effect.fnUntraced(function* (queue: string, options: TakeOptions) {
    while (true) {
      yield* awaitDue(queue)
      const job = yield* claimNext(queue, options)
      if (Option.isSome(job)) return job.value
      // Another node was faster, or this node's clock is ahead of the log's.
      yield* Effect.sleep("50 millis")
    }
  }, retryTransient)

  return Effect.fnUntraced(function* (options: TakeOptions) {
    const queue = hashOf(options.name)
    const mutex = yield* RcMap.get(mutexes, queue)
    const job = yield* mutex.withPermits(1)(awaitAndClaim(queue, options))
    const renew = Effect.ignore(updateIfClaimed(job, dueIn(leaseMs)))
    yield* renew.pipe(Effect.delay(leaseMs / 3), Effect.forever, Effect.forkScoped)
    const { element, id } = JSON.parse(job.item) as { element: unknown; id: string }
    return { id, element, attempts: job.attempts }
  }, mapToQueueError)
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
