/** Holds back a queue or a group after a `RetryAfterError` with `holdBack` (WF100). */
import type { Documents } from "@distri/database/protocol/Documents"
import type * as Cause from "effect/Cause"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Job } from "../storage/collections.ts"
import { hashOf } from "../storage/envelopes.ts"
import { holdBackOf } from "../transact/retries.ts"
import * as Controls from "./controls.ts"

interface Queue {
  readonly name: string
  readonly retryDelay: (attempts: number) => Effect.Effect<Duration.Duration>
}

export const holdBack = Effect.fnUntraced(function* (
  documents: Documents,
  job: Job,
  failure: Cause.Cause<unknown>,
  { name, retryDelay }: Queue
) {
  const wish = holdBackOf(failure)
  if (wish === undefined) return
  const delayMs = wish.delayMs ?? Duration.toMillis(yield* retryDelay(job.attempts))
  const group = wish.scope === "group" ? job.group : undefined
  const write = documents.execute(
    Controls.holdOf(name, group, hashOf(job._id, job.claim!), delayMs)
  )
  yield* write.pipe(
    Effect.catchTag("CollectionNotFound", () => Effect.andThen(Controls.create(documents), write)),
    Effect.catch(({ message }) =>
      Effect.logWarning(`the queue ${name} is not held back after a RetryAfterError: ${message}`)
    )
  )
})
