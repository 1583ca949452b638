/**
 * The receipts of the blocks in a job or a persisted message. They are a field of its own document, so they go with
 * it whichever release deletes it, and other work with the same id begins without any (WF32).
 */
import type { Database } from "@distri/core/database/node/Database"
import type { Found } from "@distri/core/database/protocol/Documents"
import { DbWrite } from "@distri/core/functions/DbWrite"
import { rawOf } from "@distri/core/unstable/database/node/RawDatabase"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import { getLocal, type Job, Jobs, type Request, Requests, toJson } from "../storage/collections.ts"
import { describeRequest, receiptKeyOf, shorten } from "../storage/envelopes.ts"
import { type ClaimedJob, JobLost } from "../jobs/consumer.ts"
import { noRoom } from "../jobs/fullDatabase.ts"
import { replacesOwnJob } from "../jobs/withdrawals.ts"
import { abandon, describeType, type Message } from "./entities.ts"
import { updateOf } from "./requestUpdates.ts"
import { monotonicMs, type Ownership } from "../leases/runnerStorage.ts"
import { isError } from "../transact/block.ts"
import type { Receipt } from "../transact/commit.ts"

export interface Node {
  readonly database: Database["Service"]
  readonly ownership: Ownership
}

/** A node that stops must not wait for the database. The work is delivered again. */
const pause = (ms: number) => Effect.interruptible(Effect.sleep(ms))

const hasFailedLast = ({ failedBlock }: Job | Request, key: string) =>
  failedBlock?.startsWith(`${key}/`) === true

/** After a failed attempt, an error does not count unless a later block has acted on it (WF30). */
const resultIn = (document: Job | Request, key: string, isRetry: boolean) =>
  isRetry && hasFailedLast(document, key) ? undefined : document.receipts?.[key]

/** The update that gives the document a receipt, unless it has got one for that block since it was read. */
const additionOf = (what: string, found: Found<Job | Request>, key: string, text: string) => {
  const { document, rev } = found
  const path = `receipts.${key}`
  const isNew = hasFailedLast(document, key)
    ? { failedBlock: document.failedBlock! }
    : { [path]: { $exists: false } }
  const changes = isError(text)
    ? { set: { [path]: text, failedBlock: `${key}/${rev}` } }
    : { set: { [path]: text }, unset: ["failedBlock"] }
  return toJson(`${what}, with the results of its blocks,`, [document, key, text]).pipe(
    Effect.as({ changes, isNew }),
    Effect.orDie
  )
}

/** What the receipts and the fences of a job share. */
const accessToJob = ({ database }: Node, job: ClaimedJob) => {
  const { _id: id, claim, hasReplacedItself } = job
  const { collection } = Jobs
  const owner = job.name === undefined ? "a queue" : `the queue ${job.name}`
  const whyLost = () =>
    hasReplacedItself
      ? new Error(
          `a job of ${owner} has replaced itself, and so commits nothing more; offer its successor in its last transaction`
        )
      : new JobLost(
          `this attempt at a job of ${owner} ends here, because the job was withdrawn, or another worker has taken it over`
        )
  let isShown = false
  const onFull = (isWaiting: boolean) => {
    if (isWaiting === isShown) return Effect.void
    const changes = isWaiting ? { set: { cause: noRoom, waits: 0 } } : { unset: ["cause", "waits"] }
    const update = { _tag: "UpdateDocument", collection, id, if: { claim }, ...changes } as const
    const updating = rawOf(database).documents.execute(update)
    return Effect.ignore(Effect.map(updating, () => (isShown = isWaiting)))
  }
  return {
    shared: { owner, pause, isLeased: job.isLeased, onFull },
    get: Effect.flatMap(getLocal<Job>(database, collection, id), (found) =>
      found?.document.claim === claim ? Effect.succeed(found) : Effect.die(whyLost())
    ),
    // A transaction that replaces the job has read its claim, and so can commit only once.
    update: (changes: Operators, condition?: object) =>
      Effect.map(DbWrite, (write): ReadonlyArray<SingleOperation> =>
        replacesOwnJob.has(write)
          ? []
          : [{ _tag: "UpdateDocument", collection, id, ...changes, if: { claim, ...condition } }]
      )
  }
}

export const ofJob = (node: Node, job: ClaimedJob, name: string): Receipt => {
  const { get, shared, update } = accessToJob(node, job)
  const key = receiptKeyOf(name)
  let current: Found<Job>
  return {
    ...shared,
    // After a crash the job has been delivered more often.
    find: Effect.map(get, (found) =>
      resultIn((current = found).document, key, job.deliveries === 1)
    ),
    writesOf: (text) =>
      Effect.flatMap(
        additionOf(`a job of ${shared.owner}`, current, key, text),
        ({ changes, isNew }) => update(changes, isNew)
      )
  }
}

/** A claim that no other worker wants can outlast the idempotency key of a commit in doubt. */
const waitMaxMs = 5 * 60_000

export const fenceOfJob = (node: Node, job: ClaimedJob): Receipt => {
  const { get, shared, update } = accessToJob(node, job)
  let startMs: number | undefined
  return {
    ...shared,
    fenceOf: "checkpoint",
    // A refusal leaves no commit in doubt, so this wait may last.
    onFull: (isWaiting) => {
      startMs = undefined
      return shared.onFull(isWaiting)
    },
    find: Effect.flatMap(Effect.andThen(get, monotonicMs), (nowMs) =>
      nowMs - (startMs ??= nowMs) < waitMaxMs
        ? Effect.undefined
        : Effect.die(
            new JobLost("this attempt ends, because it has waited 5 minutes for the database")
          )
    ),
    // It changes nothing, because no count is below 0.
    writesOf: () => update({ max: { attempts: 0 } })
  }
}

/** What the receipts and the fences of a message share. */
const accessToMessage = ({ database, ownership }: Node, message: Message, caller: string) => {
  const owner = `the ${describeType(message.entityType)}`
  const get = Effect.gen(function* () {
    const found = yield* getLocal<Request>(database, Requests.collection, message.id)
    const checks = ownership.fence(message.shard)
    if (checks === undefined) return yield* abandon
    if (found?.document.isPending !== true)
      return yield* Effect.die(
        new Error(
          `${caller} needs a message that is stored and has no reply yet, but ${message.tag} of ${owner} is none; annotate it with ClusterSchema.Persisted, and let the handler wait for the block`
        )
      )
    return { found, checks }
  })
  // Effect lets a handler run on when its runner stops, but no stop should wait for room.
  const onFull = (isWaiting: boolean) =>
    isWaiting && ownership.isLeaving() ? abandon : Effect.void
  return { get, shared: { owner, pause, isLeased: Effect.sync(ownership.isLeaseLive), onFull } }
}

export const ofMessage = (node: Node, message: Message, name: string): Receipt => {
  const { get, shared } = accessToMessage(node, message, "transact")
  const key = receiptKeyOf(name)
  let current: Effect.Success<typeof get>
  return {
    ...shared,
    find: Effect.map(get, (got) =>
      resultIn((current = got).found.document, key, message.isRetry === true)
    ),
    writesOf: (text) =>
      Effect.map(
        additionOf(`a message of ${shared.owner}`, current.found, key, text),
        ({ changes, isNew }) => [
          ...current.checks,
          updateOf(current.found, { ...changes, if: { isPending: true, ...isNew } })
        ]
      )
  }
}

export const fenceOfMessage = (node: Node, message: Message): Receipt => {
  const { get, shared } = accessToMessage(node, message, "checkpoint")
  let current: Effect.Success<typeof get>
  return {
    ...shared,
    fenceOf: "checkpoint",
    find: Effect.map(get, (got) => void (current = got)),
    writesOf: () => Effect.succeed(current.checks)
  }
}

/** Lets a message wait for a release that can read its receipt (WF12). Ends when this node no longer has it. */
export const holdMessage = Effect.fnUntraced(function* (
  { database, ownership }: Node,
  message: Message,
  why: Error
) {
  const held = { state: "waiting", cause: shorten(why.message) }
  while (ownership.fence(message.shard) !== undefined) {
    const found = yield* getLocal<Request>(database, Requests.collection, message.id)
    if (found?.document.isPending !== true) return yield* Effect.die(why)
    if (found.document.held === undefined) {
      yield* Effect.logWarning(
        `${describeRequest(found.document)} waits for a release that can read it: ${held.cause}`
      )
      const marking = updateOf(found, { set: { held }, if: { isPending: true } })
      yield* Effect.ignore(database.documents.execute(marking))
    }
    yield* pause(1000)
  }
  return yield* abandon
})
