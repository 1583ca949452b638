/** Adds a job from wherever a program offers it: with the commit of a mutation, or else at once (WF20). */
import { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as DateTime from "effect/DateTime"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { type PersistedQueueError, PersistedQueueStore } from "effect/persistence/PersistedQueue"
import * as Schema from "effect/Schema"
import { Database } from "@distri/database/node/Database"
import { guardWrite } from "@distri/rpc/calls/isolation"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import { DbWrite } from "@distri/functions/DbWrite"
import { strictPayload } from "@distri/rpc/service/strictJson"
import { redirect } from "@distri/rpc/request/RequestContext"
import type { SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import type { ClusterStorageFull, MessageTooLarge } from "../errors/ClusterError.ts"
import { hasConsumer } from "../transact/attempts.ts"
import {
  fromLocalReplica,
  getLocal,
  hasReason,
  isTransient,
  type Job,
  Jobs,
  type Schedule,
  toJson
} from "../storage/collections.ts"
import { currentInstance, entityOfInstance, IsInActivity } from "../storage/currentWork.ts"
import { jobPrefix } from "../storage/effectInternals.ts"
import { dateOf, hashOf } from "../storage/envelopes.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import type { CheckQuota } from "../storage/quota.ts"
import { asPartOfRun, bodyOf } from "../workflows/replay.ts"
import * as Withdrawal from "../workflows/withdrawal.ts"
import { addDebounced } from "./debounce.ts"
import type { OfferOptions } from "./options.ts"
import * as Policy from "./policy.ts"
import { laneFieldsOf } from "./upkeep.ts"
import { checkIntent, checkUsedId, type HasLapsed, isRetryOf, termsOf } from "./usedIds.ts"
import { writeAll } from "../storage/inMutation.ts"
import { defaultPriority } from "./pure/Lanes.ts"
import {
  findRunner,
  HasNoRunner,
  noWorkers,
  type Runner,
  runnerOfMutation,
  withAllWorkers
} from "./runners.ts"
import { dueIn, hashOfQueue } from "./stored.ts"
import { freeId, needsMutation, readJob } from "./withdrawals.ts"

const { collection } = Jobs

interface Options extends OfferOptions {
  readonly deduplicate?: "untilExecuted" | "untilRemoved" | undefined
}

interface Definition {
  readonly name: string
  readonly schema: Schema.Codec<unknown, unknown>
  /** Whether it is a queue of `Queue.make`, whose consumers the runner knows. */
  readonly hasConsume?: boolean
  readonly policy?: Policy.Policy
}

export const offerAnywhere = Effect.fnUntraced(function* (
  { name, schema, hasConsume, policy = Policy.none }: Definition,
  value: unknown,
  { at, debounce, deduplicate, id: givenId, ifExists, key, priority, ...options }: Options
) {
  const context = yield* Effect.context<never>()
  const write = Context.getOrUndefined(context, DbWrite)
  const element = yield* Schema.encodeEffect(strictPayload(schema))(value)
  const laneFields = laneFor(name, policy, value, priority)
  if (write === undefined && givenId === undefined) yield* refuseInBody(name)
  if (write === undefined && ifExists === "replace") yield* needsMutation("replace", name)
  if (write === undefined && debounce) yield* needsMutation("debounce", name)
  const runner = yield* write === undefined
    ? runnerOutsideMutation(context, name)
    : runnerOfMutation
  runner.queueSchemas.set(name, schema)
  if (hasConsume) warnIfUnconsumed(runner, name)
  const id = givenId ?? (yield* Context.get(runner.context, SecureRandom).uuidV4())
  const delay = Duration.max(Duration.fromInputUnsafe(options.delay ?? 0), Duration.zero)
  yield* refuseEndlessDelay(name, delay)
  const givenAtMs = at ? DateTime.toEpochMillis(DateTime.makeUnsafe(at)) : undefined
  const offer: Offer = {
    name,
    id,
    key,
    element,
    delay,
    at: givenAtMs === undefined ? undefined : futureOf(givenAtMs, runner),
    givenAtMs,
    priority,
    debounce,
    deduplicate,
    isCustomId: givenId !== undefined,
    ifExists,
    isOfQueue: hasConsume,
    laneFields
  }
  if (givenId !== undefined) yield* checkIntent(offer, context)
  if (write === undefined)
    yield* addAtOnce(Context.get(runner.services, PersistedQueueStore), offer)
  else yield* addTo(write, runner, offer)
  return id
}, Effect.orDie)

/** Effect's queue would store no job, and succeed. */
export const refuseEndlessDelay = (name: string, delay: Duration.Input = 0) =>
  Duration.toMillis(delay) === Infinity
    ? Effect.die(
        new TypeError(
          `an offer to the queue ${name} has an infinite delay, so its job would never run`
        )
      )
    : Effect.void

/** A job for a past time must not get ahead of the jobs that wait. */
const futureOf = (ms: number, { context }: Runner) =>
  ms > Context.get(context, Database).host!.current().time ? dateOf(ms) : undefined

/** Undefined for a job of a queue without flow control. */
export const laneFor = (name: string, policy: Policy.Policy, value: unknown, priority?: number) =>
  Policy.needsLanes(policy) || (priority ?? defaultPriority) !== defaultPriority
    ? laneFieldsOf(name, policy.groupOf?.(value), priority ?? undefined)
    : undefined

export const warnIfUnconsumed = ({ context }: Runner, name: string) => {
  const sharding = Context.get(context, Sharding)
  if (!withAllWorkers.has(sharding) || hasConsumer(sharding, name)) return
  Context.get(context, Database).host!.warn(
    "no consumer",
    name,
    () => `the jobs of the queue ${name} only wait; add its consume(...) to the workers of the App`
  )
}

/** No id could be derived that stays the same in each replay: the value and the order of offers may change (WF22). */
const refuseInBody = Effect.fnUntraced(function* (name: string) {
  if ((yield* currentInstance) !== undefined && !(yield* IsInActivity))
    yield* Effect.die(
      new Error(
        `each replay of this workflow would offer its job of the queue ${name} again; offer it in a step, transact("${name}", function* () { yield* ... }), or give it an id`
      )
    )
})

/** If the queue already has a job with this id, `usedIds.ts` decides, unless the offer replaces that. */
const addTo = (write: DbWrite["Service"], { hasLapsed, operationsOfOffer }: Runner, offer: Offer) =>
  Effect.flatMap(operationsOfOffer(offer), (operations) => {
    if (offer.debounce) return addDebounced(write, offer, operations)
    const adding = writeAll(write, operations)
    if (offer.ifExists === "replace") return Effect.andThen(freeId(write, offer), adding)
    return Effect.catchTag(adding, "ConditionFailed", () =>
      Effect.gen(function* () {
        if (yield* freeId(write, offer)) return yield* adding
        // Not from the replica, which lacks a job that this transaction has offered.
        const stored = yield* readJob(hashOf(offer.name, offer.id))
        if (stored && isRetryOf(offer, stored, hasLapsed))
          return yield* Effect.andThen(freeId(write, { ...offer, ifExists: "replace" }), adding)
        yield* checkUsedId(offer, stored, hasLapsed, /* isInTransaction */ true)
      })
    )
  })

/** The id keeps a repetition from adding a second job. */
const addAtOnce = (
  store: PersistedQueueStore["Service"],
  offer: Offer
): Effect.Effect<void, PersistedQueueError> =>
  Effect.catchIf(
    store.offer(offer),
    ({ cause }) => isTransient(cause),
    () => Effect.delay(addAtOnce(store, offer), "200 millis")
  )

/** A runner that is stopping can still store a job. */
const runnerOutsideMutation = (context: Context.Context<never>, name: string) => {
  const runner = findRunner(context)
  if (runner !== undefined) return Effect.succeed(runner)
  if (Context.get(context, HasNoRunner)) return noWorkers()
  if (Context.getOrUndefined(context, Database) !== undefined)
    return redirect("not a runner: it is starting, or lacks ClusterDistri.layer()", {
      started: true
    })
  const issue = `a job of the queue ${name} can be offered only on a node with ClusterDistri.layer; from a client, call a mutation that offers it`
  return Effect.die(new Error(issue))
}

/** What Effect's queue gives its store, and what `Queue` adds. */
export type Offer = Parameters<PersistedQueueStore["Service"]["offer"]>[0] & {
  readonly key?: string | undefined
  readonly ifExists?: "keep" | "replace" | undefined
  /** Of `Queue.make`. Effect's queue documents that an id adds one job, also after that has run. */
  readonly isOfQueue?: boolean | undefined
  readonly at?: Date | undefined
  /** The caller's `at`, also if that has passed. */
  readonly givenAtMs?: number | undefined
  readonly priority?: OfferOptions["priority"]
  readonly debounce?: OfferOptions["debounce"]
  readonly occurrence?: Job["occurrence"]
  readonly history?: Schedule["history"]
  readonly laneFields?: ReturnType<typeof laneFieldsOf> | undefined
}

/** The writes that add a job. They fail with `ConditionFailed` if the queue has a job with this id. */
export type OperationsOfOffer = (
  offer: Offer
) => Effect.Effect<ReadonlyArray<SingleOperation>, MessageTooLarge | ClusterStorageFull>

export const makeOperationsOfOffer = (
  checkQuota: CheckQuota,
  nextPosition: () => number,
  random: SecureRandom["Service"]
): OperationsOfOffer =>
  Effect.fnUntraced(function* (offer) {
    const { deduplicate, delay, element, id, isCustomId, key, laneFields, name, occurrence } = offer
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
      ...(offer.at && { at: offer.at }),
      ...(!isCustomId && { isAnonymous: true }),
      ...(occurrence && { occurrence, isAnonymous: true, ...offer.history }),
      ...(isCustomId &&
        !name.startsWith(jobPrefix) && {
          idempotencyKey: yield* random.uuidV4(),
          terms: termsOf(offer)
        })
    }
    const { currentDate } = offer.at ? { currentDate: {} } : dueIn(delay ?? Duration.zero)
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

const hasEnded = { state: { $in: ["completed", "failed"] } } as const

/** Builds the store's `offer`. Offers that come together share a log entry. */
export const makeOffer = Effect.fnUntraced(function* (
  operationsOf: OperationsOfOffer,
  hasLapsed: HasLapsed
) {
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
    if (stored && isRetryOf(offer, stored, hasLapsed, bodyOf(yield* Effect.context<never>()))) {
      const filter = { _id: stored._id, state: "failed", at: stored.at }
      const removal: SingleOperation = { _tag: "DeleteDocuments", collection, filter }
      return void (yield* documents.execute({
        _tag: "Batch",
        operations: [removal, ...operations]
      }))
    }
    // A refusal would make the whole group go again, one by one.
    if (offer.deduplicate === "untilExecuted" || stored !== undefined)
      return void (yield* documents.execute({ _tag: "Batch", operations }))
    yield* commit({ checks: [], operations, length: lengthOf(operations[0]!) })
  })
  const checkId = (offer: Offer) =>
    Effect.flatMap(getLocal<Job>(database, collection, hashOf(offer.name, offer.id)), (found) =>
      checkUsedId(offer, found?.document, hasLapsed, /* isInTransaction */ false)
    )
  return (offer: Offer) =>
    guardWrite(() => add(offer)).pipe(
      Effect.as(false),
      Effect.catchIf(
        (error) => hasReason("ConditionFailed")(error as WriteError),
        () => Effect.succeed(true)
      ),
      asPartOfRun,
      Effect.flatMap((isUsed) => (isUsed ? checkId(offer) : Effect.void))
    )
})

const lengthOf = (add: SingleOperation) => {
  const { item, name } = (add as typeof UpdateDocument.Type).set as Job
  return item.length + name!.length
}
