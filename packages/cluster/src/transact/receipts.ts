/**
 * The receipts of the blocks in a job or a persisted message. They are a field of its own document, so they go with
 * it whichever release deletes it, and other work with the same id begins without any (WF32).
 */
import type { Found } from "@distri/database/protocol/Documents"
import * as Effect from "effect/Effect"
import { type Job, type Request, toJson } from "../storage/collections.ts"
import { isError } from "./block.ts"

const hasFailedLast = ({ failedBlock }: Job | Request, key: string) =>
  failedBlock?.startsWith(`${key}/`) === true

/** After a failed attempt, an error does not count unless a later block has acted on it (WF30). */
export const resultIn = (document: Job | Request, key: string, isRetry: boolean) =>
  isRetry && hasFailedLast(document, key) ? undefined : document.receipts?.[key]

/** The update that gives the document a receipt, unless it has got one for that block since it was read. */
export const additionOf = (
  what: string,
  found: Found<Job | Request>,
  key: string,
  text: string
) => {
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
