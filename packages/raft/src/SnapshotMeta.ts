/** Defines the metadata of a snapshot. The calling code stores and transfers the bytes. */
import type { LogIndex, LogTime, Term } from "./LogIndex.ts"
import type { Configuration } from "./membership/Configuration.ts"

/**
 * Describes a snapshot, which replaces the log up to `index`. A new cloud starts with a snapshot of an empty
 * application state at index 1 and term 1 (`bootstrapState` in `Restored.ts`).
 *
 * @category models
 */
export interface SnapshotMeta {
  /** The last entry that the snapshot replaces. `term` and `time` are those of that entry. */
  readonly index: LogIndex
  readonly term: Term
  readonly time: LogTime
  readonly configuration: Configuration
  /** Locates the snapshot's data. Empty if there is none. */
  readonly reference: string
  /** The length of the data. */
  readonly bytes: number
  /** The hash of the data. */
  readonly digest: string
}
