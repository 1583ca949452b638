/** Decides what an offer means whose id a stored job has: a repeat, or a mistake that must not pass in silence (WF83). */
import * as JsonMarks from "@distri/core/rpc/codec/jsonMarks"
import * as Effect from "effect/Effect"
import type { Job } from "../storage/collections.ts"
import { entityOfInstance } from "../storage/currentWork.ts"
import { jobPrefix } from "../storage/effectInternals.ts"
import { bodyOf } from "../workflows/replay.ts"
import type { Offer } from "./offers.ts"
import { digestOf, itemOf } from "./stored.ts"

/** A job that an earlier release has completed has no digest, or even no item, and counts as the same. */
const hasOtherValue = (stored: Job, { element, id }: Offer) => {
  const item = JsonMarks.stringify({ id, element })
  if (stored.state !== "completed") return stored.item !== item
  const digest = stored.item === "" ? undefined : itemOf(stored).digest
  return digest !== undefined && digest !== digestOf(item)
}

/** A transaction commits once, so its offer is no repeat. Only a job that has yet to start can stand for it. */
const hasStarted = ({ claim, state }: Job) => {
  if (state === "completed" || state === "failed") return `has ${state}`
  return claim === undefined ? undefined : "is running"
}

/** Dies unless the job `stored` does what `offer` asks for, or the offer says to keep that job. */
export const checkUsedId = (offer: Offer, stored: Job | undefined, isInTransaction: boolean) =>
  Effect.withFiber(({ context }): Effect.Effect<void> => {
    const { deduplicate, id, ifExists, isOfQueue, name } = offer
    // The value of a `DurableQueue` job has the trace of the replay that offers it.
    if (stored === undefined || ifExists || deduplicate || name.startsWith(jobPrefix))
      return Effect.void
    const replay = isInTransaction ? undefined : bodyOf(context)
    // A replay repeats the offers of its body, perhaps with the schema of a later release.
    if (replay && (stored.run === undefined || stored.run === entityOfInstance(replay.instance)))
      return Effect.void
    const conflict = hasOtherValue(stored, offer)
      ? "exists with another value"
      : isInTransaction && isOfQueue && hasStarted(stored)
    if (!conflict) return Effect.void
    const option = isOfQueue
      ? `ifExists: "keep" to run one job for this id, or, in a mutation, ifExists: "replace" to run the new one`
      : `deduplicate: "untilRemoved" to run one job for this id`
    const mistake = `the job ${JSON.stringify(id)} of the queue ${name} ${conflict}, so this offer would have no effect; give the offer ${option}. All users share the ids of a queue`
    return replay?.refuse(mistake) ?? Effect.die(new Error(mistake))
  })
