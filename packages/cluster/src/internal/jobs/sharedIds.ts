/** Logs an offer that has had no effect, because another job has its id (WF76, WF83). */
import type { Database } from "@distri/core/database/node/Database"
import * as Effect from "effect/Effect"
import { getLocal, type Job, Jobs, toJson } from "../storage/collections.ts"
import { currentInstance } from "../storage/currentWork.ts"
import { jobPrefix } from "../storage/effectInternals.ts"
import { hashOf } from "../storage/envelopes.ts"

interface Offered {
  readonly name: string
  readonly id: string
  readonly element: unknown
  readonly ifExists?: "keep" | "replace" | undefined
}

const cure = `give the offer ifExists: "replace" or "keep"`

export const warnIfOther = Effect.fnUntraced(
  function* (database: Database["Service"], { element, id, ifExists, name }: Offered) {
    // The value of such a job has the trace of the replay that offers it.
    if (name.startsWith(jobPrefix) || ifExists === "keep") return
    const stored = yield* getLocal<Job>(database, Jobs.collection, hashOf(name, id))
    const item = yield* toJson(`an element of the queue ${name}`, { id, element })
    if (stored === undefined) return
    const { item: storedItem, state } = stored.document
    const job = `the job ${JSON.stringify(id)} of the queue ${name}`
    const warn = (message: string) => database.host!.warn("job id", name, () => message)
    // A completed job has dropped its value.
    if (state !== "completed" && storedItem !== item)
      warn(
        `${job} exists with another value, so an offer has had no effect; all users share the ids of a queue, so put the tenant into them, or ${cure}`
      )
    // Each replay of a workflow repeats the offers of its body.
    else if ((state === "completed" || state === "failed") && !(yield* currentInstance))
      warn(`${job} has ${state}, so a new offer with its id has had no effect; ${cure}`)
  },
  (warning) => Effect.ignoreCause(warning)
)
