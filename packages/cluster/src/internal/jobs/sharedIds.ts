/** Logs an offer that has had no effect, because a job with another value has its id (WF76). */
import type { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import { getLocal, type Job, Jobs, toJson } from "../collections.ts"
import { hashOf, jobPrefix } from "../envelopes.ts"

interface Offered {
  readonly name: string
  readonly id: string
  readonly element: unknown
}

export const warnIfOther = Effect.fnUntraced(
  function* (database: Database["Service"], { element, id, name }: Offered) {
    // The value of such a job has the trace of the replay that offers it.
    if (name.startsWith(jobPrefix)) return
    const stored = yield* getLocal<Job>(database, Jobs.collection, hashOf(name, id))
    const item = yield* toJson(`an element of the queue ${name}`, { id, element })
    if (stored === undefined || stored.document.item === item) return
    database.host!.warn(
      "job id",
      name,
      () =>
        `the job ${JSON.stringify(id)} of the queue ${name} exists with another value, so an offer has had no effect; all users share the ids of a queue, so put the tenant into them`
    )
  },
  (warning) => Effect.ignoreCause(warning)
)
