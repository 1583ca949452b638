/**
 * Deletes and clears what refers to the documents that a mutation has deleted (RF3). What does not fit into the
 * mutation becomes a remainder (`storage.ts`), which `sweep.ts` works off.
 */
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Read, SingleOperation } from "@distri/store/command/Command"
import type { Document } from "@distri/store/value/Value"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { Edge } from "@distri/database/node/references/references"
import { preload } from "../stored/preload.ts"
import type { Source } from "../stored/scan.ts"
import { edgesTo, findReferrers, goneWith, referring, writeFor } from "./edges.ts"
import { begin, Cascades, type Gone, valuesMax } from "./storage.ts"

/** What the cascades of one mutation may change, while all other writes wait. Only tests set it. */
export const CascadedMax = Context.Reference("@distri/core/CascadedMax", {
  defaultValue: () => 500
})
/** Each costs a read in the log, of which a mutation has 1,000. */
const searchesMax = 400
/** An outdated document is cleared by writing all of it, and a commit has a limited size. */
const bytesMax = 200_000
/** A document with triggers counts as so many, which leaves room for their searches and writes. */
const triggeredWeight = 20

/** What the cascades of a mutation have used so far. */
export interface Used {
  documents: number
  searches: number
  bytes?: number
}

/** The operations of a transaction. */
export interface Steps {
  readonly used: Used
  readonly source: () => Source
  /** The commit validates this read. */
  readonly dependOn: (definition: Any, read: Read) => Effect.Effect<unknown>
  /** Without rules and checks. */
  readonly write: (definition: Any, operations: Array<SingleOperation>) => Effect.Effect<unknown>
  readonly newId: Effect.Effect<string>
}

/** Returns whether it has left a remainder. */
export const cascade = Effect.fnUntraced(function* (
  steps: Steps,
  collection: string,
  deleted: ReadonlyArray<Document>
) {
  const { references } = steps.source().host
  const queue = goneWith(references, collection, deleted)
  let hasRemainder = false
  for (const gone of queue) {
    let isLeft = false
    for (const edge of edgesTo(references, gone)) {
      const done = yield* follow(steps, edge, gone)
      if (done === undefined) isLeft = true
      else if (edge.onDelete === "cascade")
        queue.push(...goneWith(references, edge.from.collection, done))
    }
    if (!isLeft) continue
    yield* steps.write(Cascades, begin(references, gone, yield* steps.newId))
    hasRemainder = true
  }
  return hasRemainder
})

/** Returns the documents that it has changed, or undefined if it has left some. */
const follow = Effect.fnUntraced(function* (steps: Steps, edge: Edge, gone: Gone) {
  const { used } = steps
  const chunks = Arr.chunksOf(gone.values, valuesMax)
  if (edge.onDelete === "refuse") {
    for (const values of chunks)
      yield* steps.dependOn(edge.from, { ...referring(edge, values), count: true })
    return []
  }
  if (used.searches + chunks.length > searchesMax) return undefined
  const triggerCount = steps.source().host.triggers.of(edge.from.collection)?.length ?? 0
  const weight = triggerCount > 0 ? triggeredWeight : 1
  const room = Math.floor(((yield* CascadedMax) - used.documents) / weight)
  let { bytes = 0 } = used
  const all = new Map<string, Document>()
  const writes: Array<SingleOperation> = []
  const reads: Array<Read> = chunks.map((values) => referring(edge, values))
  for (const values of chunks) {
    const limit = room - all.size + 1
    for (const referrer of yield* findReferrers(steps.source(), edge, values, limit)) {
      const { document, stored } = referrer
      if (all.has(document._id)) continue
      all.set(document._id, document)
      writes.push(writeFor(edge, referrer, gone.values))
      // Each of them may copy it, as a history does.
      bytes += triggerCount * stored.bytes
      if (document === stored.document) continue
      reads.push({ collection: edge.from.collection, filter: { _id: document._id } })
      if (edge.onDelete === "clear") bytes += stored.bytes
    }
    if (all.size > room || bytes > bytesMax) return undefined
  }
  used.bytes = bytes
  used.documents += weight * all.size
  used.searches += chunks.length
  if (reads.length > chunks.length)
    yield* preload(steps.source(), edge.from.collection, [...all.keys()])
  for (const read of reads) yield* steps.dependOn(edge.from, read)
  if (writes.length > 0) yield* steps.write(edge.from, writes)
  return [...all.values()]
})
