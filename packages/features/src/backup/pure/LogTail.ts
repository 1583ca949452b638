/**
 * Keeps the applied entries that may not be in the archive yet. Every node does, because any may lead next. The tail is
 * a copy outside the heap, so the log is compacted as always. Beyond `maxBytes` it drops its oldest entries (CB4).
 */
import { digest } from "@distri/store/state/Digest"
import { empty, type State } from "@distri/store/state/State"
import * as Crc32c from "@distri/store/value/Crc32c"
import type { End } from "./ArchiveKeys.ts"
import * as Housekeeping from "./Housekeeping.ts"
import * as LogSegment from "./LogSegment.ts"
import type { Position } from "./StoredBackups.ts"

/** Compressing a block takes about a millisecond. */
const blockMaxBytes = 256 * 1024
const idleMaxBytes = 1024 * 1024

type LogEntry = LogSegment.LogEntry

interface Block {
  readonly bytes: Uint8Array
  readonly view: DataView
  length: number
  /** The entry before its first. */
  readonly after: Position
}

export const checksumOf = (entry: LogEntry | undefined) =>
  entry?.kind === "command" ? Crc32c.of(entry.data) : 0

/** False if the index was used again, by a cloud whose disks were set back. */
export const isEntryOf = ({ checksum, time }: End, entry: LogEntry) =>
  entry.time === time && (checksum === 0 || checksum === checksumOf(entry))

export class LogTail {
  readonly maxBytes: number
  /** The state after `lastEntry`. */
  state: State = empty
  lastEntry: LogEntry | undefined
  /** The memory that the entries take. */
  bytes = 0
  /** The state at `start`, for an idle segment. Undefined once a block was dropped. */
  anchor: { readonly end: End; readonly housekeeping: State } | undefined
  onChange: (() => void) | undefined
  #blocks: Array<Block> = []
  /** The batches that have changed the content and may be unshipped, joined by second. */
  #writes: Array<{ readonly atMs: number; index: number }> = []
  readonly #mayDiffer = Housekeeping.makeMayDiffer()
  readonly nowMs: () => number

  constructor(maxBytes: number, nowMs: () => number) {
    this.maxBytes = maxBytes
    this.nowMs = nowMs
  }

  /** The tail has all entries after this one. */
  get start(): Position {
    return this.#blocks[0]?.after ?? this.state
  }

  /** The age of the oldest write that may be unshipped. */
  get lagMs(): number | undefined {
    return this.#writes[0] && this.nowMs() - this.#writes[0].atMs
  }

  /** `state` is the result of `entries`. */
  push(entries: ReadonlyArray<LogEntry>, state: State): void {
    for (const entry of entries) {
      const block = this.#blockFor(LogSegment.entryHeaderBytes + entry.data.length)
      block.length = LogSegment.writeEntry(block.bytes, block.view, block.length, entry)
      this.lastEntry = entry
    }
    this.#advance(state)
    if (this.#writes.length === 0 && this.bytes > Math.min(idleMaxBytes, this.maxBytes / 16))
      this.#restart()
    while (this.bytes > this.maxBytes && this.#blocks.length > 1) this.#dropBlock()
    this.onChange?.()
  }

  /** The replica has loaded a snapshot. */
  reset(state: State): void {
    this.lastEntry = undefined
    this.#advance(state)
    this.#restart()
    this.onChange?.()
  }

  /** Forgets what the archive has. */
  shipped({ content, index }: End): void {
    while ((this.#blocks[1]?.after.index ?? Infinity) < index) this.#dropBlock()
    const isComplete = content === Housekeeping.contentOf(this.state)
    this.#writes = isComplete ? [] : this.#writes.filter((write) => write.index > index)
  }

  /** The entries after `index`, which is at least `start`. Later entries do not change the result. */
  blocksAfter(index: number): ReadonlyArray<Uint8Array> {
    const at = this.#blocks.findLastIndex(({ after }) => after.index < index)
    const whole = this.#blocks.slice(at + 1).map(({ bytes, length }) => bytes.subarray(0, length))
    const rest = this.#entriesIn(this.#blocks[at]).filter((entry) => entry.index > index)
    return rest.length === 0 ? whole : [LogSegment.blockOf(rest), ...whole]
  }

  /** Whether the tail has all entries after `end`, and is of the same history. */
  continues(end: End): boolean {
    if (end.index === this.start.index)
      return end.time === this.start.time && end.content === (this.anchor?.end ?? end).content
    const block = this.#blocks.findLast(({ after }) => after.index < end.index)
    const entry = this.#entriesIn(block).find(({ index }) => index === end.index)
    return entry !== undefined && isEntryOf(end, entry)
  }

  #entriesIn(block: Block | undefined) {
    return block
      ? LogSegment.entriesOf(block.bytes.subarray(0, block.length), block.after.index + 1)
      : []
  }

  #blockFor(size: number): Block {
    const last = this.#blocks.at(-1)
    if (last !== undefined && last.length + size <= last.bytes.length) return last
    const bytes = new Uint8Array(
      Math.max(size, Math.min(blockMaxBytes, Math.floor(this.maxBytes / 64)))
    )
    const { index, time } = this.lastEntry ?? this.state
    const block = { bytes, view: LogSegment.viewOf(bytes), length: 0, after: { index, time } }
    this.#blocks.push(block)
    this.bytes += bytes.length
    return block
  }

  #advance(state: State): void {
    if (this.#mayDiffer(this.state, state)) {
      const [last, atMs] = [this.#writes.at(-1), this.nowMs()]
      if (last && (atMs - last.atMs < 1000 || this.#writes.length >= 1000)) last.index = state.index
      else this.#writes.push({ atMs, index: state.index })
    }
    this.state = state
  }

  #dropBlock(): void {
    this.bytes -= this.#blocks.shift()!.bytes.length
    this.anchor = undefined
  }

  #restart(): void {
    const { lastEntry, state } = this
    this.#blocks = []
    this.bytes = 0
    this.anchor = {
      end: endOf(state, digest(state), lastEntry),
      housekeeping: Housekeeping.of(state)
    }
  }
}

export const endOf = (state: State, stateDigest: string, entry: LogEntry | undefined): End => ({
  index: state.index,
  time: state.time,
  digest: stateDigest,
  content: Housekeeping.contentOf(state),
  checksum: checksumOf(entry)
})
