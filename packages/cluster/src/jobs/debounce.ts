/**
 * Merges the offers with one id (WF116). They share one document, so their runs cannot overlap.
 *
 *   waiting --offer--> waiting, until `wait` from now, but not past `deadline`
 *   running --offer--> running, with the offer in `next` --outcome--> waiting, as `next` says
 */
import type { DbWrite } from "@distri/functions/DbWrite"
import type { SingleOperation, UpdateDocument } from "@distri/store/command/Command"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import { type Job, Jobs, toJson } from "../storage/collections.ts"
import { writeAll } from "../storage/inMutation.ts"
import type { Offer } from "./offers.ts"
import type { OfferOptions } from "./options.ts"
import { freeId, readJob } from "./withdrawals.ts"

const { collection } = Jobs
/** A document holds two payloads during a run. */
const payloadMaxBytes = 200 * 1024
const carried = ["item", "idempotencyKey", "lane", "group"] as const

export const waitsOf = ({ maxWait, wait }: NonNullable<OfferOptions["debounce"]>) => {
  const waitMs = Math.max(0, Math.ceil(Duration.toMillis(wait)))
  return { waitMs, maxWaitMs: Math.ceil(Duration.toMillis(maxWait ?? 10 * waitMs)) }
}

/** `addition` would add the offer as a plain job. */
export const addDebounced = Effect.fnUntraced(function* (
  write: DbWrite["Service"],
  offer: Offer,
  [addition, ...others]: ReadonlyArray<SingleOperation>
) {
  yield* toJson(`a debounced element of the queue ${offer.name}`, [offer.element], payloadMaxBytes)
  const { maxWaitMs, waitMs } = waitsOf(offer.debounce!)
  const add = addition as typeof UpdateDocument.Type
  const stored = yield* readJob(add.id)
  const isRunning = stored?.claim !== undefined && stored.isWithdrawn !== true
  const hasYetToRun = !isRunning && stored?.state === "pending" && stored.attempts === 0
  const deadline = (hasYetToRun ? stored.deadline : undefined) ?? stored?.next?.deadline
  const path = (field: string) => (isRunning ? `next.${field}` : field)
  const update = { _tag: "UpdateDocument", collection, id: add.id } as const
  const currentDate = { [path("at")]: waitMs, ...(!deadline && { [path("deadline")]: maxWaitMs }) }
  if (isRunning) {
    const set = Object.fromEntries(
      carried.flatMap((field) => (field in add.set! ? [[path(field), add.set![field]!]] : []))
    )
    const unset = carried.filter((field) => !(field in add.set!)).map(path)
    yield* writeAll(write, [{ ...update, set, unset, currentDate }])
  } else {
    yield* freeId(write, { ...offer, ifExists: "replace" })
    yield* writeAll(write, [
      { ...add, set: { ...add.set, ...(deadline && { deadline }) }, currentDate },
      ...others
    ])
  }
  if (deadline) yield* writeAll(write, [{ ...update, min: { [path("at")]: deadline } }])
})

/** Replaces a job whose attempt has ended by its `next`, if it has one. It is never refused. */
export const succession = (_id: string): SingleOperation => ({
  _tag: "UpdateDocuments",
  collection,
  // In `$and`, so that the search goes by id.
  filter: { _id, $and: [{ "next.item": { $exists: true } }, { claim: null }] },
  set: { state: "pending", attempts: 0 },
  unset: ["receipts", "failedBlock", "cause", "waits", "isAnonymous"],
  rename: Object.fromEntries(
    [...carried, "at", "deadline"].map((field) => [`next.${field}`, field])
  )
})

/** The writes that go with the outcome of `job`. Any job with a given id may get a `next` while it runs. */
export const successionOf = ({ _id, isAnonymous }: Job) => (isAnonymous ? [] : [succession(_id)])
