/** Defines the change events that applying a log entry emits for watchers. */
import type { Stored } from "../state/State.ts"
import type { LogIndex } from "../value/LogIndex.ts"

/**
 * A change to one document. `before` and `after` are the document's old and new state, each absent if the
 * document does not exist then.
 *
 * @category models
 */
export interface Change {
  /** The index of the log entry that made the change. */
  readonly index: LogIndex
  /** The position among the changes of that entry, from 0. */
  readonly op: number
  readonly collection: string
  /**
   * The collection's unique id: the log index at which it was created. It changes if the collection is
   * dropped and created again.
   */
  readonly uid: LogIndex
  /** The document's `_id`. */
  readonly id: string
  readonly kind: "added" | "updated" | "deleted" | "expired"
  readonly before?: Stored
  readonly after?: Stored
}

/** A collection was dropped with all its documents. The fields are as in `Change`. @category models */
export interface Dropped {
  readonly index: LogIndex
  readonly op: number
  readonly collection: string
  readonly uid: LogIndex
  readonly kind: "dropped"
}
