/** Takes a job out of its queue, with the commit of a mutation (WF82). */
import { DbRead } from "@distri/functions/DbRead"
import { type DbOperation, DbWrite } from "@distri/functions/DbWrite"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { type Job, Jobs } from "../storage/collections.ts"
import { hashOf } from "../storage/envelopes.ts"
import { CurrentJob } from "../storage/currentWork.ts"
import type { Offer } from "./offers.ts"

export const needsMutation = (verb: "withdraw" | "replace" | "debounce", name: string) =>
  Effect.die(
    new Error(
      `only a mutation can ${verb} a job of the queue ${name}; do that there, in an event consumer, or in a block of transact`
    )
  )

/** Reads a job in the current transaction. */
export const readJob = (_id: string) =>
  Effect.withFiber(({ context }) =>
    Effect.map(
      Context.getUnsafe(context, DbRead).get(Jobs, _id),
      (found) => found?.document as Job | undefined
    )
  )

const isRunBy = (own: Job | undefined, { _id, claim }: Job) =>
  own?._id === _id && own.claim === claim

/** The transactions that have deleted the job in which they run. Their triggers share `DbRead`, but not `DbWrite`. */
const replacers = new WeakSet<DbRead["Service"]>()

const transaction = Effect.withFiber(({ context }) =>
  Effect.succeed(Context.getUnsafe(context, DbRead))
)

export const replacesOwnJob = Effect.map(transaction, (each) => replacers.has(each))

/**
 * Deletes the job with the id of `offer`, if the offer replaces it, or if it is withdrawn and only waits for the end of
 * its attempt. A replaced job is not marked as withdrawn first, because an engine would store that change too (PG98).
 */
export const freeId = Effect.fnUntraced(function* (write: DbWrite["Service"], offer: Offer) {
  const id = hashOf(offer.name, offer.id)
  const stored = yield* readJob(id)
  if (stored === undefined) return false
  if (stored.isWithdrawn !== true && offer.ifExists !== "replace") return false
  yield* Effect.orDie(write(Jobs, { _tag: "DeleteDocument", collection: Jobs.collection, id }))
  const own = yield* CurrentJob
  if (isRunBy(own, stored)) {
    replacers.add(yield* transaction)
    own!.hasReplacedItself = true
  }
  return true
})

/** Deletes the job, so that its id is free, and a worker that has it loses its claim. False if it had completed. */
export const withdraw = Effect.fnUntraced(function* (name: string, id: string) {
  const context = yield* Effect.context<never>()
  const write = Context.getOrUndefined(context, DbWrite)
  if (write === undefined) return yield* needsMutation("withdraw", name)
  const place = { collection: Jobs.collection, id: hashOf(name, id) }
  const stored = yield* readJob(place.id)
  if (stored === undefined) return false
  // The commit of a block needs the document of its own job. Its worker deletes that after this attempt.
  const isOwn = isRunBy(Context.get(context, CurrentJob), stored)
  const operation: DbOperation = isOwn
    ? { _tag: "UpdateDocument", ...place, set: { isWithdrawn: true } }
    : { _tag: "DeleteDocument", ...place }
  yield* Effect.orDie(write(Jobs, operation))
  return stored.state !== "completed"
})
