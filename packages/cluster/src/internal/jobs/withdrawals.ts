/** Takes a job out of its queue, with the commit of a mutation (WF82). */
import { DbRead } from "@distri/core/functions/DbRead"
import { type DbOperation, DbWrite } from "@distri/core/functions/DbWrite"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { type Job, Jobs } from "../collections.ts"
import { hashOf } from "../envelopes.ts"
import { CurrentJob } from "./currentJob.ts"

const refuse = (issue: string) => Effect.die(new Error(issue))

const isRunBy = (own: Job | undefined, { _id, claim }: Job) =>
  own?._id === _id && own.claim === claim

/** The transactions that have deleted the job in which they run. */
export const replacesOwnJob = new WeakSet<DbWrite["Service"]>()

/** A withdrawn job may keep its document until its attempt ends. Deletes that, if so, to make room for an offer. */
export const freeId = Effect.fnUntraced(function* (write: DbWrite["Service"], id: string) {
  const context = yield* Effect.context<never>()
  const stored = (yield* Context.getUnsafe(context, DbRead).get(Jobs, id))?.document as
    | Job
    | undefined
  if (stored?.isWithdrawn !== true) return false
  yield* Effect.orDie(write(Jobs, { _tag: "DeleteDocument", collection: Jobs.collection, id }))
  const own = Context.get(context, CurrentJob)
  if (isRunBy(own, stored)) {
    replacesOwnJob.add(write)
    own!.hasReplacedItself = true
  }
  return true
})

/** Deletes the job, so that its id is free, and a worker that has it loses its claim. False if it had completed. */
export const withdraw = Effect.fnUntraced(function* (
  name: string,
  id: string,
  purpose: "withdraw" | "replace"
) {
  const context = yield* Effect.context<never>()
  const write = Context.getOrUndefined(context, DbWrite)
  if (write === undefined)
    return yield* refuse(
      `only a mutation can ${purpose} a job of the queue ${name}; do that there, in a consumer, or in a block of transact`
    )
  const place = { collection: Jobs.collection, id: hashOf(name, id) }
  const stored = yield* Context.getUnsafe(context, DbRead).get(Jobs, place.id)
  if (stored === undefined) return false
  // The commit of a block needs the document of its own job. Its worker deletes that after this attempt.
  const isOwn = isRunBy(Context.get(context, CurrentJob), stored.document as Job)
  const operation: DbOperation = isOwn
    ? { _tag: "UpdateDocument", ...place, set: { isWithdrawn: true } }
    : { _tag: "DeleteDocument", ...place }
  yield* Effect.orDie(write(Jobs, operation))
  return (stored.document as Job).state !== "completed"
})
