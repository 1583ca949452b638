/** Defines a log entry and its size. */
import type { LogIndex, LogTime, Term } from "./LogIndex.ts"

/**
 * One entry of the log. This package neither copies nor inspects the bytes of a command.
 *
 * - `command`: `data` is what was proposed.
 * - `confChange`: `data` is an encoded change of membership (`ConfChange`); it takes effect when it is
 *   applied.
 * - `noop`: the first entry of a leader, without data. It repeats the time of the entry before it.
 *
 * @category models
 */
export interface Entry {
  readonly term: Term
  readonly index: LogIndex
  readonly kind: "command" | "confChange" | "noop"
  readonly time: LogTime
  readonly data: Uint8Array
}

/** An estimate of an entry's encoded size without its data. */
export const entryHeaderBytes = 24

/** The size of an entry for the byte limits of `RaftConfig`. */
export const entryBytes = (entry: Entry): number => entryHeaderBytes + entry.data.length
