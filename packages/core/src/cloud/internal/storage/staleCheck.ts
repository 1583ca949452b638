/**
 * Stops a node whose cloud is behind its own backup, as after a disk snapshot was put back (CB24, CB25).
 *
 * The node lists the storage, and then passes a read barrier. The storage receives only committed entries, so even a
 * lagging follower then has everything that was listed, unless the whole cloud has lost it.
 *
 * **Gotcha**: a stale cloud overtakes the stored version if it is restarted often, or runs during an outage of the
 * storage. Compaction then removes the entry that differs, so the evidence is kept in the database.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import type { Database } from "../../../database/node/Database.ts"
import { RawDatabase } from "../../../database/node/RawDatabase.ts"
import { type LogIndex, ReplicatedLog } from "../../../log/ReplicatedLog.ts"
import * as Archive from "../../../storage/Archive.ts"
import type { History } from "../../../storage/History.ts"
import * as ArchiveKeys from "../../../storage/pure/ArchiveKeys.ts"
import type { LogArchive } from "../../../storage/pure/LogArchive.ts"
import { isEntryOf } from "../../../storage/pure/LogTail.ts"
import * as Staleness from "../../../storage/pure/Staleness.ts"
import type { Position } from "../../../storage/pure/StoredBackups.ts"
import { Storage } from "../../../storage/Storage.ts"
import { refused, StorageError } from "../../../storage/StorageError.ts"
import { dieWithAdvice } from "../dieWithAdvice.ts"
import { cloudId, collection } from "./claim.ts"
import * as Advice from "./staleAdvice.ts"

export interface StaleCheck {
  /** Ends once the cloud is known to be current. Dies if it is stale. */
  readonly run: Effect.Effect<void, never, Database | ReplicatedLog>
  /** Waits for `run`, but only briefly (SO8). */
  readonly beforeReady: Effect.Effect<void> | undefined
  /** For a leader that cannot continue the stored log. A clone may be the cause, so this only sets `problem`. */
  readonly repeat: Effect.Effect<void, { readonly message: string }>
  /** False if the node has never caught up, or was refused at its start. */
  readonly mayHaveServed: () => boolean
  /** Why this node must neither back up nor delete. */
  readonly problem: () => string | undefined
}

/** Gives `beforeReady` to the node's lifecycle. */
export const BeforeReady = Context.Reference<StaleCheck["beforeReady"]>(
  "@distri/core/BeforeReady",
  { defaultValue: () => undefined }
)

interface Options {
  readonly abandon?: string | undefined
  readonly data?: string | undefined
}

/** A stored format: the document `history-CLOUD`. An id is a value of the option `abandon`. */
interface Evidence {
  /** The entries around each start that had to wait for the storage. */
  readonly starts?: ReadonlyArray<Position>
  /** The stored state that the cloud lacks, and the cloud's position when that was found. */
  readonly lacks?: Position & { readonly id: string }
  readonly abandoned?: string
}

const startWait = "5 seconds"
const startsMax = 64

/** For a node that never leads, or whose log is kept by other servers. */
export const none: StaleCheck = {
  run: Effect.suspend(() => Effect.asVoid(caughtUp)),
  beforeReady: undefined,
  repeat: Effect.void,
  mayHaveServed: () => true,
  problem: () => undefined
}

export const make = Effect.fnUntraced(function* (
  options: Options,
  history: Effect.Effect<History, StorageError>
) {
  const context = yield* Effect.context<Effect.Services<ReturnType<typeof compare>>>()
  const storage = yield* Storage
  const passed = Latch.makeUnsafe()
  let pending: string | undefined = Advice.unchecked("the storage has not answered yet")
  let refusal: string | undefined
  let hasWaitedInVain = false
  const check = Effect.gen(function* () {
    const archive = yield* list(storage, history)
    yield* caughtUp
    const conflict = yield* compare(archive, options.abandon)
    if (conflict === undefined) return
    refusal = Advice.staleFolder(conflict, options.data)
    const lacks = { ...conflict.own, id: conflict.id }
    if (conflict.isNew) yield* Effect.ignore(Effect.timeout(record({ lacks }), "1 second"))
  }).pipe(Effect.setContext(context))

  const run = Effect.gen(function* () {
    yield* check.pipe(
      Effect.tapError(({ message }) => Effect.sync(() => (pending = Advice.unchecked(message)))),
      Effect.retry(Schedule.spaced("2 seconds")),
      Effect.orDie,
      Effect.raceFirst(Effect.andThen(recordStart, Effect.never))
    )
    if (refusal !== undefined) return yield* dieWithAdvice(refusal)
    pending = undefined
    yield* passed.open
  })
  return {
    run,
    beforeReady: Effect.timeoutOrElse(passed.await, {
      duration: startWait,
      orElse: () => {
        hasWaitedInVain = refusal === undefined
        return hasWaitedInVain ? Effect.logWarning(pending) : Effect.never
      }
    }),
    repeat: Effect.andThen(check, () => (refusal ? Effect.fail(refused(refusal)) : Effect.void)),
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
  ).pipe(
    Effect.timeoutOrElse({
      duration: "1 minute",
      orElse: () =>
        new StorageError({ reason: "Unavailable", issue: "the storage does not answer in time" })
    })
  )

/** The cloud's position, as soon as it has a leader. */
const caughtUp = Effect.flatMap(RawDatabase, ({ barrier, host }) =>
  Effect.map(Effect.orDie(Effect.retry(barrier, Schedule.spaced("100 millis"))), () =>
    Staleness.positionOf(host!.current())
  )
)

/** Returns the conflict between the cloud and the storage, unless the operator has resolved it. */
const compare = Effect.fnUntraced(function* (archive: LogArchive, abandon: string | undefined) {
  const cloud = yield* cloudId
  const successor = Staleness.successorOf(archive, cloud)
  const stored = successor ?? Staleness.latestOf(archive, cloud)
  if (stored === undefined) return undefined
  // It names what is given up, so a setting that is left behind accepts no later loss.
  const id = successor?.cloud ?? `${cloud}-${stored.index}-${stored.time}`
  const { abandoned, lacks, starts = [] } = yield* readEvidence
  const isNew = lacks?.id !== id
  const own = isNew ? yield* caughtUp : lacks!
  const isKnown = !isNew || abandoned === id || successor !== undefined
  if (!isKnown && !(yield* isMissing(stored, own, starts))) return undefined
  if (id !== abandon && id !== abandoned) return { id, isNew, own, stored }
  if (id !== abandoned) {
    yield* record({ abandoned: id })
    yield* Effect.logWarning(Advice.abandoned(stored))
  }
  if (successor === undefined && stored.chain !== undefined)
    yield* (yield* Storage).put(ArchiveKeys.abandonedKey(stored.chain.name), Stream.empty)
  return undefined
})

/** While a wrong clock stops log time, only the checksum of the chain's last entry tells two histories apart. */
const isMissing = Effect.fnUntraced(function* (
  stored: Staleness.Latest,
  own: Position,
  starts: ReadonlyArray<Position>
) {
  if (own.index < stored.index) return true
  if (Staleness.differs(stored, [own, ...starts, ...(yield* entryAt(stored.index))])) return true
  const end = stored.chain?.last?.to
  if (end === undefined || end.index > stored.index) return false
  return (yield* entryAt(end.index)).some((entry) => !isEntryOf(end, entry))
})

/** Log time leaps at the first write after a start. A history that was lost ends within that leap. */
const recordStart = Effect.gen(function* () {
  const before = yield* caughtUp
  yield* Effect.sleep("1 second")
  yield* addStarts([before]).pipe(
    Effect.andThen(Effect.flatMap(entryAt(before.index + 1), addStarts)),
    Effect.retry(Schedule.spaced("1 second")),
    Effect.orDie
  )
})

const addStarts = (positions: ReadonlyArray<Position>) =>
  Effect.flatMap(readEvidence, ({ starts = [] }) =>
    record({ starts: [...starts, ...positions.map(Staleness.positionOf)].slice(-startsMax) })
  )

/** Empty if the entry was compacted. */
const entryAt = (index: number) =>
  ReplicatedLog.use((log) => Stream.runHead(log.entries(index as LogIndex))).pipe(
    Effect.map(Option.toArray),
    Effect.catchTag("Compacted", () => Effect.succeed([]))
  )

const readEvidence = Effect.gen(function* () {
  const found = yield* (yield* RawDatabase).documents.get(collection, `history-${yield* cloudId}`)
  return (Option.getOrUndefined(found)?.document ?? {}) as Evidence
}).pipe(Effect.catchTag("CollectionNotFound", () => Effect.succeed<Evidence>({})))

/** Without the collection, the cloud has never claimed a storage, and cannot write to a used one (SO6). */
const record = Effect.fnUntraced(
  function* (evidence: Evidence) {
    const write = { collection, id: `history-${yield* cloudId}`, set: evidence as {}, upsert: true }
    yield* (yield* RawDatabase).documents.execute({ _tag: "UpdateDocument", ...write })
  },
  Effect.catchTag("CollectionNotFound", () => Effect.void)
)
