/**
 * Opens a data folder at startup: checks which node it belongs to, replays the write-ahead log (a series of
 * segment files; the last one with records is the active one), and cleans up after a crash so that
 * appending can resume.
 *
 * If a sync failed before the restart, the data that recovery reads may exist only in the page cache.
 * Recovery therefore copies the active segment to a new file and syncs the copy before relying on it (WA8).
 * The copy also omits the remains of a torn (partly written) record.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import type * as Scope from "effect/Scope"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Hex from "effect/encoding/Hex"
import type { Restored } from "@distri/raft/Restored"
import {
  cacheName,
  damagedFolderNumber,
  type Folder,
  initializingName,
  isSegment,
  isSnapshot,
  isTempFile,
  pathOf,
  readFile,
  removeFile,
  replaceFile,
  segmentName,
  snapshotName
} from "./dataFolder.ts"
import { KnownVoters } from "./pure/KnownVoters.ts"
import { type LogState, retainedSnapshots } from "./pure/LogState.ts"
import { formatVersion } from "./pure/FormatMarker.ts"
import { Replay } from "./pure/Replay.ts"
import { scanSegment } from "./pure/Record.ts"
import { decodeSegmentHeader, pageBytes } from "./pure/SegmentHeader.ts"
import * as SnapshotFiles from "./SnapshotFiles.ts"
import { ForeignFolder, LogDamaged, NewerFormat } from "./StorageOpenError.ts"
import { createSegment, type SealedSegment, type WalTail } from "./WriteAheadLog.ts"
import { decodeIdentity, encodeIdentity, type Identity } from "./pure/Identity.ts"

/** Corruption that a crash cannot explain (WA6). */
interface Corruption {
  readonly _tag: "Corruption"
  readonly file: string
  readonly offset: number
  readonly problem: string
}

const corruption = (file: string, offset: number, problem: string): Corruption => ({
  _tag: "Corruption",
  file,
  offset,
  problem
})

/** A segment file, loaded into memory. */
interface LoadedSegment extends SealedSegment {
  /** The random seed of the checksums in this segment. */
  readonly salt: number
  readonly bytes: Uint8Array
  /** The offset after the last record. The header fills the first page, so `pageBytes` means no records. */
  readonly end: number
}

/** The result of replaying all segments. */
export interface Recovered {
  readonly _tag: "Recovered"
  /** What the storage continues from: the state of the log, without its entries. */
  readonly state: LogState
  /** What Raft restarts from, including the entries. */
  readonly restored: Restored
  /** The sequence number and checksum of the last record. */
  readonly sequence: number
  readonly checksum: number
  /** The segments before the active one. */
  readonly sealed: ReadonlyArray<SealedSegment>
  /** The last segment that has records. */
  readonly active: LoadedSegment
}

/** A data folder that is ready for writing. `recovered` is undefined if the folder has no log yet. */
export interface OpenedFolder {
  /** The random id of this storage. Under a new one, Raft treats the node as a new member. */
  readonly incarnation: string
  readonly recovered: Recovered | undefined
  readonly tail: WalTail
  /** The names of the files that the folder had before recovery. */
  readonly names: ReadonlyArray<string>
}

/**
 * Locks the folder, checks that it belongs to `owner`, and recovers its log. If the log is damaged, moves
 * its files to a subfolder (the quarantine), or fails with `LogDamaged` if no other voter is known (WA6).
 */
export const openFolder = Effect.fnUntraced(function* (folder: Folder, owner: Owner) {
  const scope = yield* Effect.scope
  yield* folder.disk.makeDirectory(folder.directory)
  yield* folder.disk.lock(folder.directory)
  let identity = yield* readIdentity(folder, owner)
  // A crash has interrupted the move of a damaged log to its subfolder.
  if (identity !== undefined && identity.quarantineNumber > 0) {
    identity = yield* finishQuarantine(folder, identity)
  }
  const names = yield* folder.disk.list(folder.directory)
  const hasLogFiles = names.some((name) => isSegment(name) || isSnapshot(name))
  let outcome: Recovered | Corruption | undefined
  if (identity !== undefined) outcome = yield* replaySegments(folder, names)
  else if (hasLogFiles) outcome = corruption("identity", 0, "it cannot be read")
  if (outcome?._tag === "Corruption") {
    yield* failIfSoleVoter(folder, owner, names, outcome)
    yield* Effect.logError(
      `${pathOf(folder, outcome.file)} is damaged at byte ${outcome.offset} (${outcome.problem}); the folder is quarantined, and this node restarts empty and copies the log from the other nodes`
    )
    identity = yield* quarantine(folder, owner, names)
  }
  const recovered = outcome?._tag === "Recovered" ? outcome : undefined
  yield* removeLeftovers(folder, yield* folder.disk.list(folder.directory), recovered)
  const tail =
    recovered === undefined ? emptyTail : yield* rewriteActiveSegment(folder, scope, recovered)
  const { incarnation } = identity ?? (yield* createIdentity(folder, owner))
  return { incarnation, names, recovered, tail } satisfies OpenedFolder
})

/** `issue` continues the name of the folder. */
export class NoReadableLog extends Data.TaggedError("NoReadableLog")<{
  readonly reason: "Empty" | "Damaged"
  readonly issue: string
}> {}

/** Locks any node's folder and reads its log without changing it. Fails if no log is readable. */
export const inspectFolder = Effect.fnUntraced(function* (folder: Folder) {
  const identity = yield* readIdentity(folder)
  if (identity === undefined)
    return yield* empty("is not the data folder of a node: it has no readable identity file")
  yield* folder.disk.lock(folder.directory)
  const outcome = yield* replaySegments(folder, yield* folder.disk.list(folder.directory))
  if (outcome?._tag === "Corruption")
    return yield* new NoReadableLog({
      reason: "Damaged",
      issue: `is damaged at byte ${outcome.offset} of ${outcome.file} (${outcome.problem}); use the folder of another node`
    })
  if (outcome === undefined || outcome.state.lastIndex === 0)
    return yield* empty("holds no log entries; use the folder of a node that was a voter")
  const { restored, state } = outcome
  const snapshot = SnapshotFiles.make(folder, state).read(restored.snapshot.reference)
  return { cluster: identity.cluster, node: identity.node, log: state.log, restored, snapshot }
})

const empty = (issue: string) => new NoReadableLog({ reason: "Empty", issue })

const emptyTail: WalTail = { sequence: 0, checksum: 0, sealed: [], active: undefined }

/** Fails if the damaged log may be the only copy, judging by the voters in its readable records (WA6). */
const failIfSoleVoter = Effect.fnUntraced(function* (
  folder: Folder,
  { node }: Owner,
  names: ReadonlyArray<string>,
  { file, offset, problem }: Corruption
) {
  const voters = new KnownVoters()
  for (const name of names.filter(isSegment)) {
    const bytes = (yield* readFile(folder, name)) ?? new Uint8Array()
    const header = decodeSegmentHeader(bytes)
    if (header !== undefined && "salt" in header) voters.scan(bytes, header.salt)
  }
  if (voters.isSoleVoter(node)) {
    return yield* new LogDamaged({ file: pathOf(folder, file), offset, problem })
  }
})

/** Replays all segments without changing any file. Returns undefined if the folder has no log yet. */
const replaySegments = Effect.fnUntraced(function* (folder: Folder, names: ReadonlyArray<string>) {
  const replay = new Replay()
  const sealed: Array<SealedSegment> = []
  const segments = names.filter(isSegment)
  let active: LoadedSegment | undefined
  for (const name of segments) {
    const isLast = name === segments.at(-1)
    const outcome = yield* loadAndReplaySegment(folder, name, replay, isLast)
    if (outcome._tag === "Corruption") return outcome
    // A segment is renamed into place before its first record is written, so the last one may be empty.
    if (outcome.segment.end === pageBytes && isLast) continue
    if (active !== undefined) sealed.push({ name: active.name, lastIndex: active.lastIndex })
    active = outcome.segment
  }
  if (active === undefined || replay.state === undefined) {
    // This marker file means that a restore from a backup had not yet written its first record.
    if (names.includes(initializingName)) return undefined
    // The first record precedes the first snapshot, so a lone snapshot means that records were lost. A node
    // that has lost the record of its votes must not vote again under the same incarnation.
    const snapshot = names.find(isSnapshot)
    return snapshot === undefined
      ? undefined
      : corruption(snapshot, 0, "the log segments are missing")
  }
  const restored = replay.finish()
  if (typeof restored === "string") return corruption(active.name, active.end, restored)
  const { reference } = restored.snapshot
  const hasSnapshotFile = reference !== ""
  if (hasSnapshotFile) {
    const problem = yield* SnapshotFiles.findCorruption(folder, restored.snapshot)
    if (problem !== undefined) return corruption(snapshotName(reference), 0, problem)
  }
  const { state, sequence, checksum } = replay
  return {
    _tag: "Recovered",
    state,
    restored,
    sequence: sequence ?? 0,
    checksum,
    sealed,
    active
  } satisfies Recovered
})

/** Removes temporary files, and the segments and snapshots that the recovered log does not use. */
const removeLeftovers = Effect.fnUntraced(function* (
  folder: Folder,
  names: ReadonlyArray<string>,
  recovered: Recovered | undefined
) {
  const inUse =
    recovered === undefined
      ? []
      : [
          cacheName,
          recovered.active.name,
          ...recovered.sealed.map(({ name }) => name),
          ...retainedSnapshots(recovered.state).map(snapshotName)
        ]
  for (const name of names) {
    const isRemovable = isTempFile(name) || isSegment(name) || isSnapshot(name)
    if (isRemovable && !inUse.includes(name)) yield* removeFile(folder, name)
  }
  yield* folder.disk.syncDirectory(folder.directory)
  if (names.includes(initializingName)) yield* clearInitializing(folder)
})

/** Durably removes the `initializing` marker, so that a snapshot without segments counts as corruption. */
export const clearInitializing = (folder: Folder) =>
  Effect.andThen(removeFile(folder, initializingName), folder.disk.syncDirectory(folder.directory))

/** Replaces the active segment with a synced copy, and opens the copy for appending (WA8). */
const rewriteActiveSegment = Effect.fnUntraced(function* (
  folder: Folder,
  scope: Scope.Scope,
  { active, sealed, sequence, checksum }: Recovered
) {
  const { name, salt, bytes: contents, end, lastIndex } = active
  const records = contents.subarray(pageBytes, end)
  const plan = { salt, records, bytes: contents.length }
  const copy = yield* createSegment(folder, scope, `${name}.part`, plan)
  yield* folder.disk.rename(pathOf(folder, copy.name), pathOf(folder, name))
  yield* folder.disk.syncDirectory(folder.directory)
  return { sequence, checksum, sealed, active: { ...copy, name, end, lastIndex } } satisfies WalTail
})

/** Loads one segment, and applies its records to `replay`. Only the last segment may end in a torn record. */
const loadAndReplaySegment = Effect.fnUntraced(function* (
  folder: Folder,
  name: string,
  replay: Replay,
  isLast: boolean
) {
  const bytes = (yield* readFile(folder, name)) ?? new Uint8Array()
  const header = decodeSegmentHeader(bytes)
  if (header === undefined) return corruption(name, 0, "invalid segment header")
  if ("newer" in header) return yield* failNewerFormat(folder, name, header.newer)
  // The header has 32 bits for the length, and earlier releases allowed segments of 4 GiB or more.
  if (header.bytes !== bytes.length % 2 ** 32)
    return corruption(name, bytes.length, "the file size differs from the segment header")
  const { records, scanEnd } = scanSegment(bytes, header.salt)
  // Reset, so that the segment's `lastIndex` counts only its own entries.
  replay.highestIndex = 0
  let lastYieldPosition = 0
  for (const record of records) {
    if (record.position - lastYieldPosition >= replayStepBytes) {
      lastYieldPosition = record.position
      yield* Effect.yieldNow
    }
    if (record.header.format > formatVersion)
      return yield* failNewerFormat(folder, name, record.header.format)
    // A segment is named after the sequence number of its first record.
    const isFirst = record.position === pageBytes
    const isMisplaced = isFirst && segmentName(record.header.sequence) !== name
    const problem = isMisplaced ? "the record belongs to another segment" : replay.apply(record)
    if (problem !== undefined) return corruption(name, record.position, problem)
  }
  const isValidEnd = scanEnd._tag === "End" || (scanEnd._tag === "Torn" && isLast)
  if (!isValidEnd) return corruption(name, scanEnd.position, "invalid record")
  const segment: LoadedSegment = {
    name,
    salt: header.salt,
    bytes,
    end: scanEnd.position,
    lastIndex: replay.highestIndex
  }
  return { _tag: "Loaded", segment } as const
})

/** Replay yields after this many bytes: a segment can hold hundreds of thousands of entries. */
const replayStepBytes = 1024 * 1024

const failNewerFormat = (folder: Folder, name: string, found: number) =>
  Effect.fail(new NewerFormat({ file: pathOf(folder, name), found, known: formatVersion }))

// Reads and writes the `identity` file, which ties a data folder to a cloud, a node and an incarnation (a
// random id; under a new one, Raft treats the node as a new member). Also quarantines a damaged log, by
// moving its files to the subfolder `damaged-<n>`.
//
// `quarantine` writes a new incarnation, atomically, before it moves the log's files. A crash in
// between therefore never leaves an empty log under an incarnation that has voted, which could then vote
// twice in one term.

/** The cloud and node that the folder is expected to belong to. */
export type Owner = Pick<Identity, "cluster" | "node">

const fileName = "identity"

/**
 * Returns undefined if the file is missing or damaged. Fails if it has a newer format, or if `owner` is given
 * and the file names another.
 */
const readIdentity = Effect.fnUntraced(function* (folder: Folder, owner?: Owner) {
  const bytes = yield* readFile(folder, fileName)
  const identity = bytes === undefined ? undefined : decodeIdentity(bytes)
  if (identity === undefined) return undefined
  const { directory } = folder
  if ("newer" in identity) {
    const file = pathOf(folder, fileName)
    return yield* new NewerFormat({ file, found: identity.newer, known: formatVersion })
  }
  if (owner === undefined) return identity
  const { cluster, node } = identity
  if (cluster !== owner.cluster) {
    const expected = owner.cluster
    return yield* new ForeignFolder({ directory, of: "cloud", expected, found: cluster })
  }
  if (node !== owner.node) {
    return yield* new ForeignFolder({ directory, of: "node", expected: owner.node, found: node })
  }
  return identity
})

/**
 * Writes an identity with a new random incarnation. `quarantineNumber` is the `n` of the `damaged-<n>` that
 * files are about to move to, or 0.
 */
const createIdentity = Effect.fnUntraced(function* (
  folder: Folder,
  owner: Owner,
  quarantineNumber = 0
) {
  const random = yield* SecureRandom.SecureRandom
  const incarnation = Hex.encode(yield* random.randomBytes(8))
  const identity: Identity = { ...owner, incarnation, quarantineNumber }
  yield* replaceFile(folder, fileName, encodeIdentity(identity))
  return identity
})

/**
 * Moves the log's files to a new subfolder `damaged-<n>`, numbered after those in the folder's `listing`.
 * The subfolder also gets a copy of the old identity file. Returns the folder's new identity.
 */
const quarantine = Effect.fnUntraced(function* (
  folder: Folder,
  owner: Owner,
  listing: ReadonlyArray<string>
) {
  const quarantineNumber = 1 + Math.max(0, ...listing.map(damagedFolderNumber))
  const target = damagedFolder(folder, quarantineNumber)
  const oldIdentity = yield* readFile(folder, fileName)
  yield* folder.disk.makeDirectory(target.directory)
  if (oldIdentity !== undefined) yield* replaceFile(target, fileName, oldIdentity)
  const newIdentity = yield* createIdentity(folder, owner, quarantineNumber)
  return yield* finishQuarantine(folder, newIdentity)
})

/** Moves the files and clears `quarantineNumber`. Also runs at startup, after a crash in `quarantine`. */
const finishQuarantine = Effect.fnUntraced(function* (folder: Folder, identity: Identity) {
  const target = damagedFolder(folder, identity.quarantineNumber)
  for (const name of yield* folder.disk.list(folder.directory)) {
    if (isSegment(name) || isSnapshot(name) || isTempFile(name)) {
      yield* folder.disk.rename(pathOf(folder, name), pathOf(target, name))
    }
  }
  yield* folder.disk.syncDirectory(target.directory)
  yield* folder.disk.syncDirectory(folder.directory)
  const finished: Identity = { ...identity, quarantineNumber: 0 }
  yield* replaceFile(folder, fileName, encodeIdentity(finished))
  return finished
})

const damagedFolder = ({ disk, directory }: Folder, number: number): Folder => ({
  disk,
  directory: `${directory}/damaged-${number}`
})
