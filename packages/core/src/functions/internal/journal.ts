/**
 * Turns the reads and writes of an attempt into the batch that commits them.
 *
 * What fits into a plain batch commits as one, which needs no more than language 3 (WR14). That may have one delete by
 * filter. The commit validates the matches of each, so all but the largest become deletes by id, with the same effect.
 * Any other batch is marked `large`, and needs language 4.
 */
import type { Batch, Mutation, SingleOperation } from "@distri/store/command/Command"
import { batchMax, readsMax } from "@distri/store/command/Limits"
import { eventsCollection } from "../../database/node/internal/systemCollections.ts"

/** `position` is the number of writes that the read has seen. */
export type RecordedRead = NonNullable<(typeof Batch.Type)["reads"]>[number]

export interface RecordedWrite {
  readonly operation: SingleOperation
  /** The matches of a delete by filter. */
  readonly deleted?: ReadonlyArray<string> | undefined
}

export interface Journal {
  readonly writes: ReadonlyArray<RecordedWrite>
  readonly reads: ReadonlyArray<RecordedRead>
}

/** Whether it exceeds a plain batch, of which one operation stores the outcome or moves a consumer. */
export const isLarge = ({ reads, writes }: Journal): boolean => {
  const largest = largestDelete(writes)
  const operations = writes.reduce(
    (sum, write) => sum + (write === largest ? 1 : (write.deleted?.length ?? 1)),
    0
  )
  return operations >= batchMax || reads.length > readsMax
}

/** Whether the commit will write the log's time where a handler could read this node's. None reads an event. */
export const writesTime = (writes: ReadonlyArray<RecordedWrite>): boolean =>
  writes.some(
    ({ operation }) => "currentDate" in operation && operation.collection !== eventsCollection
  )

export type Commit = Pick<Mutation, "batch" | "large">

export const toCommit = (journal: Journal = { reads: [], writes: [] }): Commit => {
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
  const moved = reads.map((read) => ({ ...read, position: positions[read.position]! }))
  return { batch: { _tag: "Batch", operations, reads: moved } }
}

const largestDelete = (writes: ReadonlyArray<RecordedWrite>) =>
  writes.reduce<RecordedWrite | undefined>(
    (largest, write) =>
      (write.deleted?.length ?? 0) > (largest?.deleted?.length ?? 1) ? write : largest,
    undefined
  )
