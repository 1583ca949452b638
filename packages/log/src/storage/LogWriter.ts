/**
 * Implements `begin`, `write` and `compact` of `DiskStorage`: encodes Raft's batches (the entries and state
 * that it asks to store) as records, and appends them to the `WriteAheadLog`.
 *
 * The writer also tracks the current `LogState` (everything but the entries), because every new segment file
 * starts with a copy of it, the head record.
 */
import type { SecureRandom } from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type { Scope } from "effect/Scope"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Batch } from "@distri/raft/Output"
import type { Restored } from "@distri/raft/Restored"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import { invariant } from "@distri/rpc/base/invariant"
import type { LogId } from "../protocol/ReplicatedLog.ts"
import type { DiskFailed } from "./Disk.ts"
import type { Folder } from "./dataFolder.ts"
import { type LogStorage, StorageFailed } from "./LogStorage.ts"
import { afterBatch, afterCompaction, withHardState, type LogState } from "./pure/LogState.ts"
import { encodeCompaction, encodeHead, mergeBatches } from "./pure/RecordBody.ts"
import * as WriteAheadLog from "./WriteAheadLog.ts"

export type LogWriter = Pick<LogStorage["Service"], "begin" | "write" | "compact" | "isFull">

/**
 * `tail` is the position at which appending resumes. `initial` is undefined for an empty folder. After a
 * record that refers to a new snapshot has become durable, the writer calls `removeObsoleteSnapshots` with
 * the new state.
 *
 * @category constructors
 */
export const make = Effect.fnUntraced(function* (
  folder: Folder,
  segmentBytes: number,
  tail: WriteAheadLog.WalTail,
  initial: LogState | undefined,
  removeObsoleteSnapshots: (state: LogState) => Effect.Effect<void, DiskFailed>
): Effect.fn.Return<LogWriter, never, Scope | SecureRandom> {
  let state = initial
  const currentState = (): LogState => {
    invariant(state !== undefined, "WA1: a log is initialized before it is written")
    return state
  }
  const wal = yield* WriteAheadLog.make(folder, segmentBytes, tail, () =>
    encodeHead(currentState())
  )

  /** Appends `body`, and makes `next` the current state once the record is durable. */
  const append = (body: WriteAheadLog.Body, next: LogState) =>
    Effect.map(wal.append(body), () => {
      state = next
    })
  const removeObsoleteFiles = (keepFrom: LogIndex) =>
    Effect.andThen(
      Effect.suspend(() => removeObsoleteSnapshots(currentState())),
      wal.compact(keepFrom)
    )

  let failure: StorageFailed | undefined
  /** Runs `operation` uninterruptibly. After one failure, all later calls fail without any I/O (WA7). */
  const runUnlessFailed = (what: string, operation: () => Effect.Effect<void, DiskFailed>) =>
    Effect.suspend((): Effect.Effect<void, StorageFailed> =>
      failure === undefined
        ? Effect.mapError(operation(), (cause) => (failure = new StorageFailed({ what, cause })))
        : Effect.fail(failure)
    ).pipe(Effect.uninterruptible)

  return {
    isFull: wal.isFull,
    begin: (id: LogId, { hardState, snapshot, entries }: Restored) =>
      runUnlessFailed("the log could not be initialized", () => {
        invariant(state === undefined, "WA1: a log is initialized only once")
        // `before` is the state without `entries`, so it ends just before the first of them.
        const firstIndex = entries[0]?.index ?? snapshot.index + 1
        const lastIndex = firstIndex - 1
        const before: LogState = { log: id, hardState, snapshot, previousSnapshot: "", lastIndex }
        const firstBatch = { hardState, truncateFrom: undefined, entries, snapshot: undefined }
        state = assertConsistent(afterBatch(before, firstBatch))
        const head = encodeHead(before, entries)
        return wal.begin(WriteAheadLog.bodyOf("head", head, state.lastIndex))
      }),

    write: (batches: ReadonlyArray<Batch>) =>
      runUnlessFailed("the log could not be written", () => {
        // If no batch needs a sync, at most the commit index has changed. The next record stores it.
        if (!batches.some(({ mustSync }) => mustSync)) {
          for (const { hardState } of batches)
            state = assertConsistent(withHardState(currentState(), hardState))
          return Effect.void
        }
        const appendAll = Effect.forEach(
          mergeBatches(batches),
          (body) => append(body, body.batches.reduce(stateAfterBatch, currentState())),
          { discard: true }
        )
        const hasSnapshot = batches.some(({ snapshot }) => snapshot !== undefined)
        return hasSnapshot
          ? Effect.andThen(appendAll, () => removeObsoleteFiles(currentState().snapshot.index + 1))
          : appendAll
      }),

    compact: (snapshot: SnapshotMeta, keepFrom: LogIndex) =>
      runUnlessFailed("the log could not be compacted", () => {
        const compaction = { hardState: currentState().hardState, snapshot, keepFrom }
        const next = assertConsistent(afterCompaction(currentState(), compaction))
        const body = WriteAheadLog.bodyOf("compact", encodeCompaction(compaction))
        return Effect.andThen(append(body, next), removeObsoleteFiles(keepFrom))
      })
  }
})

const stateAfterBatch = (state: LogState, batch: Batch): LogState =>
  assertConsistent(afterBatch(state, batch))

/** Unwraps a state transition. Raft's output is always consistent, so an error string here is a bug. */
const assertConsistent = (next: LogState | string): LogState => {
  invariant(
    typeof next !== "string",
    `WA11: each record is consistent with the previous ones: ${next as string}`
  )
  return next
}
