/** Defines the branded types for the index and the timestamp of a log entry. */
import * as Schema from "effect/Schema"

/**
 * The position of an entry in the log, starting at 1. Index 0 means before the first entry.
 *
 * @category models
 */
export const LogIndex = Schema.Natural.pipe(Schema.brand("LogIndex"))

/** @category models */
export type LogIndex = typeof LogIndex.Type

/**
 * Milliseconds since 1970, assigned by the log. Never decreases.
 *
 * @category models
 */
export const LogTime = Schema.Int.pipe(Schema.brand("LogTime"))

/** @category models */
export type LogTime = typeof LogTime.Type

/** Before the first entry: nothing is applied yet. */
export const start = LogIndex.make(0)

/** The index after `index`. */
export const next = (index: LogIndex): LogIndex => (index + 1) as LogIndex
