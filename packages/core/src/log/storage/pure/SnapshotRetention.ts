/**
 * Decides which snapshots a storage retains: the latest two that the log refers to, and a few pending ones.
 * A snapshot is pending from when it is fully written until a log record refers to it. A snapshot's
 * reference is its name in the storage.
 */

/** Allows for two snapshots received from other nodes, one taken locally, and one spare. */
const pendingMax = 4

export interface SnapshotRetention {
  /** The snapshots that the log refers to, newest first. */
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
): SnapshotRetention => ({
  referenced,
  pending: [
    ...without(pending, [reference, ...referenced]),
    ...without([reference], referenced)
  ].slice(-pendingMax)
})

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
