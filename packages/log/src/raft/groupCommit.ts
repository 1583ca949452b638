/**
 * Persists Raft's batches (the entries and state that it asks to store) with group commit. One write and
 * sync runs at a time, and batches that arrive meanwhile share the next write. Writes therefore grow with
 * the load, and no batch waits for others to arrive.
 *
 * Jobs (batches and compactions) run in arrival order. A local snapshot is never recorded before the entries
 * that it covers, and never replaces a newer snapshot from the leader.
 */
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Message } from "@distri/raft/Message"
import type { Batch } from "@distri/raft/Output"
import type { SnapshotMeta } from "@distri/raft/SnapshotMeta"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import type { DiskProblem } from "../pure/VoterHealth.ts"
import type { LogStorage, StorageFailed } from "../storage/LogStorage.ts"

interface Compaction {
  readonly snapshot: SnapshotMeta
  /** Entries before this index may be deleted. */
  readonly keepFrom: LogIndex
  readonly done: Deferred.Deferred<boolean, StorageFailed>
}

const isCompaction = (job: Batch | Compaction): job is Compaction => "done" in job

/** The disk counts as slow after this many slow writes within `slowWindowMs`. */
const slowWritesMin = 3
const slowWindowMs = 60_000
/** A write counts as hung after this multiple of `slowAfterMs`. */
const hungFactor = 3

/** A completed write, with the messages that had to wait for it. */
export interface CompletedWrite {
  /** The number of the last durable batch. All earlier batches are durable too. */
  readonly batch: number
  readonly messages: ReadonlyArray<Message>
  /** The last snapshot from the leader in these batches, if any. */
  readonly snapshot: SnapshotMeta | undefined
}

export class GroupCommit {
  readonly #storage: LogStorage["Service"]
  readonly #onDurable: (write: CompletedWrite) => void
  readonly #nowMs: () => number
  readonly #slowAfterMs: number
  readonly #hasJobs = Latch.makeUnsafe(false)
  readonly #jobs: Array<Batch | Compaction> = []
  #pendingBatches = 0
  /** When the last few slow writes ended. */
  #slowWritesAtMs: ReadonlyArray<number> = []
  /** When a snapshot last did not fit on the disk. */
  #noRoomAtMs = -Infinity
  /** The start time of the write or compaction in progress. */
  #writingSinceMs: number | undefined = undefined
  /** The index of the newest snapshot passed to the storage. */
  #newestSnapshotIndex: LogIndex = 0

  constructor(
    storage: LogStorage["Service"],
    onDurable: (write: CompletedWrite) => void,
    timing: {
      /** Stands still while the thread does, since a write cannot be seen to end then (OB14). */
      readonly nowMs: () => number
      /** A write that takes longer is slow. */
      readonly slowAfterMs: number
    }
  ) {
    this.#nowMs = timing.nowMs
    this.#slowAfterMs = timing.slowAfterMs
    this.#storage = storage
    this.#onDurable = onDurable
  }

  add(batch: Batch): void {
    this.#jobs.push(batch)
    this.#pendingBatches += 1
    this.#hasJobs.openUnsafe()
  }

  /** Whether no batch is queued or being written. */
  get isIdle(): boolean {
    return this.#pendingBatches === 0
  }

  /** The number of batches that are queued or being written. */
  get pending(): number {
    return this.#pendingBatches
  }

  /** What is wrong with the disk, if anything. A leader should then transfer leadership. */
  get problem(): DiskProblem | undefined {
    const now = this.#nowMs()
    if (this.#storage.isFull()) return { state: "blocked", reason: "its disk is full" }
    if (now - (this.#writingSinceMs ?? now) > hungFactor * this.#slowAfterMs)
      return { state: "blocked", reason: "a write to its disk hangs" }
    const isRecent = (atMs: number) => atMs > now - slowWindowMs
    if (this.#slowWritesAtMs.filter(isRecent).length >= slowWritesMin)
      return { state: "strained", reason: "its disk writes take longer than the election timeout" }
    return isRecent(this.#noRoomAtMs)
      ? { state: "strained", reason: "its disk has no room for a snapshot" }
      : undefined
  }

  /** Records that a snapshot did not fit. Without one, a leader cannot bring a lagging member up to date. */
  recordNoRoom(): void {
    this.#noRoomAtMs = this.#nowMs()
  }

  /** Durably records `snapshot` and compacts the log. Returns false instead if a newer snapshot exists. */
  compact(snapshot: SnapshotMeta, keepFrom: LogIndex): Effect.Effect<boolean, StorageFailed> {
    return Effect.suspend(() => {
      const done = Deferred.makeUnsafe<boolean, StorageFailed>()
      this.#jobs.push({ snapshot, keepFrom, done })
      this.#hasJobs.openUnsafe()
      return Deferred.await(done)
    })
  }

  /** Processes jobs until interrupted. If the storage fails, this fails too and the node must stop. */
  readonly run: Effect.Effect<never, StorageFailed> = Effect.suspend(() => this.#runNextJob()).pipe(
    Effect.forever({ disableYield: true })
  )

  /** Runs the next job, or waits for one. Consecutive batches share one write. */
  #runNextJob(): Effect.Effect<unknown, StorageFailed> {
    const jobs = this.#jobs
    if (jobs.length === 0) {
      this.#hasJobs.closeUnsafe()
      return this.#hasJobs.await
    }
    const firstCompactionAt = jobs.findIndex(isCompaction)
    if (firstCompactionAt === 0) return this.#compact(jobs.shift() as Compaction)
    const batchCount = firstCompactionAt === -1 ? jobs.length : firstCompactionAt
    return this.#write(jobs.splice(0, batchCount) as Array<Batch>)
  }

  #write(batches: ReadonlyArray<Batch>): Effect.Effect<void, StorageFailed> {
    const snapshot = batches.findLast((batch) => batch.snapshot !== undefined)?.snapshot
    if (snapshot !== undefined) this.#newestSnapshotIndex = snapshot.index
    const completedWrite: CompletedWrite = {
      batch: batches.at(-1)!.batch,
      messages: batches.flatMap(({ afterPersist }) => afterPersist),
      snapshot
    }
    // A change of only the commit index counts as durable without a write; the next write stores it.
    const write = batches.some(({ mustSync }) => mustSync)
      ? this.#storage.write(batches)
      : Effect.void
    const startedMs = this.#nowMs()
    this.#writingSinceMs = startedMs
    const acknowledge = Effect.sync(() => {
      this.#pendingBatches -= batches.length
      this.#writingSinceMs = undefined
      this.#recordIfSlow(startedMs)
      this.#onDurable(completedWrite)
    })
    return Effect.andThen(write, acknowledge)
  }

  #recordIfSlow(startedMs: number): void {
    const now = this.#nowMs()
    if (now - startedMs > this.#slowAfterMs)
      this.#slowWritesAtMs = [...this.#slowWritesAtMs.slice(1 - slowWritesMin), now]
  }

  #compact({ done, keepFrom, snapshot }: Compaction): Effect.Effect<unknown, StorageFailed> {
    if (snapshot.index < this.#newestSnapshotIndex) return Deferred.succeed(done, false)
    this.#newestSnapshotIndex = snapshot.index
    this.#writingSinceMs = this.#nowMs()
    return this.#storage.compact(snapshot, keepFrom).pipe(
      Effect.tap(() => Effect.sync(() => (this.#writingSinceMs = undefined))),
      Effect.tap(() => Deferred.succeed(done, true)),
      Effect.tapError((error) => Deferred.fail(done, error))
    )
  }
}
