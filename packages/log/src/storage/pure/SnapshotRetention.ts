/**
 * Decides which snapshots a storage retains: those that the log refers to, and a few pending ones.
 * A snapshot is pending from when it is fully written until a log record refers to it. A snapshot's
 * reference is its name in the storage.
 */

/** Allows for two snapshots received from other nodes, one taken locally, and one spare. */
const pendingMax = 4

export interface SnapshotRetention {
  /** The snapshots that the log refers to, newest first. The storage passes the latest two. */
  readonly referenced: ReadonlyArray<string>
  /** Complete snapshots that the log does not refer to yet, newest last. */
  readonly pending: ReadonlyArray<string>
}

/**
 * Adds a fully written snapshot as the newest pending one, unless the log already refers to it. Beyond
 * `pendingMax`, evicts the oldest pending one.
 */
export const withPending = (
  { referenced, pending }: SnapshotRetention,
  reference: string
): SnapshotRetention => {
  const newestLast = [...without(pending, [reference]), reference]
  return { referenced, pending: without(newestLast, referenced).slice(-pendingMax) }
}

/** Records that the log now refers to exactly `references`. */
export const withReferenced = (
  { pending }: SnapshotRetention,
  references: ReadonlyArray<string>
): SnapshotRetention => ({ referenced: references, pending: without(pending, references) })

/** The snapshots to delete: those in `before` but not in `after`. */
export const snapshotsToDelete = (
  before: SnapshotRetention,
  after: SnapshotRetention
): ReadonlyArray<string> =>
  without([...before.referenced, ...before.pending], [...after.referenced, ...after.pending])

const without = (references: ReadonlyArray<string>, excluded: ReadonlyArray<string>) =>
  references.filter((reference) => !excluded.includes(reference))
