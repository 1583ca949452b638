/** Implements Effect's `PersistedQueueStore` on the `Jobs` collection. Its `take` is in `jobClaims.ts`. */
import { Database } from "@distri/core/database/node/Database"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  idsPerFilterMax,
  Jobs,
  open,
  reasonOf,
  toJson,
  valuesOf
} from "./collections.ts"
import { currentInstance, entityOfInstance } from "./engine.ts"
import { dueIn, earliestFirst, makeTake } from "./jobClaims.ts"
import { dateOf, hashOf } from "./envelopes.ts"
import type { CheckQuota } from "./quota.ts"
import type { Runs } from "./runs.ts"
import type { Trials } from "./trials.ts"

type Store = PersistedQueue.PersistedQueueStore["Service"]

const { collection } = Jobs
const jobsPerPass = 10_000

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
  const sender = yield* currentInstance
  yield* checkQuota(sender !== undefined)
  const _id = hashOf(name, id)
  // Jobs with the same due time are ordered by the database version at their offer.
  const position = yield* version
  const run = sender === undefined ? null : entityOfInstance(sender)
  const queue = hashOf(name)
  const document = { _id, queue, name, item, state: "pending", attempts: 0, position, run }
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

interface Options {
  readonly leaseMs: number
  readonly checkQuota: CheckQuota
  readonly runs: Runs
  readonly trials: Trials
}

export const make = Effect.fnUntraced(function* ({ checkQuota, leaseMs, runs, trials }: Options) {
  const { documents, version } = yield* Database
  const deleteJobs = yield* makeDeleteJobs(runs)
  const take = yield* makeTake(leaseMs, trials)
  /** The names of the queues that this node has used, by hash. The jobs of an earlier release have only that. */
  const names = new Map<string, string>()

  const deleteOlder = (state: "completed" | "failed", age = Duration.infinity) =>
    Duration.isFinite(age)
      ? Effect.flatMap(Clock.currentTimeMillis, (ms) =>
          deleteJobs(state, ms - Duration.toMillis(age))
        )
      : Effect.void

  const store = PersistedQueue.PersistedQueueStore.of({
    offer: Effect.fnUntraced(function* (offer) {
      const operations = yield* operationsOfOffer(offer, checkQuota, version)
      // If the queue already has a job with this id, the offer has no effect.
      yield* Effect.catchIf(
        documents.execute({ _tag: "Batch", operations }),
        (error) => reasonOf(error)._tag === "DuplicateKey",
        () => Effect.void
      )
    }, mapToQueueError),
    take: (options) =>
      Effect.suspend(() => {
        const queue = hashOf(options.name)
        const isFirst = !names.has(queue)
        names.set(queue, options.name)
        return mapToQueueError(take(queue, options, isFirst))
      }),
    cleanup: ({ failedTimeToLive, timeToLive }) =>
      mapToQueueError(
        Effect.andThen(
          deleteOlder("completed", timeToLive),
          deleteOlder("failed", failedTimeToLive)
        )
      )
  })
  return { store, deleteJobs, names: names as ReadonlyMap<string, string> }
})

export type DeleteJobs = Effect.Success<ReturnType<typeof makeDeleteJobs>>

/** Builds a function that deletes the jobs that ended by `beforeMs`, but none that a run may offer again (WF10). */
const makeDeleteJobs = Effect.fnUntraced(function* (runs: Runs) {
  const { barrier, documents } = yield* Database
  const jobs = yield* open(Jobs)
  return Effect.fnUntraced(function* (state: "completed" | "failed", beforeMs: number) {
    const at = { $lte: dateOf(Math.max(0, beforeMs)) }
    yield* barrier
    const deleteSome = Effect.fnUntraced(function* (queue: string) {
      const mayBeOfferedAgain = (yield* runs.current).replayTest()
      const query = { filter: { state, queue, at }, sort: earliestFirst }
      const ids = yield* jobs.stream(query, { ...fromLocalReplica, limit: 1000 }).pipe(
        Stream.filter(({ document }) => !mayBeOfferedAgain(document.run, document.at.getTime())),
        Stream.map(({ document }) => document._id),
        Stream.take(jobsPerPass),
        Stream.runCollect
      )
      // A job may have been retried, and even have ended again, since the read.
      for (const page of Arr.chunksOf(ids, idsPerFilterMax))
        yield* jobs.deleteAll({ _id: { $in: page }, $and: [{ state: { $ne: "pending" } }, { at }] })
      return ids.length
    })
    for (const queue of yield* valuesOf(documents, Jobs, { state }, "queue", "at", "position"))
      yield* Effect.repeat(deleteSome(queue), { while: (count) => count === jobsPerPass })
  })
})
