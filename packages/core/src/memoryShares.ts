/**
 * Divides a process's memory into byte budgets for the components of a node (LI5). If the heap size is
 * unknown, each component gets its maximum.
 */
const mebibyte = 1024 * 1024

/** The heap usage of a node without data. */
const programBytes = 32 * mebibyte

export const memoryShares = (heapBytes = Infinity) => {
  const share = (parts: number, mebibytesMax = Infinity) =>
    Math.min(Math.ceil(heapBytes / parts / mebibyte), mebibytesMax) * mebibyte
  return {
    /**
     * Less than half, because a node that installs a snapshot keeps its old state until the new one is
     * complete.
     */
    database: Math.max(0.4 * (heapBytes - programBytes), share(16)),
    /** The change history for watches. */
    changes: share(32),
    /** Replaced documents that cursors still read. */
    cursors: share(16, 128),
    /** Results that sessions have not acknowledged. */
    results: share(16, 64),
    /** Request bodies that one database service processes at once. Decoding can make them fifty times larger. */
    decoding: share(256),
    /**
     * Retained log entries, and the size of one segment on disk. With less, a follower would need a snapshot
     * after a short pause.
     */
    log: Math.max(share(16, 64), share(8, 16)),
    /** Bodies of requests and answers. Outside the heap. */
    bodies: share(4, 256)
  }
}
