/**
 * Turns a transaction into the batch that commits it, and creates the collections that the batch lacks.
 *
 * A plain batch may contain only one delete by filter. The commit validates the
 * matches of each delete, so all but the largest become deletes by id, with the same effect. A transaction that does
 * not fit into a plain batch is marked `large`.
 */
import * as Effect from "effect/Effect"
import type { Batch, Mutation, SingleOperation } from "@distri/store/command/Command"
import { batchMax, readsMax } from "@distri/store/command/Limits"
import { create } from "@distri/database/collection/createCollection"
import { type Growth, growthOf } from "@distri/database/node/replica/limits"
import { createWithBound } from "@distri/database/node/bounds/bounds"
import type { SerialCommit } from "@distri/database/node/replica/speculation"
import { eventsCollection } from "@distri/database/node/replica/systemCollections"
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { Documents } from "@distri/database/protocol/Documents"
import type { Transaction } from "./Transaction.ts"
import * as Outputs from "./triggerOutputs.ts"

/** `position` is the number of writes that the read has seen. */
export type RecordedRead = NonNullable<(typeof Batch.Type)["reads"]>[number]

export interface RecordedWrite {
  readonly operation: SingleOperation
  /** The matches of a delete by filter. */
  readonly deleted?: ReadonlyArray<string> | undefined
  /** Whether it updates more by filter than a plain batch may. */
  readonly isLarge?: boolean
}

export type Recorded = Pick<Transaction, "reads" | "writes">

/** A serial transaction needs no validation. */
export const withoutReads = ({ writes }: Recorded): Recorded => ({ reads: [], writes })

/** Whether it exceeds a plain batch, of which one operation stores the outcome or moves a consumer. */
export const isLarge = ({ readLog, writes }: Transaction): boolean =>
  readLog.queries.length > readsMax || hasLargeWrites(writes)

const hasLargeWrites = (writes: ReadonlyArray<RecordedWrite>): boolean => {
  const largest = largestDelete(writes)
  const operations = writes.reduce(
    (sum, write) => sum + (write === largest ? 1 : (write.deleted?.length ?? 1)),
    0
  )
  return operations >= batchMax || writes.some((write) => write.isLarge)
}

/** Marks the entry of a history, whose time is not worth the end of a group commit. */
export const isTimeUnread = Symbol("isTimeUnread")

/** Whether the commit will write the log's time where a handler could read this node's. None reads an event. */
export const writesTime = (writes: ReadonlyArray<RecordedWrite>): boolean =>
  writes.some(
    ({ operation }) =>
      "currentDate" in operation &&
      operation.collection !== eventsCollection &&
      !(isTimeUnread in operation)
  )

export type Commit = Pick<Mutation, "batch" | "large">

export const toCommit = (tx: Recorded = { reads: [], writes: [] }): Commit => {
  const { reads, writes } = tx
  if (reads.length > readsMax || hasLargeWrites(writes)) {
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
  if (reads.length === 0) return { batch: { _tag: "Batch", operations } }
  const moved = reads.map((read) => {
    const position = positions[read.position]!
    return position === read.position ? read : { ...read, position }
  })
  return { batch: { _tag: "Batch", operations, reads: moved } }
}

/** Without `tx`, the mutations store only their outcomes. */
export const toSerialCommit = (
  mutations: ReadonlyArray<Mutation>,
  tx: Transaction | undefined
): SerialCommit => {
  const outcomeBytes = mutations.at(-1)!.outcome.length
  if (tx === undefined) return { mutations, writes: undefined, grows: false, bytes: outcomeBytes }
  const { largeSearches, state } = tx.draft
  const writes = { state, changes: tx.changes, largeSearches }
  return { mutations, writes, grows: grows(tx), bytes: outcomeBytes + tx.writeLimits.bytes }
}

const largestDelete = (writes: ReadonlyArray<RecordedWrite>) =>
  writes.reduce<RecordedWrite | undefined>(
    (largest, write) =>
      (write.deleted?.length ?? 0) > (largest?.deleted?.length ?? 1) ? write : largest,
    undefined
  )

/** Whether the cloud has the collections that the batch needs, and the record of what its triggers write. */
export const canCommit = (tx: Transaction): boolean =>
  tx.missingCollections === undefined && tx.missingOutputs === undefined

/** Whether its writes may join a serial entry. */
export const canAppend = (tx: Transaction): boolean => canCommit(tx) && !isLarge(tx)

/** Adds what `canCommit` lacks, so that the handler's next run can commit. */
export const createMissingCollections = (tx: Transaction, documents: Documents) =>
  Effect.forEach(tx.missingCollections ?? [], (each) =>
    each.declaredBound
      ? Effect.andThen(createWithBound(documents, each), create(documents, each))
      : create(documents, each)
  ).pipe(Effect.andThen(Outputs.store(documents, tx.missingOutputs ?? []))) as Effect.Effect<
    unknown,
    WriteError
  >

/** Whether the writes need free space in the database, and how much. */
export const grows = (...transactions: ReadonlyArray<Transaction>): Growth =>
  growthOf(
    transactions.map((tx) => ({
      before: tx.snapshot,
      after: tx.draft.state,
      exempt: tx.exemptFromLimits
    }))
  )
