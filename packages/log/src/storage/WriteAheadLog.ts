/**
 * Appends records to the segment files of a data folder, with one write and one sync per record.
 *
 * ```
 *   segments:  sealed, sealed, active | spare
 *   a segment: header page | head record | record | ... | zeros     (records are padded to whole pages)
 * ```
 *
 * Records go to the active segment, which is sealed when the next record does not fit. A background fiber
 * preallocates the next segment, the spare, by filling it with zeros. If the disk has no space for the spare,
 * `isFull` returns true and the allocation is retried every two seconds. The writes in flight then use the
 * space that the active segment has left, or wait for the spare (WA13).
 *
 * Segment files are never reused, because their old records would look valid.
 */
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import type { LogIndex } from "@distri/raft/LogIndex"
import { invariant } from "@distri/rpc/base/invariant"
import { monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { type DiskFailed, type DiskFile, writeDurably } from "./Disk.ts"
import { pathOf, removeFile, segmentName, type Folder } from "./dataFolder.ts"
import { headerBytes, finishRecord, type Kind } from "./pure/Record.ts"
import { encodeSegmentHeader, pageBytes, alignToPage } from "./pure/SegmentHeader.ts"
import * as SegmentSize from "./pure/SegmentSize.ts"

/** A segment that takes no more records. `lastIndex` is its highest entry index, or 0 if it has none. */
export interface SealedSegment {
  readonly name: string
  readonly lastIndex: LogIndex
}

/**
 * Where appending resumes: the sequence number and checksum of the last record, and the existing
 * segments. `active.end` is the offset for the next record. `active` is undefined if there is no log yet.
 */
export interface WalTail {
  readonly sequence: number
  readonly checksum: number
  readonly sealed: ReadonlyArray<SealedSegment>
  readonly active: (Segment & { readonly end: number; readonly lastIndex: LogIndex }) | undefined
}

/** The body of a record to append. `write` copies it into `buffer` at the offset `at`. */
export interface Body {
  readonly kind: Kind
  readonly length: number
  readonly write: (buffer: Uint8Array, at: number) => void
  /** The highest entry index in the body, or 0 if it has no entries. */
  readonly lastIndex: LogIndex
}

export const bodyOf = (kind: Kind, bytes: Uint8Array, lastIndex: LogIndex = 0): Body => ({
  kind,
  length: bytes.length,
  write: (buffer, at) => buffer.set(bytes, at),
  lastIndex
})

/** After any operation has failed, the caller must not append again. */
export interface WriteAheadLog {
  /** Whether the disk has no space for the next segment. */
  readonly isFull: () => boolean
  /** Writes the first record of a new log, which must be a head record. */
  readonly begin: (first: Body) => Effect.Effect<void, DiskFailed>
  /** Appends a record durably. Starts a new segment if the record does not fit into the active one. */
  readonly append: (body: Body) => Effect.Effect<void, DiskFailed>
  /**
   * Removes sealed segments, oldest first, until one has an entry at or after `keepFrom`. A snapshot must
   * cover the entries before `keepFrom`.
   */
  readonly compact: (keepFrom: LogIndex) => Effect.Effect<void, DiskFailed>
}

/**
 * Opens the log for appending after `tail`. `encodeHead` returns the body of a head record: the checkpoint of
 * the log's state that starts each segment, so that older segments can be deleted.
 */
export const make = Effect.fnUntraced(function* (
  folder: Folder,
  segmentBytes: number,
  tail: WalTail,
  encodeHead: () => Uint8Array
): Effect.fn.Return<WriteAheadLog, never, Scope.Scope | SecureRandom.SecureRandom> {
  const scope = yield* Effect.scope
  const { takeSpare, isFull } = yield* makePreallocator(folder, scope, segmentBytes, tail)
  const sealed = [...tail.sealed]
  let { sequence, checksum } = tail
  let active: Segment | undefined = tail.active
  // The offset for the next record in the active segment, and that segment's highest entry index.
  let end = tail.active?.end ?? 0
  let lastIndex = tail.active?.lastIndex ?? 0
  let buffer = new Uint8Array(16 * pageBytes)

  const writeRecord = (segment: Segment, body: Body) =>
    Effect.suspend(() => {
      const size = sizeOf(body)
      if (buffer.length < size) buffer = new Uint8Array(size)
      const record = buffer.subarray(0, size)
      body.write(record, headerBytes)
      const { kind, length } = body
      const header = { kind, sequence: sequence + 1, length, previousChecksum: checksum }
      const nextChecksum = finishRecord(record, segment.salt, header)
      return Effect.map(writeDurably(segment.file, end, record), () => {
        sequence += 1
        checksum = nextChecksum
        end += size
        lastIndex = Math.max(lastIndex, body.lastIndex)
      })
    })

  /** Switches to a new segment that starts with `first` and has space for `extraBytes` after it. */
  const startSegment = Effect.fnUntraced(function* (first: Body, extraBytes: number) {
    const nextSegment = yield* takeSpare(pageBytes + sizeOf(first) + extraBytes, sealed.length)
    const name = segmentName(sequence + 1)
    yield* folder.disk.rename(pathOf(folder, nextSegment.name), pathOf(folder, name))
    yield* folder.disk.syncDirectory(folder.directory)
    if (active !== undefined) {
      sealed.push({ name: active.name, lastIndex })
      yield* active.close
    }
    active = { ...nextSegment, name }
    end = pageBytes
    lastIndex = 0
    yield* writeRecord(active, first)
  })

  return {
    isFull,
    begin: (first: Body) => startSegment(first, 0),
    append: (body: Body): Effect.Effect<void, DiskFailed> =>
      Effect.suspend(() => {
        invariant(active !== undefined, "WA1: a head record precedes all other records")
        if (end + sizeOf(body) <= active.bytes) return writeRecord(active, body)
        return Effect.andThen(startSegment(bodyOf("head", encodeHead()), sizeOf(body)), () =>
          writeRecord(active!, body)
        )
      }),
    compact: Effect.fnUntraced(function* (keepFrom: LogIndex) {
      while (sealed.length > 0 && sealed[0]!.lastIndex < keepFrom) {
        yield* folder.disk.remove(pathOf(folder, sealed[0]!.name))
        // Sync each removal: if a crash undid only an earlier one, the log would have a gap.
        yield* folder.disk.syncDirectory(folder.directory)
        sealed.shift()
      }
    })
  }
})

const sizeOf = ({ length }: Body): number => alignToPage(headerBytes + length)

/** Keeps the spare segment ready, in a file named `reserve-N.part`. */
const makePreallocator = Effect.fnUntraced(function* (
  folder: Folder,
  scope: Scope.Scope,
  maxBytes: number,
  { active }: WalTail
) {
  const clock = yield* Clock.Clock
  const random = yield* SecureRandom.SecureRandom
  let isFull = false
  let fileNumber = 0

  const create = (bytes: number) =>
    Effect.gen(function* () {
      const salt = new DataView(new Uint8Array(yield* random.randomBytes(4)).buffer).getUint32(0)
      fileNumber += 1
      const name = `reserve-${fileNumber}.part`
      return yield* createSegment(folder, scope, name, { salt, records: new Uint8Array(), bytes })
    }).pipe(
      Effect.tapError(({ reason }) => {
        if (reason !== "NoSpace" || isFull) return Effect.void
        isFull = true
        return Effect.logWarning(
          `${folder.directory} has no room for ${bytes} bytes more of the log; new writes are rejected until space is freed`
        )
      }),
      Effect.tap(() => Effect.sync(() => (isFull = false))),
      Effect.retry({ while: ({ reason }) => reason === "NoSpace", schedule: Schedule.spaced(2000) })
    )

  const forkCreateSpare = (activeBytes: number, lifeMs = Infinity, sealedCount = 0) =>
    Effect.forkIn(
      create(SegmentSize.ofSpare({ activeBytes, lifeMs, sealedCount }, maxBytes)),
      scope
    )
  let spareFiber = yield* forkCreateSpare(active?.bytes ?? 0)
  let takenAtMs = -Infinity

  return {
    isFull: () => isFull,
    /**
     * Returns the spare, or a larger new segment if the spare is smaller than `minBytes`. Waits
     * for disk space, and is interruptible only while it waits for the segment.
     */
    takeSpare: Effect.fnUntraced(function* (minBytes: number, sealedCount: number) {
      const spare = yield* Effect.interruptible(Fiber.join(spareFiber))
      let taken = spare
      if (spare.bytes < minBytes) {
        taken = yield* Effect.interruptible(create(alignToPage(minBytes)))
        if (spare.bytes === maxBytes) return taken
        yield* Effect.andThen(spare.close, removeFile(folder, spare.name))
      }
      const nowMs = monotonicMsOf(clock)
      spareFiber = yield* forkCreateSpare(taken.bytes, nowMs - takenAtMs, sealedCount)
      takenAtMs = nowMs
      return taken
    })
  }
})

/** An open segment file, `bytes` long: a header, records, and then zeros. */
export interface Segment {
  readonly name: string
  readonly file: DiskFile
  readonly close: Effect.Effect<void>
  /** The random seed of the checksums in this segment. */
  readonly salt: number
  readonly bytes: number
}

/** Never changed. A simulated disk recognizes this buffer, and stores nothing for it. */
export const zeros = new Uint8Array(1024 * 1024)

/** Preallocation syncs after this many bytes, because one long sync would delay the syncs of appends. */
const unsyncedMaxBytes = 8 * zeros.length

/**
 * Creates and syncs a segment of `bytes` bytes: the header page, `records`, and zeros. Without the zeros,
 * every sync would also have to write the file size, and recovery could not recognize the unwritten sectors
 * of a partly written record (WA5).
 *
 * The file stays open until `scope` closes. On failure it is removed.
 */
export const createSegment = Effect.fnUntraced(function* (
  folder: Folder,
  scope: Scope.Scope,
  name: string,
  { salt, records, bytes }: { salt: number; records: Uint8Array; bytes: number }
) {
  const fileScope = yield* Scope.fork(scope)
  const write = Effect.gen(function* () {
    const file = yield* folder.disk.open(pathOf(folder, name), "create")
    yield* file.writeAt(0, encodeSegmentHeader({ salt, bytes }))
    if (records.length > 0) yield* file.writeAt(pageBytes, records)
    let at = pageBytes + records.length
    while (at < bytes) {
      const length = Math.min(bytes - at, zeros.length)
      yield* file.writeAt(at, zeros.subarray(0, length))
      at += length
      const hasCrossedSyncPoint = at % unsyncedMaxBytes < length
      if (hasCrossedSyncPoint) yield* file.sync
    }
    yield* file.sync
    return file
  })
  const file = yield* Scope.provide(write, fileScope).pipe(
    Effect.onError(() =>
      Effect.andThen(Scope.close(fileScope, Exit.void), Effect.ignore(removeFile(folder, name)))
    )
  )
  const segment: Segment = { name, file, close: Scope.close(fileScope, Exit.void), salt, bytes }
  return segment
})
