/**
 * A minimal in-memory `ReplicatedLog` for tests: an entry is committed as soon as it is appended.
 *
 * Each instance has a new log id. When the retained entries reach their limit, `append` fails with
 * `Overloaded` until a snapshot is written and the log is compacted (RL13).
 */
import { type LogTime, next, start } from "@distri/store/value/LogIndex"
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { invariant } from "../../rpc/src/base/invariant.ts"
import {
  type ClusterId,
  Compacted,
  entryBytes,
  entryMaxBytes,
  type LogEntry,
  LogId,
  type LogIndex,
  LogRegressed,
  ReplicatedLog,
  type SnapshotRef,
  TooLarge,
  Unavailable
} from "../../log/src/protocol/ReplicatedLog.ts"
import { chunksFrom } from "../../log/src/storage/MemoryStorage.ts"
import { Overloaded } from "../../rpc/src/request/RpcError.ts"

/**
 * @category configuration
 * @since 0.1.0
 */
export interface Options {
  readonly cluster: ClusterId
  /** The largest entry. Default 1 MiB. */
  readonly entryMaxBytes?: number | undefined
  /**
   * Entries held, 64 bytes each on top of their data. Default 64 MiB. A follower that is further
   * behind needs a snapshot.
   */
  readonly retainedMaxBytes?: number | undefined
  /** The largest snapshot; two are held. Default 1 GiB. */
  readonly snapshotMaxBytes?: number | undefined
}

/**
 * An empty log under a new id, for as long as the scope is open.
 *
 * @category layers
 * @since 0.1.0
 */
export const layer = (
  options: Options
): Layer.Layer<ReplicatedLog, never, SecureRandom.SecureRandom> =>
  Layer.effect(ReplicatedLog, make(options))

const mebibyte = 1024 * 1024

/** How long a caller waits before it tries a full log again: about the time of a snapshot. */
const noRoom = Effect.fail(new Overloaded({ retryAfterMs: 500, reason: "log" }))

const make = Effect.fnUntraced(function* (options: Options) {
  const random = yield* SecureRandom.SecureRandom
  const identity = LogId.make(yield* random.uuidV4())
  const retained = makeEntries(options.retainedMaxBytes ?? 64 * mebibyte)
  const snapshots = makeSnapshots(identity, options.snapshotMaxBytes ?? 1024 * mebibyte)
  const maxBytes = options.entryMaxBytes ?? entryMaxBytes

  let closed = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      closed = true
      retained.wake()
    })
  )
  /** Runs `body` unless the log is closed. */
  const open = <A, E>(body: () => Effect.Effect<A, E>): Effect.Effect<A, E | Unavailable> =>
    Effect.suspend((): Effect.Effect<A, E | Unavailable> =>
      closed ? Effect.fail(new Unavailable({ reason: "Stopping" })) : body()
    )

  const batch = (
    from: LogIndex
  ): Effect.Effect<ReadonlyArray<LogEntry>, Compacted | LogRegressed | Unavailable> =>
    open(() => {
      const last = retained.last()
      if (from > last + 1) return Effect.fail(endsBefore(from, identity, last))
      if (from > last) return Effect.flatMap(retained.changed, () => batch(from))
      if (from >= retained.first()) return Effect.succeed(retained.from(from))
      const snapshot = snapshots.latest()
      invariant(snapshot !== undefined, "RL10: a trimmed log has a snapshot")
      return Effect.fail(new Compacted({ first: retained.first(), snapshot }))
    })

  return ReplicatedLog.of({
    info: { engine: "SingleNodeLog", cluster: options.cluster, durability: "memory" },
    identity: open(() => Effect.succeed(identity)),
    append: (data) =>
      Effect.flatMap(Clock.currentTimeMillis, (nowMs) =>
        open((): Effect.Effect<LogIndex, Overloaded | TooLarge> => {
          const bytes = data.length
          if (bytes > maxBytes) return Effect.fail(new TooLarge({ bytes, maxBytes }))
          const index = retained.add(nowMs, data)
          return index === undefined ? noRoom : Effect.succeed(index)
        })
      ),
    barrier: open(() => Effect.succeed(retained.last())),
    entries: (from) =>
      Stream.paginate(from, (index) =>
        Effect.map(batch(index), (entries) => [
          entries,
          Option.some((index + entries.length) as LogIndex)
        ])
      ),
    snapshots: {
      latest: open(() => Effect.succeed(Option.fromUndefinedOr(snapshots.latest()))),
      read: (ref, offset) => Stream.unwrap(open(() => snapshots.read(ref, offset))),
      write: (at, data) =>
        open(() => {
          invariant(at <= retained.last(), "RL10: a snapshot ends inside the log")
          return snapshots.write(at, data)
        })
    },
    trim: (through) =>
      open(() => {
        const latest = snapshots.latest()
        if (latest !== undefined) retained.drop(Math.min(through, latest.index) as LogIndex)
        return Effect.void
      }),
    full: retained.full,
    members: Stream.make({ voters: [identity], learners: [], leader: identity }),
    leads: Effect.succeed(true)
  })
})

const endsBefore = (from: LogIndex, identity: LogId, last: LogIndex) =>
  new LogRegressed({
    index: from,
    expected: `${identity} up to ${from - 1}`,
    found: `${identity} up to ${last}`
  })

/** How many entries a reader gets at once: enough to batch, few enough to yield between. */
const batchMax = 256

/** The entries that a log in memory still holds, and a signal for the readers at its end. */
const makeEntries = (maxBytes: number) => {
  const entries: Array<LogEntry> = []
  let first = next(start)
  let time = 0 as LogTime
  let bytes = 0
  const full = Latch.makeUnsafe()
  let grown = Deferred.makeUnsafe<void>()

  const last = () => (first + entries.length - 1) as LogIndex
  const wake = () => {
    const signal = grown
    grown = Deferred.makeUnsafe()
    Deferred.doneUnsafe(signal, Effect.void)
  }
  return {
    first: () => first,
    last,
    /** Wakes all waiting readers. */
    wake,
    /** Waits until the next `wake`. */
    changed: Effect.suspend(() => Deferred.await(grown)),
    /** Waits until an entry is rejected for lack of space. */
    full: full.await,
    /** Returns undefined if the log is full. */
    add: (nowMs: number, data: Uint8Array): LogIndex | undefined => {
      if (bytes + entryBytes(data) > maxBytes) {
        // Release only the fibers that are waiting now.
        full.openUnsafe()
        full.closeUnsafe()
        return undefined
      }
      time = Math.max(time, Math.floor(nowMs)) as LogTime
      const index = next(last())
      // Copy the data, because the caller may reuse its buffer.
      entries.push({ index, time, kind: "command", data: new Uint8Array(data) })
      bytes += entryBytes(data)
      wake()
      return index
    },
    from: (index: LogIndex): ReadonlyArray<LogEntry> =>
      entries.slice(index - first, index - first + batchMax),
    /** Compacts the entries up to `through`. */
    drop: (through: LogIndex) => {
      const dropped = entries.splice(0, Math.max(0, through - first + 1))
      for (const entry of dropped) bytes -= entryBytes(entry.data)
      first = (first + dropped.length) as LogIndex
    }
  }
}

interface Kept {
  readonly ref: SnapshotRef
  readonly pieces: ReadonlyArray<Uint8Array>
}

/** The last two complete snapshots of a log in memory: a reader of the older one may finish. */
const makeSnapshots = (log: LogId, maxBytes: number) => {
  let kept: ReadonlyArray<Kept> = []
  const latest = () => kept[0]?.ref

  return {
    latest,
    read: (ref: SnapshotRef, offset = 0): Effect.Effect<Stream.Stream<Uint8Array>, Unavailable> => {
      const found = kept.find((snapshot) => snapshot.ref.id === ref.id)
      return found === undefined
        ? Effect.fail(new Unavailable({ reason: "SnapshotGone" }))
        : Effect.succeed(Stream.fromIterable(chunksFrom(found.pieces, offset)))
    },
    write: Effect.fnUntraced(function* (at: LogIndex, data: Stream.Stream<Uint8Array>) {
      const pieces: Array<Uint8Array> = []
      let bytes = 0
      yield* Stream.runForEach(data, (piece) => {
        bytes += piece.length
        if (bytes > maxBytes) return new Unavailable({ reason: "StorageFull" })
        pieces.push(piece.slice())
        return Effect.void
      })
      // The rest is synchronous, so a snapshot becomes visible atomically (RL11).
      const newest = latest()
      if (newest !== undefined && newest.index >= at) return newest
      const ref: SnapshotRef = { id: `${log}/${at}`, index: at, bytes }
      kept = [{ ref, pieces }, ...kept.slice(0, 1)]
      return ref
    })
  }
}
