/** The queries and updates of stored jobs that several steps of a job's life share. */
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import * as Duration from "effect/Duration"
import * as Poison from "../leases/pure/Poison.ts"
import type { Job } from "../storage/collections.ts"
import { hashOf } from "../storage/envelopes.ts"

export const earliestFirst = [
  ["at", 1],
  ["position", 1]
] as const

let lastQueue = { name: "", hash: hashOf("") }
/** A busy queue is named twice for each job, so the last hash is kept. */
export const hashOfQueue = (name: string): string => {
  if (lastQueue.name !== name) lastQueue = { name, hash: hashOf(name) }
  return lastQueue.hash
}

/** The update that sets `at` to the log entry's timestamp plus `delay`. */
export const dueIn = (delay: Duration.Input) => ({
  currentDate: { at: Math.ceil(Duration.toMillis(delay)) }
})

/** A completed job has `digest` in place of `element`, if its caller has chosen its id. */
export const itemOf = ({ item }: Job) =>
  JsonMarks.parse(item) as { element: unknown; id: string; digest?: string }

/** Tells the repeat of an offer from a new value. */
export const digestOf = (item: string): string => hashOf(item).slice(0, 8)

/** The job has just been claimed, so its last delivery is this one. */
export const historyOf = ({ deliveries = 1, strikes = 0 }: Job): Poison.History => ({
  crashes: deliveries - 1,
  strikes
})

export const isSuspect = (job: Job): boolean => Poison.verdictOf(historyOf(job)) === "try alone"

/** Of a job that has a claim (`slots.ts`). */
export const slotOf = ({ claim, slot }: Job) =>
  slot !== undefined && slot.claim === claim ? slot.state : "held"

/** The states of a job that has not ended. */
export const openStates = ["pending", "queued"] as const

/** The update that ends a job unfinished. It leaves the line of its key, which then goes on (`keys.ts`). */
export const cancellationOf = (cause: string) => ({
  set: { state: "failed", cause },
  unset: ["claim", "waits", "next"],
  rename: { key: "formerKey" },
  ...dueIn(0)
})
