/** A position between two changes in the log, identified by the change that comes next. */
import { next, type LogIndex } from "../value/LogIndex.ts"

/**
 * The position before change number `op` (from 0) of the log entry `index`. The entry may have fewer changes,
 * or may not be written yet.
 *
 * @category models
 */
export interface WatchPosition {
  readonly index: LogIndex
  readonly op: number
}

/** The position after all changes of entry `index`. @category constructors */
export const after = (index: LogIndex): WatchPosition => ({ index: next(index), op: 0 })

/** @category predicates */
export const isBefore = (a: WatchPosition, b: WatchPosition): boolean =>
  a.index < b.index || (a.index === b.index && a.op < b.op)

/** @category combinators */
export const later = (a: WatchPosition, b: WatchPosition): WatchPosition => (isBefore(a, b) ? b : a)
