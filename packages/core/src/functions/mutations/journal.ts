/**
 * Keeps the reads and writes of an attempt within their limits, and turns them into the batch that commits them.
 *
 * What fits into a plain batch commits as one, which needs no more than language 3 (WR14). That may have one delete by
 * filter. The commit validates the matches of each, so all but the largest become deletes by id, with the same effect.
 * Any other batch is marked `large`, and needs language 4.
 */
import { type Draft, getCollection } from "@distri/store/apply/Draft"
import type { Batch, Mutation, SingleOperation } from "@distri/store/command/Command"
import { batchMax, depthMax, readsMax } from "@distri/store/command/Limits"
import { isSearch } from "@distri/store/query/Selection"
import { haveSameKeys, keysOf } from "@distri/store/state/IndexKeys"
import type { Stored } from "@distri/store/state/State"
import { hasWords } from "@distri/store/text/TextIndex"
import type { Change } from "@distri/store/watch/Change"
import { eventsCollection } from "../../database/node/internal/systemCollections.ts"
import * as Limits from "../internal/limits.ts"
import type { Meter } from "../internal/meter.ts"

/** `position` is the number of writes that the read has seen. */
export type RecordedRead = NonNullable<(typeof Batch.Type)["reads"]>[number]

export interface RecordedWrite {
  readonly operation: SingleOperation
  /** The matches of a delete by filter. */
  readonly deleted?: ReadonlyArray<string> | undefined
  /** Whether it updates more by filter than a plain batch may. */
  readonly isLarge?: boolean
}

/** Its methods return an error once the attempt has exceeded a limit. */
export class Journal {
  readonly reads: Array<RecordedRead> = []
  readonly writes: Array<RecordedWrite> = []
  readonly meter: Meter
  /** By id, the collection of a document that a read has returned. Not complete. */
  readonly #returned = new Map<string, string>()
  #searches = 0
  #changes = 0
  #bytes = 0
  /** Of the write under way, which counts only if it succeeds. */
  #nextBytes = 0

  constructor(meter: Meter) {
    this.meter = meter
  }

  /** If true, the commit fails unless that document is unchanged. */
  protected hasRead(collection: string, id: string): boolean {
    return this.#returned.get(id) === collection
  }

  protected addRead(read: RecordedRead, matches: ReadonlyArray<Stored> = []): Error | undefined {
    const { meter, reads } = this
    if (matches.length === 1) this.#returned.set(matches[0]!.document._id, read.collection)
    if (isSearch(read)) this.#searches += 1
    return (
      meter.check(Limits.reads, reads.push(read)) ?? meter.check(Limits.searches, this.#searches)
    )
  }

  /** Refuses a write that is far too large before it is validated, applied and encoded. The commit has the exact check. */
  protected checkSize(operation: { readonly _tag: string }): Error | undefined {
    this.#nextBytes = bytesAtLeast(operation, 0) || 0
    if (this.#bytes + this.#nextBytes <= hugeBytes) return undefined
    const isDocument = operation._tag === "AddDocument" && this.#nextBytes > hugeBytes
    return Limits.errorOf(this.meter.name, isDocument ? Limits.documentBytes : Limits.commitBytes)
  }

  /** `draft` has the changes of these writes alone. */
  protected addWrites(writes: ReadonlyArray<RecordedWrite>, draft: Draft): Error | undefined {
    for (const write of writes) this.writes.push(write)
    if (writes.length > 0) this.#bytes += this.#nextBytes
    this.#nextBytes = 0
    this.#changes += draft.changes.length
    this.#noteLargest(draft)
    return (
      this.meter.check(Limits.writes, this.writes.length) ??
      this.#checkIfLarge(Limits.changes, this.#changes) ??
      this.#checkIfLarge(Limits.updatedBytes, draft.updatedBytes)
    )
  }

  /** A plain batch has no such limit. */
  #checkIfLarge(limit: Limits.Limit, used: number): Error | undefined {
    return 2 * used > limit.max && isLarge(this) ? this.meter.check(limit, used) : undefined
  }

  #noteLargest(draft: Draft): void {
    let largest: Change | undefined
    for (const change of draft.changes)
      if ("after" in change && change.after!.bytes > (largest?.after!.bytes ?? smallBytes))
        largest = change
    if (largest === undefined) return
    const { before, collection } = largest
    const { bytes, document } = largest.after!
    this.meter.note(Limits.documentBytes, bytes, collection)
    for (const index of getCollection(draft, collection)!.indexes) {
      if (!index.multi || hasWords(index.keys)) continue
      if (before && haveSameKeys(index, before.document, document)) continue
      const found = keysOf(index, document)
      if (found._tag === "Keys") this.meter.note(Limits.indexEntries, found.keys.length, collection)
    }
  }
}

/** A document up to this size has less than half of the entries that an index takes. */
const smallBytes = Limits.indexEntries.max / 2

const hugeBytes = 4 * Limits.commitBytes.max

/** Reads only the lengths of strings, and stops beyond `hugeBytes`. NaN for a cycle, which validation then names. */
const bytesAtLeast = (value: unknown, depth: number): number => {
  if (typeof value === "string") return value.length + 1
  if (typeof value !== "object" || value === null) return 1
  if (ArrayBuffer.isView(value)) return value.byteLength + 1
  if (depth > depthMax) return NaN
  let bytes = 1
  for (const part of Array.isArray(value) ? value : Object.values(value)) {
    bytes += bytesAtLeast(part, depth + 1)
    if (!(bytes <= hugeBytes)) break
  }
  return bytes
}

type Recorded = Pick<Journal, "reads" | "writes">

/** Whether it exceeds a plain batch, of which one operation stores the outcome or moves a consumer. */
export const isLarge = ({ reads, writes }: Recorded): boolean => {
  const largest = largestDelete(writes)
  const operations = writes.reduce(
    (sum, write) => sum + (write === largest ? 1 : (write.deleted?.length ?? 1)),
    0
  )
  return operations >= batchMax || reads.length > readsMax || writes.some((write) => write.isLarge)
}

/** Whether the commit will write the log's time where a handler could read this node's. None reads an event. */
export const writesTime = (writes: ReadonlyArray<RecordedWrite>): boolean =>
  writes.some(
    ({ operation }) => "currentDate" in operation && operation.collection !== eventsCollection
  )

export type Commit = Pick<Mutation, "batch" | "large">

export const toCommit = (journal: Recorded = { reads: [], writes: [] }): Commit => {
  const { reads, writes } = journal
  if (isLarge(journal)) {
    const operations = writes.map(({ operation }) => operation)
    return { batch: { _tag: "Batch", operations, reads }, large: true }
  }
  const largest = largestDelete(writes)
  const operations: Array<SingleOperation> = []
  const positions = [0]
  for (const write of writes) {
    const { deleted, operation } = write
    const { collection } = operation
    if (deleted === undefined || write === largest) operations.push(operation)
    else for (const id of deleted) operations.push({ _tag: "DeleteDocument", collection, id })
    positions.push(operations.length)
  }
  // Without `reads`, the batch may need only language 1.
  if (reads.length === 0) return { batch: { _tag: "Batch", operations } }
  const moved = reads.map((read) => {
    const position = positions[read.position]!
    return position === read.position ? read : { ...read, position }
  })
  return { batch: { _tag: "Batch", operations, reads: moved } }
}

const largestDelete = (writes: ReadonlyArray<RecordedWrite>) =>
  writes.reduce<RecordedWrite | undefined>(
    (largest, write) =>
      (write.deleted?.length ?? 0) > (largest?.deleted?.length ?? 1) ? write : largest,
    undefined
  )
