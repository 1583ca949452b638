/**
 * Divides a process's memory into byte budgets for the components of a node (LI5). If the heap size is
 * unknown, each component gets its maximum.
 */
const mebibyte = 1024 * 1024

/** The heap usage of a node without data. */
const baselineHeapBytes = 32 * mebibyte

export const memoryBudgets = (heapBytes = Infinity) => {
  const heapDividedBy = (divisor: number, mebibytesMax = Infinity) =>
    Math.min(Math.ceil(heapBytes / divisor / mebibyte), mebibytesMax) * mebibyte
  return {
    /**
     * The database's state. Less than half of the heap, because a node that installs a snapshot from the
     * leader keeps its old state until the new one is complete.
     */
    database: Math.max(0.4 * (heapBytes - baselineHeapBytes), heapDividedBy(16)),
    /** Recent changes to documents, from which a watch (a change stream) can resume. */
    changes: heapDividedBy(32),
    /** Old revisions of documents that cursors still read. */
    cursors: heapDividedBy(16, 128),
    /** The groups of an aggregation. */
    groups: heapDividedBy(16, 128),
    /** Results of writes, kept for retries until the writer acknowledges them. */
    results: heapDividedBy(16, 64),
    /** Request bodies that one database service processes at once. Decoding can make them fifty times larger. */
    decoding: heapDividedBy(256),
    /**
     * The default for both the retained Raft log and one log file on disk. A small heap gives it a larger
     * fraction (1/8, up to 16 MiB): with a shorter log, a follower would need
     * a snapshot after a short pause.
     */
    log: Math.max(heapDividedBy(16, 64), heapDividedBy(8, 16)),
    /** Bodies of requests and replies. They live outside the heap, but their budget scales with it. */
    bodies: heapDividedBy(4, 256)
  }
}
