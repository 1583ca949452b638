/** Decides what an offer means whose id a stored job has: a repeat, or a mistake that must not pass in silence (WF83). */
import { CurrentPlace } from "@distri/rpc/request/Actor"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Job } from "../storage/collections.ts"
import { entityOfInstance } from "../storage/currentWork.ts"
import { jobPrefix } from "../storage/effectInternals.ts"
import { bodyOf, type Replay } from "../workflows/replay.ts"
import type { Offer } from "./offers.ts"
import { defaultPriority } from "./pure/Lanes.ts"
import { digestOf, itemOf } from "./stored.ts"

/** A job that an earlier release has completed has no digest, or even no item, and counts as the same. */
const hasOtherValue = (stored: Job, { element, id }: Offer) => {
  const item = JsonMarks.stringify({ id, element })
  if (stored.state !== "completed") return stored.item !== item
  const digest = stored.item === "" ? undefined : itemOf(stored).digest
  return digest !== undefined && digest !== digestOf(item)
}

/** Tells the repeat of an offer from one that asks for another time or order. A stored format. */
export const termsOf = ({ debounce, delay, givenAtMs, key, priority }: Offer): string =>
  digestOf(
    JSON.stringify([
      Duration.toMillis(delay ?? 0),
      givenAtMs,
      key,
      priority ?? defaultPriority,
      !debounce
    ])
  )

/** Undefined if `offer` repeats the call that has added `stored`. */
const differenceOf = (stored: Job, offer: Offer) => {
  if (hasOtherValue(stored, offer)) return "exists with another value"
  const terms = termsOf(offer)
  return (stored.terms ?? terms) === terms
    ? undefined
    : "exists with another delay, time, key or priority"
}

/** A transaction commits once, so its offer is no repeat. Only a job that has yet to start can stand for it. */
const hasStarted = ({ claim, state }: Job) => {
  if (state === "completed" || state === "failed") return `has ${state}`
  return claim === undefined ? undefined : "is running"
}

const fixOf = ({ isOfQueue }: Offer) =>
  isOfQueue
    ? `give the offer ifExists: "keep" to run one job for this id, or, in a mutation, ifExists: "replace" to run the new one`
    : `give the offer deduplicate: "untilRemoved" to run one job for this id`

/** A used id would stop a consumer at that event, perhaps long after its tests have passed. So it says at once what it means. */
export const checkIntent = (offer: Offer, context: Context.Context<never>): Effect.Effect<void> => {
  const { debounce, deduplicate, ifExists, isCustomId, name } = offer
  if (!isCustomId || ifExists || deduplicate || debounce) return Effect.void
  const place = Context.get(context, CurrentPlace)
  if (place?.isConsumer !== true) return Effect.void
  const mistake = `${place.name} offers a job of the queue ${name} with an id, and would stop at an event that uses an id again; ${fixOf(offer)}`
  return Effect.die(new Error(mistake))
}

/** A replay repeats the offers of its body, perhaps with the schema of a later release. */
const isReplayed = ({ run }: Job, replay: Replay | undefined) =>
  replay !== undefined && (run === undefined || run === entityOfInstance(replay.instance))

/** Whether a failed job has outlasted `keepFinished`, and so no longer stands for later offers of its id. */
export type HasLapsed = (job: Job) => boolean

export const makeHasLapsed =
  (keepMs: number, logTimeMs: () => number): HasLapsed =>
  ({ at, state }) =>
    state === "failed" && at.getTime() + keepMs <= logTimeMs()

/** A failed job will not do the work that `keep` expects of it. But a body may have made this offer before the failure. */
const isSpent = (offer: Offer, stored: Job, hasLapsed: HasLapsed, replay?: Replay) =>
  hasLapsed(stored) || (stored.state === "failed" && offer.ifExists === "keep" && !replay)

/**
 * Whether `offer` takes the place of the job `stored`. It has the same value, so no failed work is lost (WF117). A job
 * that holds the later jobs of its key leaves only by an operator's decision (WF27).
 */
export const isRetryOf = (offer: Offer, stored: Job, hasLapsed: HasLapsed, replay?: Replay) =>
  isSpent(offer, stored, hasLapsed, replay) &&
  stored.key === undefined &&
  !offer.name.startsWith(jobPrefix) &&
  !isReplayed(stored, replay) &&
  !hasOtherValue(stored, offer)

/** Dies unless the job `stored` does what `offer` asks for, or the offer says to keep that job. */
export const checkUsedId = (
  offer: Offer,
  stored: Job | undefined,
  hasLapsed: HasLapsed,
  isInTransaction: boolean
) =>
  Effect.withFiber(({ context }): Effect.Effect<void> => {
    const { deduplicate, id, ifExists, isOfQueue, name } = offer
    const replay = isInTransaction ? undefined : bodyOf(context)
    // The value of a `DurableQueue` job has the trace of the replay that offers it.
    if (stored === undefined || name.startsWith(jobPrefix) || isReplayed(stored, replay))
      return Effect.void
    const refuse = (conflict: string, fix: string) => {
      const mistake = `the job ${JSON.stringify(id)} of the queue ${name} ${conflict}, so this offer would have no effect; ${fix}. All users share the ids of a queue`
      return replay?.refuse(mistake) ?? Effect.die(new Error(mistake))
    }
    const fixOfFailed = `retry or delete that job: run "distri queues retry ${name} ${id}" or "distri queues delete ${name} ${id}"${isOfQueue ? `, or, in a mutation, give the offer ifExists: "replace"` : ""}`
    if (isSpent(offer, stored, hasLapsed, replay))
      return refuse("has failed, and keeps its id", fixOfFailed)
    if (ifExists || deduplicate) return Effect.void
    // A body cannot tell whether it has made this offer before the job failed.
    const mustBeWaiting = isInTransaction || (stored.state === "failed" && replay === undefined)
    const conflict =
      differenceOf(stored, offer) ?? (mustBeWaiting && isOfQueue && hasStarted(stored))
    if (!conflict) return Effect.void
    return refuse(conflict, stored.state === "failed" ? fixOfFailed : fixOf(offer))
  })
