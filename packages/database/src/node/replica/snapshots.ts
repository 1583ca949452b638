/**
 * Decides when to compact the log and when to write a snapshot. Only voters and learners do either.
 *
 * `log.forget` compacts in memory only, and needs no snapshot; only the embedded engine has it. `log.trim`
 * compacts the stored log after a snapshot. `forget` continues while a snapshot is written: the log itself holds back
 * the entries that another node needs, and slows the writers if it must (RL25, RL26).
 *
 * Each compaction discards the entries before the previous compaction, so a follower that lags a little can
 * still catch up from the log. A small database is compacted more often: a follower can fetch its snapshot
 * cheaply, whereas small entries use three times their size in memory.
 *
 * A snapshot takes time proportional to the database, so one is written only if:
 *
 * - another node needs it;
 * - the log on disk has grown by twice the database's size (24 to 128 MiB, less with a small heap), or by
 *   half its size if that is more. So the snapshots written while a database fills take time linear in its
 *   size (LI15). Jitter keeps the nodes from all writing at once;
 * - writes are few, and the log has grown by an eighth of the database's size (at least 16 MiB). A start takes
 *   several times as long to replay a byte as to load it, and a node that is not busy can spare it that (LI15).
 *   Such a snapshot rests between its steps, until something waits for it;
 * - the disk pages that the new entries occupy add up to twice the database's size (128 to 512 MiB);
 * - writes are few, and those pages dwarf a small database, as the renewals of an idle node's leases do (WA15);
 * - the log is full, and compaction in memory would free nothing;
 * - the log is in memory, and cannot discard entries without one;
 * - the node restarts often, and the log has grown by a quarter of the database's size: a start replays it (DA24).
 *
 * A state is audited before its snapshot counts, so that damage in memory reaches no disk and no other node (DB54).
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import type * as Scope from "effect/Scope"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as AuditedSnapshot from "@distri/store/snapshot/AuditedSnapshot"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import * as Size from "@distri/store/state/Size"
import type { State } from "@distri/store/state/State"
import { start as logStart, type LogIndex } from "@distri/store/value/LogIndex"
import { ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs, monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { restartsOften } from "@distri/rpc/base/RestartsOften"
import * as Sha256 from "@distri/rpc/base/sha256"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import type { AppliedState } from "./appliedState.ts"
import * as IndexCaches from "./indexCaches.ts"
import * as SnapshotPause from "./snapshotPause.ts"

const mebibyte = 1024 * 1024
const pageBytes = 4096
const eagerMinBytes = 64 * 1024
/** Writes are few if they add less than `calmBytesPerMs` to the log, over at least `calmWindowMs`. */
const calmBytesPerMs = 256
const calmWindowMs = 20_000
const calmMinBytes = 16 * mebibyte
/** A small database gets a snapshot for this many bytes of pages, at most once in `sparseGapMs`. */
const sparseBytesOf = (state: State) => 4 * mebibyte + 16 * Size.of(state)
const sparseGapMs = 600_000
/** Roughly the bytes of ordinary entries that are applied in one time slice (see `pacer.ts`). */
const sliceBytes = mebibyte / 2

export interface Snapshots {
  /** Called when the replica is restored from the snapshot at `index`. */
  readonly restored: (index: LogIndex) => void
  /**
   * Called after a batch of `bytes` produced `state`. Returns an effect if a snapshot is due. A batch that
   * yielded to other fibers (`pauses` times) counts as larger, because without a snapshot every restart would
   * repeat its work.
   */
  readonly applied: (
    state: State,
    bytes: number,
    pauses?: number
  ) => Effect.Effect<unknown> | undefined
  /** Makes room whenever the log is full. A full log takes no entries, so `applied` is no longer called. */
  readonly makeRoomWhenFull: (state: Effect.Effect<State>) => Effect.Effect<never>
  /** Begins to write a snapshot that another node needs, unless one is being written. */
  readonly request: (state: State) => Effect.Effect<unknown>
  /** When the last snapshot that passed its audit was begun, in monotonic time. */
  readonly auditedAtMs: () => number
  /** Writes a snapshot whenever another node needs one that does not exist yet. */
  readonly writeWhenRequested: (state: Effect.Effect<State>) => Effect.Effect<never>
}

type Reason = "due" | "requested" | "calm"

interface Writer {
  /** Whether nothing waits for the snapshot that is being written. */
  mayRest: boolean
  auditedAtMs: number
}

const isOnDisk = ({ info }: ReplicatedLog["Service"]) => info.durability !== "memory"

/** The replica whose states are encoded. */
export type Owner = Pick<AppliedState, "condemn" | "damage">

/** A compaction in memory is due at the latest after `compactAfterBytes` bytes of entries were applied. */
export const make = Effect.fnUntraced(function* (
  compactAfterBytes: number,
  owner: Owner = { condemn: () => {}, damage: () => undefined }
): Effect.fn.Return<Snapshots, never, ReplicatedLog | Scope.Scope> {
  const [log, scope] = [yield* ReplicatedLog, yield* Effect.scope]
  const writeLock = yield* Semaphore.make(1)
  const growth = yield* makeGrowthTracker(compactAfterBytes)
  let isWriting = false
  /** The index through which `makeRoom` last compacted the log. */
  let freedThrough = logStart
  /**
   * The next compaction discards the entries up to this index: the applied index at the last
   * `compactInMemory`, or the index of the last snapshot written or restored.
   */
  let nextCompactionIndex = logStart
  const writer: Writer = { mayRest: false, auditedAtMs: -Infinity }

  const compactedAtSnapshot = (index: LogIndex) => {
    nextCompactionIndex = index
    growth.recordCompactionAtSnapshot()
  }

  /**
   * Writes a snapshot of `state` in the background, then compacts the log up to `through`. Does nothing while
   * another snapshot is being written, except to hurry that one.
   */
  const takeSnapshot = (state: State, through: LogIndex, reason: Reason = "due") => {
    writer.mayRest = reason === "calm" && (writer.mayRest || !isWriting)
    return Effect.gen(function* () {
      if (owner.damage() !== undefined) return
      isWriting = true
      growth.recordSnapshot()
      yield* writeAndCompact(log, state, through, owner, writer, (index) => {
        isWriting = false
        // Unless there was a compaction meanwhile, the snapshot counts as one.
        if (index >= nextCompactionIndex) compactedAtSnapshot(index)
      })
    }).pipe(
      Effect.ensuring(Effect.sync(() => (isWriting = false))),
      Effect.catchTag("Unavailable", warnAndBackOff),
      writeLock.withPermitsIfAvailable(1),
      // Start immediately, so that the entry at the snapshot's index is not compacted first.
      Effect.forkIn(scope, { startImmediately: true })
    )
  }

  const compactInMemory = (state: State) => {
    writer.mayRest = false
    log.forget?.(nextCompactionIndex)
    nextCompactionIndex = state.index
    growth.recordCompaction()
  }

  /**
   * Compacts a full log in memory: up to `nextCompactionIndex`, or if that is done already, all applied
   * entries. Writes a snapshot instead if that would free nothing.
   */
  const makeRoom = (state: State) => {
    const through = nextCompactionIndex > freedThrough ? nextCompactionIndex : state.index
    if (log.forget === undefined || through <= freedThrough) return takeSnapshot(state, state.index)
    freedThrough = through
    log.forget(freedThrough)
    return Effect.void
  }

  const request = (state: State) => takeSnapshot(state, nextCompactionIndex, "requested")

  return {
    request,
    auditedAtMs: () => writer.auditedAtMs,
    restored: (index: LogIndex) => {
      growth.recordSnapshot()
      compactedAtSnapshot(index)
    },
    applied: (state: State, bytes: number, pauses = 0) => {
      growth.recordBatch(bytes, pauses)
      const through = nextCompactionIndex
      const isCompactionDue = growth.isCompactionDue(state)
      // Also if a snapshot is due, because that may have to wait for the previous one.
      if (isCompactionDue && log.forget !== undefined) compactInMemory(state)
      else if (isCompactionDue && !isOnDisk(log)) return takeSnapshot(state, through)
      const reason = isOnDisk(log) ? growth.reasonForSnapshot(state) : undefined
      return reason && takeSnapshot(state, through, reason)
    },
    makeRoomWhenFull: (state) =>
      log.full.pipe(Effect.andThen(state), Effect.flatMap(makeRoom), Effect.forever),
    writeWhenRequested: (state) =>
      Effect.forever(Effect.flatMap(Effect.andThen(log.wanted ?? Effect.never, state), request))
  }
})

/** Counts the log's growth since the last compaction and the last snapshot, and says when the next is due. */
const makeGrowthTracker = Effect.fnUntraced(function* (compactAfterBytes: number) {
  const clock = yield* Clock.Clock
  const start = yield* CurrentStart
  const jitter = 1 + (yield* Random.next) / 2
  const isEager = restartsOften()
  const endsCalmWindow = makeCalmTracker(clock, jitter)
  let isCalm = false
  // A restart loads all entries since the last snapshot into memory. So their limit is a multiple of
  // `compactAfterBytes`, which scales with the available memory (LI29).
  const logGrowthMaxMiB = Math.min(Math.max(24, (6 * compactAfterBytes) / mebibyte), 128)
  let bytesSinceCompaction = 0
  let bytesSinceSnapshot = 0
  /** The size of the disk pages that the entries since the last snapshot occupy. */
  let diskBytesSinceSnapshot = 0
  let snapshotAtMs = monotonicMsOf(clock)
  const isSparse = (state: State) =>
    diskBytesSinceSnapshot >= jitter * sparseBytesOf(state) &&
    monotonicMsOf(clock) - snapshotAtMs >= sparseGapMs
  const hasGrown = (state: State, minBytes: number, ratioOfSize: number) =>
    bytesSinceSnapshot >= minBytes && bytesSinceSnapshot >= ratioOfSize * Size.of(state)
  return {
    recordBatch: (bytes: number, pauses: number) => {
      isCalm = endsCalmWindow(bytes)
      bytesSinceCompaction += bytes
      // The first pause does not count: a large entry causes one, however quickly it is applied.
      bytesSinceSnapshot += Math.max(bytes, (pauses - 1) * sliceBytes)
      // A batch is assumed to occupy at least one page, as a single small write does.
      diskBytesSinceSnapshot += Math.max(bytes, pageBytes)
    },
    recordCompaction: () => {
      bytesSinceCompaction = 0
    },
    recordCompactionAtSnapshot: () => {
      bytesSinceCompaction = Math.min(bytesSinceCompaction, bytesSinceSnapshot)
    },
    recordSnapshot: () => {
      bytesSinceSnapshot = diskBytesSinceSnapshot = 0
      snapshotAtMs = monotonicMsOf(clock)
    },
    isCompactionDue: (state: State) =>
      bytesSinceCompaction >= Math.min(compactAfterBytes, twiceSizeClamped(state, 8, 24)),
    reasonForSnapshot: (state: State): Reason | undefined => {
      const isDue =
        (isEager && hasGrown(state, eagerMinBytes, 1 / 4)) ||
        hasGrown(state, jitter * twiceSizeClamped(state, 24, logGrowthMaxMiB), jitter / 2) ||
        diskBytesSinceSnapshot >= twiceSizeClamped(state, 128, 512)
      // A long replay makes a snapshot due, which must not take half of the thread from the rest of the start.
      if (isDue) return start.stage === undefined || isEager ? "due" : "calm"
      if (!isCalm) return undefined
      return hasGrown(state, jitter * calmMinBytes, jitter / 8) || isSparse(state)
        ? "calm"
        : undefined
    }
  }
})

/** The function takes the bytes of a batch, and returns true if that ends a window with few writes. */
const makeCalmTracker = (clock: Clock.Clock, jitter: number) => {
  const nowMs = () => monotonicMsOf(clock)
  let window = { startMs: nowMs(), bytes: 0 }
  return (bytes: number): boolean => {
    window.bytes += bytes
    const elapsedMs = nowMs() - window.startMs
    if (elapsedMs < jitter * calmWindowMs) return false
    const isCalm = window.bytes < calmBytesPerMs * elapsedMs
    window = { startMs: window.startMs + elapsedMs, bytes: 0 }
    return isCalm
  }
}

/** Writes a snapshot, compacts the log up to `through`, and then writes the index cache. */
const writeAndCompact = Effect.fnUntraced(function* (
  log: ReplicatedLog["Service"],
  state: State,
  through: LogIndex,
  owner: Owner,
  writer: Writer,
  onWritten: (index: LogIndex) => void
) {
  const beganMs = yield* monotonicMs
  const pause = yield* SnapshotPause.make(() => writer.mayRest)
  // The log takes a stream that cannot fail, and discards the snapshot of one that is interrupted.
  const chunks = encodeAudited(state, log.info.cluster, owner, pause).pipe(
    Stream.onEnd(Effect.sync(() => (writer.auditedAtMs = beganMs))),
    Stream.catchTag("Unavailable", () => Stream.fromEffect(Effect.interrupt))
  )
  const { index } = yield* log.snapshots.write(state.index, chunks)
  yield* log.trim(through)
  // A full log need not wait for the cache.
  onWritten(index)
  if (index === state.index) yield* IndexCaches.write(log, state, pause)
})

/** Back off: a full disk stays full for a while, and followers ask for a snapshot several times a second. */
const retryDelay = "5 seconds"

/** `NotWriter` is normal: with an external engine, only the leading node writes snapshots. */
const warnAndBackOff = ({ message, reason }: Unavailable) =>
  reason === "NotWriter" || reason === "Stopping"
    ? Effect.void
    : Effect.andThen(
        Effect.logWarning(`no snapshot was written: ${message}`),
        Effect.sleep(retryDelay)
      )

/** Twice the size of the database in bytes, clamped to a range given in MiB. */
const twiceSizeClamped = ({ bytes }: State, minMiB: number, maxMiB: number): number =>
  Math.min(Math.max(minMiB * mebibyte, 2 * bytes), maxMiB * mebibyte)

/** Like `encode`, but fails before its end if the state is damaged, or at once if its replica is condemned. */
export const encodeAudited = (
  state: State,
  cluster: string,
  { condemn, damage }: Owner,
  pause = Effect.yieldNow
): Stream.Stream<Uint8Array, Unavailable> => {
  const ensureSound = Effect.suspend(() =>
    damage() === undefined ? Effect.void : Effect.fail(new Unavailable({ reason: "Behind" }))
  )
  function* steps() {
    const found = yield* AuditedSnapshot.encode(state, headerOf(cluster), Sha256.make)
    if (found !== undefined) condemn(found)
  }
  return Stream.suspend(() => Stream.fromIterable(steps(), { chunkSize: 1 })).pipe(
    Stream.tap(() => Effect.andThen(pause, ensureSound)),
    Stream.filter((chunk) => chunk !== undefined),
    Stream.onEnd(ensureSound)
  )
}

/** The database knows neither Raft's term nor the members, so it leaves these fields empty. */
const headerOf = (cluster: string) => ({ cluster, term: 0, members: [] })

/** Encodes a snapshot, yielding to other fibers between chunks. That is safe because `state` is immutable. */
export const encode = (
  state: State,
  cluster: string,
  pause = Effect.yieldNow
): Stream.Stream<Uint8Array> =>
  Stream.suspend(() => {
    const chunks = Snapshot.encode(state, headerOf(cluster), Sha256.make)
    return Stream.tap(Stream.fromIterable(chunks, { chunkSize: 1 }), () => pause)
  })
