/**
 * Turns the reads and writes of an attempt into the batch that commits them.
 *
 * A batch may have one delete by filter. The commit validates the matches of each, so all but the largest
 * become deletes by id, with the same effect.
 */
import type { Batch, SingleOperation } from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import { eventsCollection } from "../../database/node/internal/systemCollections.ts"

/** `position` is the number of writes that the read has seen. */
export type RecordedRead = NonNullable<(typeof Batch.Type)["reads"]>[number]

export interface RecordedWrite {
  readonly operation: SingleOperation
  /** The matches of a delete by filter. */
  readonly deleted?: ReadonlyArray<string> | undefined
}

/** One operation of the batch stores the outcome. */
export const writesMax = batchMax - 1

/** The number of operations that `writes` take. */
export const sizeOf = (writes: ReadonlyArray<RecordedWrite>): number => {
  const largest = largestDelete(writes)
  return writes.reduce(
    (sum, write) => sum + (write === largest ? 1 : (write.deleted?.length ?? 1)),
    0
  )
}

/** Whether the commit will write the log's time where a handler could read this node's. None reads an event. */
export const writesTime = (writes: ReadonlyArray<RecordedWrite>): boolean =>
  writes.some(
    ({ operation }) => "currentDate" in operation && operation.collection !== eventsCollection
  )

export const toBatch = (
  writes: ReadonlyArray<RecordedWrite>,
  reads: ReadonlyArray<RecordedRead>
): typeof Batch.Type => {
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
  if (reads.length === 0) return { _tag: "Batch", operations }
  const moved = reads.map((read) => ({ ...read, position: positions[read.position]! }))
  return { _tag: "Batch", operations, reads: moved }
}

const largestDelete = (writes: ReadonlyArray<RecordedWrite>) =>
  writes.reduce<RecordedWrite | undefined>(
    (largest, write) =>
      (write.deleted?.length ?? 0) > (largest?.deleted?.length ?? 1) ? write : largest,
    undefined
  )
