/** Defines the state that a node starts from: restored from disk, bootstrapping a cloud, or joining one. */
import type { Entry } from "./Entry.ts"
import type { HardState } from "./HardState.ts"
import { emptyConfiguration, type Configuration } from "./membership/Configuration.ts"
import type { SnapshotMeta } from "./SnapshotMeta.ts"

/**
 * The contents of a node's disk at startup. The application's state is restored from `snapshot`. Committed
 * entries after the snapshot are returned again in `Output.commits`.
 *
 * @category models
 */
export interface Restored {
  readonly hardState: HardState
  readonly snapshot: SnapshotMeta
  /** Consecutive entries, starting at or before `snapshot.index + 1`. */
  readonly entries: ReadonlyArray<Entry>
}

/**
 * The initial state of a node that bootstraps a new cloud: an empty snapshot at index 1. No log holds an
 * entry with that index, so a node that joins later, at index 0, always receives a snapshot. The snapshot
 * provides the configuration to which the membership changes in the log apply.
 *
 * @category constructors
 */
export const bootstrapState = (configuration: Configuration): Restored => ({
  hardState: { term: 1, vote: undefined, commit: 1 },
  snapshot: snapshotAt(1, configuration),
  entries: []
})

/**
 * The initial state of a node that joins a cloud, or rejoins after losing its storage. The node knows no
 * members and waits for a leader to contact it.
 *
 * @category constructors
 */
export const joining: Restored = {
  hardState: { term: 0, vote: undefined, commit: 0 },
  snapshot: snapshotAt(0, emptyConfiguration),
  entries: []
}

/** A snapshot of an empty application state. Its term equals its index. */
function snapshotAt(index: 0 | 1, configuration: Configuration): SnapshotMeta {
  return { index, term: index, time: 0, configuration, reference: "", bytes: 0, digest: "" }
}
