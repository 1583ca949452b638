/**
 * Rebuilds the database of a past moment: loads the newest backup before it, and applies the archived log (CB10).
 *
 * Each segment names the digest that the cloud had at its end. A state counts only once such a digest has matched at
 * or after it, so the rest of the moment's segment is applied too. Beside the state, the memory holds one hour's
 * listing and the prefetched segments. Nothing is written to the storage.
 */
import * as Data from "effect/Data"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import { applyBatch, type Effects } from "@distri/store/apply/apply"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import { digest } from "@distri/store/state/Digest"
import type { State } from "@distri/store/state/State"
import type { LogEntry } from "@distri/log/protocol/ReplicatedLog"
import * as Sha256 from "@distri/rpc/base/sha256"
import * as Archive from "./Archive.ts"
import { hourOf, type Segment } from "./pure/ArchiveKeys.ts"
import * as Housekeeping from "./pure/Housekeeping.ts"
import { type Base, pathFrom } from "./pure/LogArchive.ts"
import * as LogSegment from "./pure/LogSegment.ts"
import {
  alternative,
  compare,
  type Moment,
  type Refusal,
  type Target
} from "./pure/RestorePoints.ts"
import { keysOf, type Position } from "./pure/StoredBackups.ts"
import { segmentTools } from "./segmentTools.ts"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import { isNotFound, StorageError } from "@distri/database/protocol/storage/StorageError"
import * as Backup from "./Backup.ts"
import { footprintOf } from "@distri/database/node/replica/limits"
import { decodeAll } from "@distri/database/node/replica/replica"
import * as Snapshots from "@distri/database/node/replica/snapshots"

/** The archive cannot give the moment (CB12). */
export class ReplayError extends Data.TaggedError("ReplayError")<Refusal> {
  override get message() {
    return this.issue
  }
}

export interface Options<E> {
  /** Starts from a backup at or before this earlier moment. */
  readonly since?: Moment
  /** Gets the bytes of heap that the state takes, and the log's position once the backup is loaded. May fail. */
  readonly onProgress?: (bytes: number, position?: Position) => Effect.Effect<void, E>
  /** Gets the changes of each entry up to the moment. */
  readonly onChanges?: (entry: Position, changes: Effects["changes"]) => void
  /** Called before the replay starts again from an earlier backup. */
  readonly onFallback?: (issue: string) => Effect.Effect<void>
}

type Replayed = Pick<Backup.Backup, "bytes" | "state">
type Reader = Pick<Storage["Service"], "get" | "list">

interface Run<E> extends Target, Options<E> {
  readonly storage: Reader
  readonly cluster: string
  state: State
  /** The state at the moment, once the log has reached it. */
  found: State | undefined
  /** The last position whose digest has matched. */
  good: Position
}

/**
 * `target` is from `RestorePoints.find`. The result has an earlier version than the moment if the archive has skipped
 * entries that changed only housekeeping.
 */
export const replay = Effect.fnUntraced(function* <E = never>(
  storage: Reader,
  target: Target,
  options: Options<E> = {}
): Effect.fn.Return<Replayed, ReplayError | StorageError | E> {
  const { moment, range } = target
  const bases = range.bases.filter(({ position }) =>
    [moment, options.since ?? moment].every((each) => compare(position, each) <= 0)
  )
  let failure: ReplayError | undefined
  for (const base of bases) {
    if (failure !== undefined && options.onFallback) yield* options.onFallback(failure.issue)
    const run = yield* begin(storage, target, options, base)
    if (typeof run === "string") {
      failure = new ReplayError({
        issue: run,
        alternatives: failure?.alternatives ?? laterBackup(target)
      })
      continue
    }
    const issue = (yield* applyChain(run)) ?? (yield* checkEnd(run))
    const state = run.found ?? run.state
    if (issue === undefined) return { state, bytes: Snapshots.encode(state, run.cluster) }
    const alternatives = [
      alternative("the last good moment", range, run.good),
      ...laterBackup(target)
    ]
    failure = new ReplayError({ issue, alternatives })
    // If no digest has matched, the backup may be what does not fit.
    if (issue !== digestDiffers || run.good !== base.position) break
  }
  return yield* failure ?? new ReplayError({ issue: "no backup is that old", alternatives: [] })
})

const laterBackup = ({ moment, range }: Target) =>
  range.bases
    .filter(({ position }) => compare(position, moment) > 0)
    .slice(-1)
    .map(({ position }) => alternative("the next backup", range, position))

/** One lost request among thousands must not end a long replay. */
const retrying = <A, E>(request: Effect.Effect<A, E>): Effect.Effect<A, E> =>
  Effect.retry(request, {
    schedule: Schedule.exponential("200 millis"),
    times: 5,
    while: (error: unknown): boolean => isUnavailable(error)
  })

const isUnavailable = (error: unknown) =>
  error instanceof StorageError && error.reason === "Unavailable"

/** Returns what is wrong with the backup, if another may help. */
const begin = Effect.fnUntraced(function* <E>(
  storage: Reader,
  target: Target,
  options: Options<E>,
  { name, position }: Base
): Effect.fn.Return<Run<E> | string, StorageError | E> {
  const key = keysOf(name).bytes
  const read = yield* Effect.result(
    retrying(Backup.read(storage.get(key), key, options.onProgress))
  )
  if (read._tag === "Success") {
    const { cluster, state } = read.success
    return { ...target, ...options, storage, cluster, state, found: undefined, good: position }
  }
  const error = read.failure
  if (error instanceof Backup.BackupError) return error.issue.split("; use ")[0]!
  if (error instanceof StorageError && !isUnavailable(error)) return error.issue
  return yield* Effect.fail(error)
})

const isDone = <E>({ found, good, moment }: Run<E>) =>
  good.index >= (found?.index ?? ("version" in moment ? moment.version : Infinity))

const prefetchMaxBytes = 64 * 1024 * 1024
const prefetchMax = 32

/** Stops at the moment, or where the segments end. Returns what is wrong with a segment. */
const applyChain = Effect.fnUntraced(function* <E>(run: Run<E>) {
  const {
    range: { chain },
    storage
  } = run
  const download = (segment: Segment) =>
    Effect.map(
      // A failure counts only when the replay reaches that segment.
      Effect.result(retrying(Stream.mkUint8Array(storage.get(segment.key)))),
      (bytes) => ({ bytes, segment })
    )
  let issue: string | undefined
  for (const hour of chain?.hours ?? []) {
    if (issue !== undefined || isDone(run)) break
    if (hour < hourOf(run.state.time)) continue
    const listed = yield* retrying(Archive.segmentsIn(storage, chain!, hour))
    const path = pathFrom(run.state, listed)
    const largest = path.reduce((max, { size }) => Math.max(max, size), 1)
    const concurrency = Math.min(prefetchMax, Math.ceil(prefetchMaxBytes / largest))
    yield* Stream.runForEachWhile(
      Stream.mapEffect(Stream.fromIterable(path), download, { concurrency }),
      Effect.fnUntraced(function* ({ bytes, segment }) {
        if (bytes._tag === "Success") issue = yield* applySegment(run, segment, bytes.success)
        else if (isNotFound(bytes.failure)) issue = `the log segment ${segment.key} is missing`
        else return yield* bytes.failure
        return issue === undefined && !isDone(run)
      })
    )
  }
  return issue
})

const useNewerRelease = "run this command with a release at least as new as the cloud's"

const applySegment = Effect.fnUntraced(function* <E>(
  run: Run<E>,
  { from, key, kind, to }: Segment,
  bytes: Uint8Array
) {
  const blocks = LogSegment.decode(key, bytes, segmentTools)
  if (typeof blocks === "string") return `the log segment ${key} cannot be read: ${blocks}`
  if (kind === "idle") {
    const read = yield* Effect.result(Backup.read(Stream.fromIterable(blocks)))
    if (read._tag === "Failure") return `the log segment ${key} cannot be read; ${useNewerRelease}`
    if (compare(to, run.moment) > 0) run.found ??= run.state
    run.state = Housekeeping.advance(run.state, read.success.state)
  } else {
    let nextIndex = from.index + 1
    for (const block of blocks) {
      const entries = LogSegment.entriesOf(block, nextIndex)
      nextIndex += entries.length
      const issue = applyEntries(run, entries)
      if (issue !== undefined) return issue
      if (run.onProgress) yield* run.onProgress(footprintOf(run.state), run.found ?? run.state)
      // Lets downloads and Ctrl-C through.
      yield* Effect.yieldNow
    }
  }
  // A leader with a damaged replica ships the right entries under a wrong digest, so a later match suffices.
  if (digest(run.state) === to.digest) run.good = to
  return undefined
})

const applyEntries = <E>(run: Run<E>, entries: ReadonlyArray<LogEntry>) => {
  const { issue, supported } = decodeAll(entries.filter(({ index }) => index > run.state.index))
  if (issue !== undefined) return `${issue}; ${useNewerRelease}`
  if (supported[0] !== undefined && supported[0].time < run.state.time) return digestDiffers
  const wanted = supported.filter((entry) => compare(entry, run.moment) <= 0)
  const { applied, state } = applyBatch(run.state, wanted)
  if (run.onChanges)
    for (const [at, { changes }] of applied.entries()) run.onChanges(wanted[at]!, changes)
  if (wanted.length < supported.length) run.found ??= state
  run.state = applyBatch(state, supported.slice(wanted.length)).state
  return undefined
}

const digestDiffers =
  "the replayed log does not give the digest that the cloud had; run this command with the release that the cloud ran then"

/** If the segments have ended before the moment, returns why their last state is not that of the moment. */
const checkEnd = Effect.fnUntraced(function* <E>(run: Run<E>) {
  const { good, moment, range, state, storage } = run
  if (isDone(run)) return undefined
  if (good.index < state.index) return digestDiffers
  if (state.index >= range.to.index) return undefined
  const missing = `the log segment after version ${state.index} is missing from log/${range.chain?.name}`
  if (state.index < (range.chain?.last?.to.index ?? 0)) return missing
  // The range ends with a backup. An idle cloud has shipped nothing before it, and then it has the same content.
  const next = range.bases.findLast(
    ({ position }) => position.index > state.index && compare(position, moment) >= 0
  )
  const key = keysOf((next ?? range.bases[0]!).name).bytes
  const later = yield* retrying(
    Effect.suspend(() => Backup.decode(storage.get(key), key, Snapshot.makeVerifier(Sha256.make)))
  ).pipe(Effect.catchTag("BackupError", () => Effect.undefined))
  if (later === undefined)
    return `the log ends before ${key}, which is damaged and may have later writes`
  return Housekeeping.contentOf(later.state) === Housekeeping.contentOf(state) ? undefined : missing
})
