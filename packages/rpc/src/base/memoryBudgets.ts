/**
 * Divides a process's memory into byte budgets for the components of a node (LI5). If the heap size is
 * unknown, each budget is at its cap, or unlimited if it has none.
 */
const mebibyte = 1024 * 1024

/** The heap usage of a node without data. */
const baselineHeapBytes = 32 * mebibyte

export const memoryBudgets = (heapBytes = Infinity) => {
  const heapDividedBy = (divisor: number, { capMiB = Infinity } = {}) =>
    Math.min(Math.ceil(heapBytes / divisor / mebibyte), capMiB) * mebibyte
  const database = Math.max(0.4 * (heapBytes - baselineHeapBytes), heapDividedBy(16))
  return {
    /**
     * The database's state. Less than half of the heap, because a node that installs a snapshot from the
     * leader keeps its old state until the new one is complete. A very small heap gives it a sixteenth.
     */
    database,
    /** Packed copies of indexed vectors, outside the heap. One copy of each vector of a full database fits. */
    vectors: database,
    /** Recent changes to documents, from which a watch (a change stream) can resume. */
    changes: heapDividedBy(32),
    /** Old revisions of documents that cursors still read. */
    cursors: heapDividedBy(16, { capMiB: 128 }),
    /** The groups of an aggregation. */
    groups: heapDividedBy(16, { capMiB: 128 }),
    /** The results of live queries, what they have read, and the bases of their patches. */
    views: heapDividedBy(8, { capMiB: 512 }),
    /** Results of writes, kept for retries until the writer acknowledges them. */
    results: heapDividedBy(16, { capMiB: 64 }),
    /** Request bodies that one database service processes at once. Decoding can expand them 50-fold. */
    decoding: heapDividedBy(256),
    /** The decoded payloads of the running requests, together (`codec/values/DecodeBudget.ts`). */
    decoded: heapDividedBy(6),
    /**
     * The default size of the retained Raft log, and of one segment file. The log gets a larger fraction of
     * a small heap, so that a follower can catch up after a short pause without a snapshot.
     */
    log: Math.max(heapDividedBy(16, { capMiB: 64 }), heapDividedBy(8, { capMiB: 16 })),
    /** Bodies of requests and replies. They live outside the heap, but their budget scales with it. */
    bodies: heapDividedBy(4, { capMiB: 256 })
  }
}
