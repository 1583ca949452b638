/**
 * The receipts of the blocks in a job or a persisted message. They are a field of its own document, so they go with
 * it whichever release deletes it, and other work with the same id begins without any (WF32).
 */
import type { Database } from "@distri/core/database/node/Database"
import type { Found } from "@distri/core/database/protocol/Documents"
import * as Effect from "effect/Effect"
import { getLocal, type Job, Jobs, type Request, Requests, toJson } from "../collections.ts"
import { describeRequest, receiptKeyOf, shorten } from "../envelopes.ts"
import { type ClaimedJob, JobLost } from "../jobs/currentJob.ts"
import { abandon, describeType, type Message } from "../messages/entities.ts"
import { updateOf } from "../messages/requestUpdates.ts"
import type { Ownership } from "../runnerStorage.ts"
import { isError } from "./block.ts"
import type { Receipt } from "./commit.ts"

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

export const ofJob = ({ database }: Node, job: ClaimedJob, name: string): Receipt => {
  const { _id: id, claim } = job
  const owner = job.name === undefined ? "a queue" : `the queue ${job.name}`
  const key = receiptKeyOf(name)
  let current: Found<Job>
  return {
    owner,
    pause,
    isLeased: job.isLeased,
    find: Effect.flatMap(getLocal<Job>(database, Jobs.collection, id), (found) => {
      if (found?.document.claim !== claim)
        return Effect.die(
          new JobLost(
            `this attempt at a job of ${owner} ends here, because another worker has taken the job over, or an operator has removed it`
          )
        )
      current = found
      // After a crash the job has been delivered more often.
      return Effect.succeed(resultIn(found.document, key, job.deliveries === 1))
    }),
    writesOf: (text) =>
      Effect.map(additionOf(`a job of ${owner}`, current, key, text), ({ changes, isNew }) => [
        {
          _tag: "UpdateDocument",
          collection: Jobs.collection,
          id,
          ...changes,
          if: { claim, ...isNew }
        }
      ])
  }
}

export const ofMessage = (
  { database, ownership }: Node,
  message: Message,
  name: string
): Receipt => {
  const owner = `the ${describeType(message.entityType)}`
  const key = receiptKeyOf(name)
  let current: Found<Request>
  let fence: ReturnType<Ownership["fence"]>
  return {
    owner,
    pause,
    isLeased: Effect.sync(ownership.isLeaseLive),
    find: Effect.gen(function* () {
      const found = yield* getLocal<Request>(database, Requests.collection, message.id)
      fence = ownership.fence(message.shard)
      if (fence === undefined) return yield* abandon
      if (found?.document.isPending !== true)
        return yield* Effect.die(
          new Error(
            `transact needs a message that is stored and has no reply yet, but ${message.tag} of ${owner} is none; annotate it with ClusterSchema.Persisted, and let the handler wait for the block`
          )
        )
      current = found
      return resultIn(found.document, key, message.isRetry === true)
    }),
    writesOf: (text) =>
      Effect.map(additionOf(`a message of ${owner}`, current, key, text), ({ changes, isNew }) => [
        ...fence!,
        updateOf(current, { ...changes, if: { isPending: true, ...isNew } })
      ])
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
