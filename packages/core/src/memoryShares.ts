/**
 * Divides the memory of a process among all that a node keeps (LI5), in bytes. Without a known heap each
 * part has its largest size.
 */
const mebibyte = 1024 * 1024

/** The heap of a node that keeps nothing. */
const programBytes = 32 * mebibyte

export const memoryShares = (heapBytes = Infinity) => {
  const share = (parts: number, mebibytesMax = Infinity) =>
    Math.min(Math.ceil(heapBytes / parts / mebibyte), mebibytesMax) * mebibyte
  return {
    /** Less than half: a node that takes over a snapshot holds its old copy until the new one is whole. */
    database: Math.max(0.4 * (heapBytes - programBytes), share(16)),
    /** Changes that are remembered for watches. */
    changes: share(32),
    /** Replaced documents that cursors still read. */
    cursors: share(16, 128),
    /** Results that sessions have not acknowledged. */
    results: share(16, 64),
    /** Bodies that one service of the database works on. Decoded, they may take fifty times as much. */
    decoding: share(256),
    /** Entries that the log retains, and one segment on a disk. With less, a short pause costs a snapshot. */
    log: Math.max(share(16, 64), share(8, 16)),
    /** Bodies of requests and answers. Outside the heap. */
    bodies: share(4, 256)
  }
}
