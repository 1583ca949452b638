/**
 * The committed part of the Raft log: the entries that readers (such as the database) may see, and the
 * membership at each index.
 */
import type { Entry } from "@distri/raft/Entry"
import type { LogIndex } from "@distri/raft/LogIndex"
import type { Configuration } from "@distri/raft/membership/Configuration"
import type { LogView } from "@distri/raft/RaftView"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import { entryBytes, type LogEntry } from "../protocol/ReplicatedLog.ts"

/** Limits of one read: large enough for batching, small enough not to block the event loop. */
const batchMaxEntries = 256
const batchMaxBytes = 512 * 1024

/** Serves the committed entries that are still in memory, tracks their size, and wakes waiting readers. */
export class CommittedEntries {
  readonly #log: LogView
  /** The index of the last readable entry. */
  lastIndex: LogIndex
  /**
   * Whether readers have anything new to see since the last `wake`. This class sets it for entries;
   * `RaftNode` sets it for a new snapshot, and its output handler for a new role, leader or term.
   */
  hasChanges = false
  /** The number of entries added since the last `wake`. */
  addedSinceWake = 0
  /** The size of all entries that were ever added. */
  addedBytes = 0
  #retainedBytes = 0
  /** Caches `bytesAfter`: the value that `addedBytes` had at `index`. */
  #mark = { index: -1, addedBytes: 0 }
  #nextWake = Deferred.makeUnsafe<void>()
  /** Called on each `wake`, before the fibers that wait on `changed` resume. */
  readonly listeners = new Set<() => void>()

  constructor(log: LogView) {
    this.#log = log
    this.lastIndex = log.snapshot.index
    // The log may retain entries that its snapshot covers.
    for (let index = log.firstIndex; index <= this.lastIndex; index += 1)
      this.#retainedBytes += bytesAt(log, index)
  }

  /**
   * The first readable index. A cloud's initial empty snapshot, at index 1, is served as an entry without a
   * command.
   */
  get firstIndex(): LogIndex {
    const { firstIndex, snapshot } = this.#log
    const startsAfterInitialSnapshot = snapshot.index === 1 && firstIndex === 2
    return startsAfterInitialSnapshot ? 1 : firstIndex
  }

  get retainedBytes(): number {
    return this.#retainedBytes
  }

  /** The size of the entries after `index`. They must not be compacted. */
  bytesAfter(index: LogIndex): number {
    if (index >= this.lastIndex) return 0
    if (index !== this.#mark.index) {
      this.#mark = { index, addedBytes: this.addedBytes }
      for (let later = index + 1; later <= this.lastIndex; later += 1)
        this.#mark.addedBytes -= bytesAt(this.#log, later)
    }
    return this.addedBytes - this.#mark.addedBytes
  }

  add(entries: ReadonlyArray<Entry>): void {
    let bytes = 0
    for (const { data } of entries) bytes += entryBytes(data)
    this.#retainedBytes += bytes
    this.addedBytes += bytes
    this.lastIndex = entries.at(-1)?.index ?? this.lastIndex
    this.addedSinceWake += entries.length
    this.hasChanges = true
  }

  /** Subtracts the size of the entries before `keepFrom`. Call it before Raft removes them. */
  compact(keepFrom: LogIndex): void {
    for (let index = this.#log.firstIndex; index < keepFrom; index += 1)
      this.#retainedBytes -= bytesAt(this.#log, index)
  }

  /** Called when the snapshot at `index` has replaced the whole log. */
  reset(index: LogIndex): void {
    this.#retainedBytes = 0
    this.lastIndex = index
    this.hasChanges = true
  }

  wakeIfChanged(): void {
    if (this.hasChanges) this.wake()
  }

  wake(): void {
    this.hasChanges = false
    this.addedSinceWake = 0
    for (const listener of this.listeners) listener()
    const thisWake = this.#nextWake
    this.#nextWake = Deferred.makeUnsafe()
    Deferred.doneUnsafe(thisWake, Effect.void)
  }

  /** Waits until the next `wake`. */
  readonly changed: Effect.Effect<void> = Effect.suspend(() => Deferred.await(this.#nextWake))

  /** Returns one batch of entries starting at `from`, which must not be below `firstIndex`. */
  read(from: LogIndex): ReadonlyArray<LogEntry> {
    const entries: Array<LogEntry> = []
    let bytes = 0
    for (
      let index = from;
      index <= this.lastIndex && entries.length < batchMaxEntries;
      index += 1
    ) {
      const entry = toLogEntry(this.#log.entry(index), index)
      bytes += entryBytes(entry.data)
      if (bytes > batchMaxBytes && entries.length > 0) break
      entries.push(entry)
    }
    return entries
  }
}

const bytesAt = (log: LogView, index: LogIndex): number => {
  const entry = log.entry(index)
  return entry === undefined ? 0 : entryBytes(entry.data)
}

const noData = new Uint8Array()

/** Converts a Raft entry for readers. `entry` is undefined for the initial snapshot (see `firstIndex`). */
export const toLogEntry = (entry: Entry | undefined, index: LogIndex): LogEntry =>
  ({
    index,
    time: entry?.time ?? 0,
    kind: entry?.kind === "command" ? "command" : "internal",
    data: entry?.kind === "command" ? entry.data : noData
  }) as LogEntry

/**
 * The membership at each index. The database may lag behind the log, and its snapshot must record the
 * members at the snapshot's index rather than the current ones.
 */
export class ConfigurationHistory {
  /** Sorted by index. `at` returns undefined for an index before the first element. */
  #history: ReadonlyArray<readonly [LogIndex, Configuration]>

  constructor(index: LogIndex, configuration: Configuration) {
    this.#history = [[index, configuration]]
  }

  /** Records a configuration that takes effect at `index`, unless it is the latest one already. */
  add(index: LogIndex, configuration: Configuration): void {
    if (this.#history.at(-1)?.[1] !== configuration)
      this.#history = [...this.#history, [index, configuration]]
  }

  at(index: LogIndex): Configuration | undefined {
    return this.#history.findLast(([since]) => since <= index)?.[1]
  }

  /** Discards the configurations that apply only to indexes below `keepFrom`. */
  compact(keepFrom: LogIndex): void {
    const first = this.#history.findLastIndex(([since]) => since <= keepFrom)
    if (first > 0) this.#history = this.#history.slice(first)
  }

  /** Called when a snapshot has replaced the whole log. */
  reset(index: LogIndex, configuration: Configuration): void {
    this.#history = [[index, configuration]]
  }
}
