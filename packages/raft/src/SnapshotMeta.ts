/** Defines the metadata of a snapshot. The calling code stores and transfers the bytes. */
import type { LogIndex, LogTime, Term } from "./LogIndex.ts"
import type { Configuration } from "./membership/Configuration.ts"

/**
 * Describes a snapshot, which replaces the log up to `index`. A new cloud starts with a snapshot of an empty
 * application state at index 1 and term 1 (`founding` in `Restored.ts`).
 *
 * `reference` locates the snapshot's data, and is empty if there is none. `bytes` is the length of the data,
 * and `digest` its hash.
 *
 * @category models
 * @since 0.1.0
 */
export interface SnapshotMeta {
  readonly index: LogIndex
  readonly term: Term
  readonly time: LogTime
  readonly configuration: Configuration
  readonly reference: string
  readonly bytes: number
  readonly digest: string
}
