/**
 * Stops a node whose cloud is behind its own backup, as after a disk snapshot was put back (CB24, CB25).
 *
 * The node lists the storage, and then passes a read barrier. The storage receives only committed entries, so even a
 * lagging follower then has everything that was listed, unless the whole cloud has lost it. A listing
 * without the cloud's mark can show that the cloud is stale, but never that it is current (SO12).
 */
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import * as SubscriptionRef from "effect/SubscriptionRef"
import type { Database } from "@distri/database/node/Database"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { NameRegistry } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Storage } from "@distri/database/protocol/storage/Storage"
import { refused, StorageError } from "@distri/database/protocol/storage/StorageError"
import * as Archive from "./Archive.ts"
import type { History } from "./History.ts"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import * as LiveChain from "./pure/LiveChain.ts"
import type { LogArchive } from "./pure/LogArchive.ts"
import { isEntryOf } from "./pure/LogTail.ts"
import * as Staleness from "./pure/Staleness.ts"
import type { Position } from "./pure/StoredBackups.ts"
import { dieWithAdvice } from "../node/dieWithAdvice.ts"
import { cloudId, hasMark, withMark } from "./claim.ts"
import type { LogHold } from "./logHold.ts"
import * as Advice from "./staleAdvice.ts"
import * as Evidence from "./staleEvidence.ts"
import { lacksToken, originLacks } from "./tokenSearch.ts"

export interface StaleCheck {
  /** Ends once the cloud is known to be current. Dies if it is stale. */
  readonly run: Effect.Effect<void, never, Database>
  /** Waits for `run`, but only briefly (SO8). Without a leader it returns, and the database waits instead. */
  readonly beforeReady: (hasCaughtUp: boolean) => Effect.Effect<void, never, Scope.Scope>
  /** For a leader that cannot continue the stored log. A clone may be the cause, so this only sets `problem`. */
  readonly repeat: Effect.Effect<void, { readonly message: string }>
  /** For a node whose claim has failed. Dies if another storage has appeared, and shows that the cloud is stale. */
  readonly ifReplaced: Effect.Effect<void>
  /** False if the node has never caught up, or was refused at its start. */
  readonly mayHaveServed: () => boolean
  /** Why this node must neither back up nor delete. */
  readonly problem: () => string | undefined
}

interface Options extends Advice.Place {
  readonly abandon?: string | undefined
}

const startWait = "5 seconds"

/** For a node that never takes a backup. */
export const none: StaleCheck = {
  run: Effect.asVoid(Evidence.caughtUp),
  beforeReady: () => Effect.void,
  repeat: Effect.void,
  ifReplaced: Effect.void,
  mayHaveServed: () => true,
  problem: () => undefined
}

export const make = Effect.fnUntraced(function* (
  options: Options,
  history: Effect.Effect<History, StorageError>,
  hold: LogHold
) {
  const context = yield* Effect.context<Effect.Services<ReturnType<typeof compare>>>()
  const [storage, log] = [yield* Storage, yield* ReplicatedLog]
  const passed = Latch.makeUnsafe()
  let pending: string | undefined = Advice.unchecked("the storage has not answered yet")
  let refusal: string | undefined
  let hasWaitedInVain = false
  const compareWith = Effect.fnUntraced(function* (archive: LogArchive) {
    const conflict = yield* compare(archive, options.abandon, pending !== undefined)
    if (conflict === undefined) return
    refusal = Advice.staleCloud(conflict, options)
    const lacks = { ...conflict.own, id: conflict.id }
    if (conflict.isNew) yield* Effect.ignore(Effect.timeout(Evidence.record({ lacks }), "1 second"))
  })
  const read = list(storage, history)
  /** A disk from before the cloud's first claim has made a mark of its own, which the real storage lacks. */
  const checkUnmarked = Effect.gen(function* () {
    if (!(yield* hasMark(yield* Evidence.readMark))) yield* compareWith(yield* read)
  }).pipe(inTime, Effect.ignore, Effect.setContext(context))
  const check = Effect.gen(function* () {
    yield* Evidence.caughtUp
    const listed = yield* Effect.result(inTime(withMark(storage, yield* Evidence.readMark, read)))
    if (listed._tag === "Success") return yield* compareWith(listed.success)
    if (listed.failure.reason === "Refused") yield* checkUnmarked
    if (refusal === undefined) return yield* listed.failure
  }).pipe(Effect.setContext(context))

  const run = Effect.gen(function* () {
    yield* check.pipe(
      Effect.tapError(({ message }) => Effect.sync(() => (pending = Advice.unchecked(message)))),
      Effect.retry(Schedule.spaced("2 seconds")),
      Effect.orDie,
      Effect.raceFirst(Effect.andThen(Evidence.recordStart, Effect.never))
    )
    if (refusal !== undefined) return yield* dieWithAdvice(refusal)
    pending = undefined
    yield* passed.open
    yield* Effect.ignore(Effect.timeout(Evidence.removeToken, "1 second"))
  }).pipe(Effect.provideContext(context))
  const giveUp = Effect.gen(function* () {
    // Other nodes may have stopped because they are stale. Then the check waits for them, and not for the storage.
    const hasLeader = yield* Effect.isSuccess(Effect.timeout(log.barrier, "1 second"))
    if (refusal !== undefined) return yield* Effect.never
    if (hasLeader) yield* Effect.logWarning(pending)
    return (hasWaitedInVain = hasLeader)
  })
  const mayServe = Effect.raceFirst(Effect.as(passed.await, true), Effect.delay(giveUp, startWait))
  const release = Effect.retry(log.barrier, Schedule.spaced("100 millis")).pipe(
    Effect.andThen(mayServe),
    Effect.repeat({ until: (may) => may }),
    Effect.raceFirst(passed.await),
    Effect.map(() => (hold.isHeld = false))
  )
  return {
    run,
    beforeReady: Effect.fnUntraced(function* (hasCaughtUp) {
      hold.isHeld = !(hasCaughtUp && (yield* mayServe))
      if (hold.isHeld) yield* Effect.forkScoped(release)
    }),
    repeat: Effect.andThen(check, () => (refusal ? Effect.fail(refused(refusal)) : Effect.void)),
    ifReplaced: Effect.gen(function* () {
      if (refusal !== undefined) return
      yield* checkUnmarked
      if (refusal !== undefined) return yield* dieWithAdvice(refusal)
    }),
    mayHaveServed: () => pending === undefined || hasWaitedInVain,
    problem: () => refusal ?? pending
  } satisfies StaleCheck
})

/** A backup that stays unreadable must not stop the later ones, so it gets only a few tries. */
const list = (storage: Storage["Service"], history: Effect.Effect<History, StorageError>) =>
  Effect.zipWith(
    Effect.repeat(history, {
      times: 2,
      while: ({ backups }): boolean => backups.some(({ isUnavailable }) => isUnavailable)
    }),
    Archive.chains(storage),
    (read, chains): LogArchive => ({ ...read, chains }),
    { concurrent: true }
  )

const inTime = <A, E, R>(request: Effect.Effect<A, E, R>) =>
  Effect.timeoutOrElse(request, {
    duration: "1 minute",
    orElse: () =>
      new StorageError({ reason: "Unavailable", issue: "the storage does not answer in time" })
  })

/** When the oldest process of this cloud has started. */
const runsSinceMs = Effect.gen(function* () {
  const others = Array.from((yield* SubscriptionRef.get((yield* NodeTable).nodes)).values())
  return Math.min(
    (yield* NameRegistry).self.incarnation,
    ...others.map(({ info }) => info.incarnation)
  )
})

/** Returns the conflict between the cloud and the storage, unless the operator has resolved it. */
const compare = Effect.fnUntraced(function* (
  archive: LogArchive,
  abandon: string | undefined,
  isStart: boolean
) {
  const position = yield* Evidence.caughtUp
  const cloud = yield* cloudId
  const successor = Staleness.successorOf(archive, cloud, yield* runsSinceMs)
  const stored = successor ?? Staleness.latestOf(archive, cloud) ?? (yield* afterRestore(archive))
  if (stored === undefined) return undefined
  const isForeign = stored.cloud !== cloud
  // It names what is given up, so a setting that is left behind accepts no later loss.
  const id = isForeign ? stored.cloud : `${cloud}-${stored.index}-${stored.time}`
  const { abandoned, lacks, starts = [] } = yield* Evidence.read
  const isNew = lacks?.id !== id
  const own = isNew ? position : lacks!
  const isKnown = !isNew || abandoned === id || isForeign
  const token = isStart ? yield* Evidence.readToken : undefined
  if (!isKnown && !(yield* isMissing(stored, own, starts, token))) return undefined
  if (id !== abandon && id !== abandoned) {
    const hasDiverged = own.index >= stored.index || Staleness.differs(stored, starts)
    return { id, isNew, isReplaced: successor !== undefined, hasDiverged, own, stored }
  }
  const hasOpenEra = LiveChain.of(archive.chains, cloud)?.isAbandoned === false
  if (!isForeign && hasOpenEra && (id !== abandoned || stored.chain !== undefined)) {
    // The marker ends the era of all chains up to its own, so it goes on the chain that began last.
    const { name } = archive.chains.find((chain) => chain.cloud === cloud)!
    yield* (yield* Storage).put(ArchiveKeys.abandonedKey(name), Stream.empty)
  }
  if (id !== abandoned) {
    yield* Evidence.record({ abandoned: id })
    yield* Effect.logWarning(Advice.abandoned(stored))
  }
  return undefined
})

/** The storage's last state, if it has writes beyond a backup that this cloud was restored from unchecked (CB26). */
const afterRestore = Effect.fnUntraced(function* (archive: LogArchive) {
  const [restored, stored] = [yield* Evidence.readUncheckedRestore, Staleness.latest(archive)]
  return restored && stored && (yield* originLacks(restored, stored)) ? stored : undefined
})

/** While a wrong clock stops log time, only the checksum of the chain's last entry, or else the token, tells two histories apart. */
const isMissing = Effect.fnUntraced(function* (
  stored: Staleness.Latest,
  own: Position,
  starts: ReadonlyArray<Position>,
  token: Evidence.Token | undefined
) {
  if (own.index < stored.index) return true
  const { documents } = yield* ReplicatedLog
  // Such an engine never uses a lost version again (PG60).
  if (documents !== undefined) return documents.isLost?.(stored.index) === true
  if (Staleness.differs(stored, [own, ...starts, ...(yield* Evidence.entryAt(stored.index))]))
    return true
  const end = stored.chain?.last?.to
  const [entry] = end && end.index <= stored.index ? yield* Evidence.entryAt(end.index) : []
  if (entry !== undefined && !isEntryOf(end!, entry)) return true
  const isProven = entry?.index === stored.index && end!.checksum !== 0
  return !isProven && token !== undefined && (yield* lacksToken(stored, token))
})
