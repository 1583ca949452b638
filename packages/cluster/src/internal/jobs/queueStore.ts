/** Implements Effect's `PersistedQueueStore` on the `Jobs` collection. Its `take` is in `jobTakers.ts`. */
import { Database } from "@distri/core/database/node/Database"
import { guardWrite } from "@distri/core/database/node/guardWrite"
import type { WriteError } from "@distri/core/database/protocol/DatabaseError"
import type { SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import * as Clock from "effect/Clock"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import type { ClusterStorageFull, MessageTooLarge } from "../../ClusterError.ts"
import { fromLocalReplica, hasReason, type Job, Jobs, toJson } from "../storage/collections.ts"
import { currentInstance, entityOfInstance } from "../storage/currentWork.ts"
import { jobPrefix } from "../storage/effectInternals.ts"
import { hashOf } from "../storage/envelopes.ts"
import * as Flow from "./flow.ts"
import type { laneFieldsOf } from "./upkeep.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import * as Withdrawal from "../workflows/withdrawal.ts"
import * as Position from "./pure/Position.ts"
import type { CheckQuota } from "../storage/quota.ts"
import { notAhead } from "../storage/retentionClock.ts"
import type { Trials } from "../leases/trials.ts"
import { dueIn, makeClaims, makeWakeWaiting } from "./outcomes.ts"
import { keepLinesMoving } from "./keys.ts"
import type { JobRetention } from "./retention.ts"
import { makeTake } from "./jobTakers.ts"
import { warnIfOther } from "./sharedIds.ts"
import { watchSigners } from "./takeover.ts"
import { asPartOfRun } from "../workflows/replay.ts"

type Store = PersistedQueue.PersistedQueueStore["Service"]

const { collection } = Jobs

let lastQueue = { name: "", hash: hashOf("") }
/** A busy queue is named twice for each job, so the last hash is kept. */
const hashOfQueue = (name: string): string => {
  if (lastQueue.name !== name) lastQueue = { name, hash: hashOf(name) }
  return lastQueue.hash
}

const mapToQueueError = <A, E extends Error, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.mapError(
    effect,
    (cause) => new PersistedQueue.PersistedQueueError({ message: cause.message, cause })
  )

/** What Effect's queue gives its store, and what `Queue` adds. */
export type Offer = Parameters<Store["offer"]>[0] & {
  readonly key?: string | undefined
  readonly ifExists?: "keep" | "replace" | undefined
  readonly laneFields?: ReturnType<typeof laneFieldsOf> | undefined
}

/** The writes that add a job. They fail with `ConditionFailed` if the queue has a job with this id. */
export type OperationsOfOffer = (
  offer: Offer
) => Effect.Effect<ReadonlyArray<SingleOperation>, MessageTooLarge | ClusterStorageFull>

const makeOperationsOfOffer = (
  checkQuota: CheckQuota,
  nextPosition: () => number,
  random: SecureRandom["Service"]
): OperationsOfOffer =>
  Effect.fnUntraced(function* (offer) {
    const { deduplicate, delay, element, id, isCustomId, key, laneFields, name } = offer
    const item = yield* toJson(`an element of the queue ${name}`, { id, element })
    const sender = yield* currentInstance
    yield* checkQuota(sender !== undefined)
    const _id = hashOf(name, id)
    const run = sender === undefined ? null : entityOfInstance(sender)
    const job = {
      queue: hashOfQueue(name),
      name,
      item,
      attempts: 0,
      position: nextPosition(),
      run,
      ...laneFields,
      ...(!isCustomId && { isAnonymous: true }),
      ...(isCustomId && !name.startsWith(jobPrefix) && { idempotencyKey: yield* random.uuidV4() })
    }
    const { currentDate } = dueIn(delay ?? Duration.zero)
    // An upsert, because only an update can write the log time. Its condition holds for no stored job.
    const add: SingleOperation = {
      _tag: "UpdateDocument",
      collection,
      id: _id,
      upsert: true,
      if: { state: null },
      ...(key === undefined
        ? { set: { ...job, state: "pending" }, currentDate }
        : {
            set: { ...job, state: "queued", key: hashOf(name, key) },
            currentDate: { ...currentDate, offeredAt: 0 }
          })
    }
    const additions = [add, ...(yield* Withdrawal.entriesOf(_id))]
    // With `untilExecuted`, an ended job with this id does not count as a duplicate.
    return deduplicate === "untilExecuted"
      ? [{ _tag: "DeleteDocuments", collection, filter: { _id, ...hasEnded } }, ...additions]
      : additions
  })

/** The states of a job that has not ended. */
export const openStates = ["pending", "queued"] as const
const hasEnded = { state: { $in: ["completed", "failed"] } } as const

/** The update that ends a job unfinished. It leaves the line of its key, which then goes on (`jobKeys.ts`). */
export const cancellationOf = (cause: string) => ({
  set: { state: "failed", cause },
  unset: ["claim", "waits"],
  rename: { key: "formerKey" },
  ...dueIn(0)
})

/** Builds the store's `offer`. Offers that come together share a log entry. */
const makeOffer = Effect.fnUntraced(function* (operationsOf: OperationsOfOffer) {
  const database = yield* Database
  const { barrier, documents, getAll } = database
  const commit = yield* GroupCommit.make
  const storedOf = ({ id, name }: Offer) =>
    Effect.map(
      getAll(collection, [hashOf(name, id)], fromLocalReplica),
      ([job]) => job?.document as Job | undefined
    )

  const add = Effect.fnUntraced(function* (offer: Offer) {
    if (yield* Withdrawal.holdBack(hashOf(offer.name, offer.id))) return
    // So that its position is above that of each offer that another node has acknowledged.
    if (offer.key !== undefined) yield* barrier
    const operations = yield* operationsOf(offer)
    const stored = offer.isCustomId ? yield* storedOf(offer) : undefined
    if (stored?.isWithdrawn === true) {
      const filter = { _id: stored._id, isWithdrawn: true }
      yield* documents.execute({ _tag: "DeleteDocuments", collection, filter })
    }
    // A refusal would make the whole group go again, one by one.
    if (offer.deduplicate === "untilExecuted" || stored !== undefined)
      return void (yield* documents.execute({ _tag: "Batch", operations }))
    yield* commit({ checks: [], operations, length: lengthOf(operations[0]!) })
  })
  return (offer: Offer) =>
    guardWrite(() => add(offer)).pipe(
      // If the queue already has a job with this id, the offer has no effect.
      Effect.catchIf(
        (error) => hasReason("ConditionFailed")(error as WriteError),
        () => warnIfOther(database, offer)
      ),
      mapToQueueError,
      asPartOfRun
    )
})

const lengthOf = (add: SingleOperation) => {
  const { item, name } = (add as typeof UpdateDocument.Type).set as Job
  return item.length + name!.length
}

interface Options {
  readonly leaseMs: number
  readonly checkQuota: CheckQuota
  readonly jobRetention: JobRetention
  readonly trials: Trials
}

export const make = Effect.fnUntraced(function* (options: Options) {
  const { checkQuota, jobRetention, leaseMs, trials } = options
  const { host } = yield* Database
  let position = 0
  const nextPosition = () => (position = Position.next(position, host!.current().index))
  const operationsOfOffer = makeOperationsOfOffer(checkQuota, nextPosition, yield* SecureRandom)
  // The workers have a group of their own, so that no renewal waits behind a flood of offers.
  const claims = yield* makeClaims(leaseMs, yield* GroupCommit.make, nextPosition)
  yield* keepLinesMoving(yield* GroupCommit.make)
  const flow = yield* Flow.make(claims, leaseMs)
  const take = yield* makeTake(claims, flow, trials)
  const findSigned = yield* watchSigners(claims, leaseMs)
  const wakeWaiting = yield* makeWakeWaiting
  /** The names of the queues that this node has used, by hash. The jobs of an earlier release have only that. */
  const names = new Map<string, string>()

  const deleteOlder = (state: "completed" | "failed", age = Duration.infinity) =>
    Duration.isFinite(age)
      ? Effect.flatMap(Clock.currentTimeMillis, (ms) =>
          jobRetention.deleteJobs(
            state,
            notAhead(ms, host!.current().time) - Duration.toMillis(age)
          )
        )
      : Effect.void

  const store = PersistedQueue.PersistedQueueStore.of({
    offer: yield* makeOffer(operationsOfOffer),
    take: Effect.fnUntraced(function* (options) {
      // Refuses a take inside a mutation.
      yield* guardWrite(() => Effect.void)
      const queue = hashOfQueue(options.name)
      if (!names.has(queue)) {
        names.set(queue, options.name)
        yield* wakeWaiting(queue)
        yield* findSigned(queue)
      }
      return yield* take(queue, options)
    }, mapToQueueError),
    cleanup: ({ failedTimeToLive, timeToLive }) =>
      mapToQueueError(
        Effect.andThen(
          deleteOlder("completed", timeToLive),
          deleteOlder("failed", failedTimeToLive)
        )
      )
  })
  return { store, operationsOfOffer, flow, names: names as ReadonlyMap<string, string> }
})
