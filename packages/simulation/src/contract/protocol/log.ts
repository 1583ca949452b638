/** Helpers for the contract tests, which every implementation of `ReplicatedLog` must pass. */
import { LogIndex, type LogEntry, type ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"

type Log = ReplicatedLog["Service"]

export const encodeText = (text: string): Uint8Array => new TextEncoder().encode(text)

/** The texts that `append` added, which must be ASCII. Omits the log's internal entries. */
export const textsOf = (entries: ReadonlyArray<LogEntry>): ReadonlyArray<string> =>
  entries.filter(({ kind }) => kind === "command").map(({ data }) => String.fromCharCode(...data))

/** Removes the duplicates that retried appends may leave (RL9). */
export const deduplicate = (texts: ReadonlyArray<string>): ReadonlyArray<string> =>
  Array.from(new Set(texts))

export { Equivalence as bytesEqual } from "effect/Bytes"

/** Retries transient errors, so that a test also passes while the leader changes. */
export const withRetry = <A, E extends { readonly _tag: string }, R>(
  self: Effect.Effect<A, E, R>
) =>
  Effect.retry(self, {
    times: 50,
    schedule: Schedule.spaced("20 millis"),
    while: ({ _tag }) => _tag === "Unavailable" || _tag === "Ambiguous"
  })

/** Every call uses the same id, which a log must allow (RL8). */
export const append = (log: Log, text: string) =>
  withRetry(log.append(encodeText(text), { id: "id" }))

/** Returns an index at or after every entry that was acknowledged or read before the call. */
export const barrier = (log: Log) => withRetry(log.barrier)

export const writeSnapshot = (log: Log, index: LogIndex, data: Stream.Stream<Uint8Array>) =>
  withRetry(log.snapshots.write(index, data))

/** Polls until reading entry `index` fails, and returns the error. A log may compact asynchronously. */
export const awaitReadError = (log: Log, index: LogIndex) =>
  Effect.retry(Effect.flip(read(log, index, index)), Schedule.spaced("5 millis"))

/** The entries from `from` up to and including `to`. */
export const read = (log: Log, from: number, to: number) =>
  Stream.runCollect(Stream.take(log.entries(LogIndex.make(from)), to - from + 1))
