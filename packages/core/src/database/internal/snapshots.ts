import * as Effect from "effect/Effect"
import * as Random from "effect/Random"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { start, type LogIndex } from "@distri/store/value/LogIndex"
import { ReplicatedLog, type Unavailable } from "../../log/ReplicatedLog.ts"
import * as Snapshot from "@distri/store/snapshot/Snapshot"
import type { State } from "@distri/store/state/State"
import * as Sha256 from "../../sha256.ts"

const mebibyte = 1024 * 1024
const pageBytes = 4096
/** About as many bytes of ordinary entries are applied between two pauses. */
const sliceBytes = mebibyte / 2

/**
 * Keeps the log short: each time `afterBytes` of entries were applied, those before the last such moment
 * go, so that a follower that is a little behind can read on. Of a small database fewer are kept: a snapshot
 * is soon there, and small entries take three times their bytes of memory.
 *
 * Most logs forget them without a snapshot, since it takes as long as all that is in the database. One is
 * written when another node needs it (`whenWanted`), and on a disk once there is twice as much to read
 * again as the database has, and at least 24 MiB; of a large database, half as much. So filling it costs in
 * proportion to its size (LI15). Each node waits a little longer, and not as long as the others:
 * while one writes, the rest answer. A log that cannot forget gets a snapshot each time.
 *
 * On a node that does not write the log this does nothing.
 */
export const make = Effect.fnUntraced(function* (afterBytes: number) {
  const log = yield* ReplicatedLog
  const scope = yield* Effect.scope
  const oneAtATime = yield* Semaphore.make(1)
  const isOnDisk = log.info.durability === "disk"
  const patience = 1 + (yield* Random.next) / 2
  /** The last entry of the snapshot that is being written, which must reach the first entry that is left. */
  let writing: LogIndex | undefined
  /** Another node is to find the last snapshot, and the entries after it. */
  let isWanted = false
  /** Where entries went last because there was no room. */
  let cleared = start
  /** Since entries went last. */
  let appliedBytes = 0
  /** Since the last snapshot: entries, and the pages that they take on a disk. */
  let loggedBytes = 0
  let diskBytes = 0
  /** Where entries went last, or the last snapshot ends: an earlier life of this node may have written it. */
  let previous = start

  const countFrom = (index: LogIndex): void => {
    appliedBytes = 0
    loggedBytes = 0
    diskBytes = 0
    previous = index
  }

  const compact = (state: State, through: LogIndex, isAskedFor = false) =>
    Effect.gen(function* () {
      writing = state.index
      countFrom(previous)
      previous = yield* write(log, state, through)
      isWanted ||= isAskedFor
    }).pipe(
      Effect.ensuring(Effect.sync(() => (writing = undefined))),
      Effect.catchTag("Unavailable", failed),
      oneAtATime.withPermitsIfAvailable(1),
      // At once, so that nothing goes that the snapshot is about to need.
      Effect.forkIn(scope, { startImmediately: true })
    )

  const forget = (state: State) => {
    if (writing !== undefined) return
    log.forget?.(previous)
    previous = state.index
    appliedBytes = 0
    isWanted = false
  }

  /** Lets go of what is old, else of all that is applied. Where that is nothing, only a snapshot makes room. */
  const clear = (state: State) => {
    const through = Math.min(previous > cleared ? previous : state.index, writing ?? Infinity)
    const mayGo = through > cleared && (writing !== undefined || !isWanted)
    if (log.forget === undefined || !mayGo) return compact(state, state.index)
    cleared = through as LogIndex
    log.forget(cleared)
    return Effect.void
  }

  return {
    /** The copy begins anew with the snapshot at `index`. */
    restored: countFrom,
    /**
     * `bytes` of entries, which came together, led to `state`. Returns what is to do for that, if anything.
     * Entries that needed `pauses` count as longer: without a snapshot each start would repeat their work.
     */
    applied: (state: State, bytes: number, pauses = 0) => {
      appliedBytes += bytes
      loggedBytes += Math.max(bytes, (pauses - 1) * sliceBytes)
      diskBytes += Math.max(bytes, pageBytes)
      const isLong = loggedBytes >= patience * Math.max(twice(state, 24, 128), state.bytes / 2)
      // A write that comes alone takes a page, however small it is.
      if (isOnDisk && (isLong || diskBytes >= twice(state, 128, 512)))
        return compact(state, previous)
      if (appliedBytes < Math.min(afterBytes, twice(state, 8, 24))) return undefined
      if (log.forget === undefined) return compact(state, previous)
      forget(state)
      return undefined
    },
    /**
     * Makes room each time the log has none, whoever filled it: then nothing more is applied, so
     * nothing else would. It may let go of everything that is in `state`.
     */
    whenFull: (state: Effect.Effect<State>): Effect.Effect<never> =>
      log.full.pipe(Effect.andThen(state), Effect.flatMap(clear), Effect.forever),
    /** Writes a snapshot each time another node needs one that is not there. */
    whenWanted: (state: Effect.Effect<State>): Effect.Effect<never> =>
      (log.wanted ?? Effect.never).pipe(
        Effect.andThen(state),
        Effect.flatMap((current) => compact(current, previous, true)),
        Effect.forever
      )
  }
})

/** Writes a snapshot, and lets entries go up to `through`. Returns where it ends. */
const write = Effect.fnUntraced(function* (
  log: ReplicatedLog["Service"],
  state: State,
  through: LogIndex
) {
  const header = { cluster: log.info.cluster, term: 0, members: [] }
  const { index } = yield* log.snapshots.write(state.index, pieces(state, header))
  yield* log.trim(through)
  return index
})

/** A disk that is full stays so for a while, and a node that wants a snapshot asks several times a second. */
const againAfter = "5 seconds"

const failed = ({ message, reason }: Unavailable) =>
  reason === "NotWriter" || reason === "Stopping"
    ? Effect.void
    : Effect.andThen(
        Effect.logWarning(`no snapshot was written: ${message}`),
        Effect.sleep(againAfter)
      )

/** Twice the size of the database, but at least and at most so many MiB. */
const twice = ({ bytes }: State, least: number, most: number): number =>
  Math.min(Math.max(least * mebibyte, 2 * bytes), most * mebibyte)

/** The state lies still while it is written, and others run between two pieces. */
export const pieces = (state: State, header: Snapshot.Header): Stream.Stream<Uint8Array> =>
  Stream.fromIterable(Snapshot.encode(state, header, Sha256.make), { chunkSize: 1 }).pipe(
    Stream.tap(() => Effect.yieldNow)
  )
