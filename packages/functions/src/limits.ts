/**
 * The limits of a handler that depend on the amount of data, each with its cure. No small test meets them, so a node
 * warns when a handler has used half of one (FN27).
 */
import * as Store from "@distri/store/command/Limits"
import { reasonFor } from "@distri/rpc/request/refusedValues"
import { shownToCaller } from "@distri/rpc/request/RequestContext"
import { resultMaxBytes } from "./protocol/LiveService.ts"

export interface Limit {
  readonly max: number
  /** Completes "at most 10000 ...". */
  readonly what: string
  readonly cure: string
}

const limit = (max: number, what: string, cure: string): Limit => ({ max, what, cure })

const nextPart = "do the next part in the consumer of an event or, in a job, in another checkpoint"
const inParts = `do a part, and ${nextPart}`
const withOneFind = "read many documents with one find and $in, or look for an infinite loop"

export const readsOfQuery = limit(20_000, "reads", withOneFind)
export const depth = limit(32, "levels of queries in queries", "use a loop or a plain function")
export const found = limit(Store.matchesMax, "documents in a find", "give it a limit, or use page")
export const skipped = limit(
  Store.sortMax,
  "documents, with those of skip",
  "continue with the cursor of page instead"
)
export const list = limit(
  Store.longListMax,
  "values in an $in or $nin",
  "split the list, or store a field that selects these documents"
)
export const groups = limit(
  Store.pageMaxBytes,
  "bytes of groups or distinct values",
  "give the read a limit and a skip"
)

export const liveBytes = limit(
  resultMaxBytes,
  "bytes in a live result",
  "return one page, or fewer fields"
)
export const liveMs = limit(1000, "ms for a live run", "give its reads an index or a limit")
export const consumerMs = limit(60_000, "ms for an event", "offer a job for long work")

export const writes = limit(
  Store.large.writesMax,
  "writes",
  `change many documents with one updateAll or deleteAll, or ${inParts}`
)
export const reads = limit(Store.large.readsMax, "reads", withOneFind)
export const searches = limit(
  Store.readsMax,
  "reads and writes by filter",
  "join their filters with $in"
)
export const matches = limit(
  Store.matchesMax,
  "matches in an updateAll or deleteAll",
  `give it a limit and a filter that leaves out what is done, and ${nextPart}`
)
export const grouped = limit(
  Store.matchesMax,
  "documents behind an aggregate or distinct",
  "keep the total in a document, or compute it in a query"
)
export const corrected = limit(
  Store.matchesMax,
  "documents to examine for a read or a write by a field that an upgrade, a default or a cascade under way changes",
  `narrow it by another field, run "distri migrate", or wait for the cascade`
)
export const changes = limit(Store.large.changesMax, "changed documents", inParts)
export const updatedBytes = limit(
  Store.large.updatedMaxBytes,
  "bytes of updated documents",
  inParts
)
export const commitBytes = limit(
  Store.commandMaxBytes,
  "bytes of writes, events and filters",
  `${inParts}. If it updates documents of an earlier schema, which it then stores whole, run migrate first`
)
export const documentBytes = limit(
  Store.documentMaxBytes,
  "bytes in a document or an event",
  "keep a list that grows in a collection of its own, and put only ids into an event"
)
export const indexEntries = limit(
  Store.indexEntriesMax,
  "entries of one document in an index",
  "keep a list that grows in a collection of its own, and search long texts without $suffixes"
)
/** Every node keeps each outcome for as long as its key. */
export const outcome = limit(
  64 * 1024,
  "characters of JSON in its result or error",
  "return ids or one page, and read the rest with a query"
)

/** A batch that is refused this often, although each of its attempts succeeds, will never commit. */
export const refusalsMax = 100

/** A payload alone can exceed these (GW70). */
const ofPayload = new Set([
  commitBytes,
  documentBytes,
  outcome,
  reads,
  readsOfQuery,
  searches,
  skipped,
  writes
])

/** The same transaction would exceed these again, whatever else changes. */
const ofSize = new Set([
  changes,
  commitBytes,
  documentBytes,
  outcome,
  reads,
  searches,
  updatedBytes,
  writes
])

/** A handler has exceeded a limit. The message names the handler and the cure. */
export class LimitExceeded extends Error {}
class Oversized extends LimitExceeded {}

/** Whether `error` has ended a transaction that is too large. */
export const isOversized = (error: object): boolean => error instanceof Oversized

export const errorOf = (name: string, met: Limit, cause?: Error): Error => {
  const message = `${name} may have at most ${met.max} ${met.what}; ${met.cure}`
  return Object.assign(
    new (ofSize.has(met) ? Oversized : LimitExceeded)(message, cause && { cause }),
    // A cause has its own reason.
    ofPayload.has(met) && !cause && { [shownToCaller]: reasonFor("TooLarge") }
  )
}

export const tooLargeToCorrect = (name: string, collection: string) =>
  new LimitExceeded(
    `${name} reads more of "${collection}" than a node can hold, by a field that an upgrade, a default or a cascade under way changes; ${corrected.cure}`
  )

/** The errors of the store advise what a client can do. */
export const withCure = (name: string, error: Error & { readonly _tag: string }): Error => {
  if (error._tag === "TooLarge") return errorOf(name, commitBytes, error)
  if (error._tag === "DocumentTooLarge") return errorOf(name, documentBytes, error)
  if (error._tag !== "LimitReached" || !("max" in error)) return error
  const met = [changes, updatedBytes].find(({ max }) => max === error.max)
  return met === undefined ? error : errorOf(name, met, error)
}
