/** Adds to a node its backups and its storage, and runs what belongs to that in the background (SO8). */
import * as Schedule from "effect/Schedule"
import * as Stream from "effect/Stream"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Context from "effect/Context"
import * as Clock from "effect/Clock"
import { Halt } from "@distri/rpc/base/Halt"
import { monotonicMs, monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import { makeWarnOnce } from "@distri/rpc/base/Options"
import * as Instruments from "@distri/rpc/wire/Instruments"
import type { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { NodeStorage } from "@distri/database/protocol/storage/NodeStorage"
import { Storage, unlessSimulated } from "@distri/database/protocol/storage/Storage"
import { isNotFound, refused, StorageError } from "@distri/database/protocol/storage/StorageError"
import { storageUnderDev, type UnderDev } from "@distri/database/protocol/storage/underDev"
import * as Files from "@distri/functions/files/node"
import type { Any } from "@distri/database/collection/Collection"
import type * as Service from "@distri/rpc/service/Service"
import { CurrentTail } from "@distri/database/node/replica/replica"
import { CurrentStart } from "@distri/rpc/base/StartProgress"
import * as History from "./History.ts"
import { LogTail } from "./pure/LogTail.ts"
import * as StoredBackups from "./pure/StoredBackups.ts"
import { StorageStats } from "../monitoring/StatusServices.ts"
import * as Backups from "./backups.ts"
import { type Claim, claim, type Claims, clockKey, RenewalMs, withMark } from "./claim.ts"
import { isSchedule, type StorageOptions } from "./options.ts"
import * as Shipper from "./shipper.ts"
import * as StaleCheck from "./staleCheck.ts"
import type { NodePart, NodeSetup } from "../node/NodePart.ts"
import * as BackupService from "./BackupService.ts"
import { holdingLog, type LogHold } from "./logHold.ts"

const dayMs = 24 * 3_600_000

/** Only a node with files or scheduled backups opens its storage. */
export const usesStorage = (
  services: Iterable<Service.Any>,
  { backup, collections }: StorageOptions & { readonly collections?: ReadonlyArray<Any> }
) => Files.areUsedBy(services, collections) || isSchedule(backup)

/** `logBytes` limits the entries that wait for their upload. */
export const part = (
  { collections, context, node, services }: NodeSetup,
  options: StorageOptions,
  logBytes: number
): NodePart => {
  const { backup, voter } = options
  const handlers = BackupService.layer
  if (!usesStorage(services.values(), { backup, collections }))
    return { services: [BackupService.TakeBackup], handlers }
  const clock = Context.get(context, Clock.Clock)
  // The replica fills the tail from its first entry on.
  const tail =
    isSchedule(backup) && backup.continuous
      ? new LogTail(logBytes, () => monotonicMsOf(clock))
      : undefined
  // A node that never takes a backup makes no `StaleCheck`.
  const hold = isSchedule(backup) && voter !== false ? { isHeld: false } : undefined
  return {
    services: [BackupService.TakeBackup, StorageStats],
    database: Layer.merge(Layer.succeed(CurrentTail, tail), hold ? holdingLog(hold) : Layer.empty),
    provides: Layer.provide(Layer.unwrap(start(node, options, tail, hold)), storageOf(options)),
    handlers,
    beforeReady: Effect.fnUntraced(function* (hasCaughtUp) {
      const start = yield* CurrentStart
      if (hold) start.stage = Effect.succeed({ doing: "waits for its storage", isWork: false })
      yield* (yield* Stale).beforeReady(hasCaughtUp)
    })
  }
}

const Stale = Context.Service<StaleCheck.StaleCheck>("@distri/core/backup/StaleCheck")

export const storageOf = (options: StorageOptions & UnderDev): Layer.Layer<Storage> => {
  const storage = options[storageUnderDev]?.(options.storage) ?? options.storage
  return Layer.isLayer(storage)
    ? Layer.orDie(storage as Layer.Layer<Storage, unknown>)
    : Layer.effect(Storage, unlessSimulated(missing))
}

const missing = Effect.suspend(() =>
  Effect.die(
    new Error(
      `files and scheduled backups need a storage; set DISTRI_STORAGE to a folder or to s3://BUCKET, or give the node storage: S3.layer({ bucket })`
    )
  )
)

const unrotated =
  "deleted files stay in the storage, since it has backups that no schedule replaces; set the option backup again, or delete the folder backups there"

const unreadable = (name: string) =>
  `deleted files stay in the storage while the backup ${name} cannot be read; if that lasts, delete it`

const start = Effect.fnUntraced(function* (
  node: NodeId,
  options: StorageOptions,
  tail: LogTail | undefined,
  hold: LogHold | undefined
) {
  const schedule = isSchedule(options.backup) ? options.backup : undefined
  const warnOnce = makeWarnOnce()
  const raw = yield* Storage
  const history = History.reader(raw)
  const { claimed, marked, problem, renew } = yield* keepClaim
  // A bucket cannot be unmounted and charges for requests, so there the renewal of the claim suffices (SO12).
  const change = <A, E, R>(right: Claims["claimed"], request: Effect.Effect<A, E, R>) =>
    Effect.andThen(right, raw.canBeUnmounted ? marked(request) : request)
  const stale = hold ? yield* StaleCheck.make(options, history, hold) : StaleCheck.none
  const current = Effect.suspend(() => {
    const issue = stale.problem()
    return issue === undefined ? claimed : Effect.fail(refused(issue))
  })
  const owned = Effect.filterOrFail(
    current,
    ({ isOwner }) => isOwner,
    () => refused("nothing is deleted from the storage for ten minutes after a restore")
  )
  const storage = NodeStorage.of({
    put: (key, bytes) => change(claimed, raw.put(key, bytes)),
    // In the wrong storage nothing is found, and the missing mark says why.
    get: (key, range) =>
      Stream.tapError(raw.get(key, range), (error) =>
        isNotFound(error) ? marked(Effect.void) : Effect.void
      ),
    delete: (key) => change(owned, raw.delete(key)),
    list: (folder) => raw.list(folder),
    retainedSinceMs: Effect.zipWith(claimed, marked(history), ({ cloud }, { backups: all }) => {
      if (schedule === undefined && all.length > 0) warnOnce(unrotated)
      const unread = all.find(({ position }) => position === undefined)
      if (unread !== undefined) warnOnce(unreadable(unread.name))
      return StoredBackups.retainedSinceMs(all, cloud, schedule !== undefined)
    })
  })
  const put: typeof raw.put = (key, bytes) => change(current, raw.put(key, bytes))
  const [archive, claims] = [
    { ...storage, put },
    { claimed: current, marked }
  ]
  const shipper = tail && (yield* Shipper.make(archive, claims, tail, stale))
  const backups = schedule && (yield* Backups.make(schedule, archive, claims, history, shipper))
  const renewOrCheck = renew.pipe(Effect.catch(() => stale.ifReplaced))
  const loops = [
    Effect.forever(Effect.delay(renewOrCheck, yield* RenewalMs)),
    Effect.repeat(Effect.ignore(change(owned, tidy(raw))), Schedule.spaced("6 hours")),
    backups?.run ?? Effect.void,
    ...(shipper ? [shipper.run] : [])
  ]
  // Before the claim, with which a stale owner would turn a restored cloud away.
  yield* stale.run.pipe(
    Effect.andThen(Effect.ignore(claimed)),
    Effect.andThen(Effect.all(loops, { concurrency: "unbounded" })),
    (yield* Halt).guard,
    Effect.forkScoped
  )

  const stats = yield* report(node, () => stale.problem() ?? problem(), backups, shipper)
  return Layer.mergeAll(Layer.succeed(NodeStorage, storage), stats, Layer.succeed(Stale, stale))
})

/** Registers the gauges, and returns the handler of `StorageStats`. */
const report = Effect.fnUntraced(function* (
  node: NodeId,
  problem: () => string | undefined,
  backups: Effect.Success<ReturnType<typeof Backups.make>> | undefined,
  shipper: Shipper.Shipper | undefined
) {
  const status = () => {
    const [ofBackups, ofArchive] = [backups?.status(), shipper?.view.status()]
    return {
      ...ofBackups,
      ...ofArchive,
      problem: problem() ?? ofBackups?.problem ?? ofArchive?.problem
    }
  }
  const { gauge } = yield* Instruments.make(node)
  gauge(
    "distri.storage.ok",
    "1 if the storage works, no backup has failed or is overdue, and the backup lag is below a minute.",
    () => Number(status().problem === undefined)
  )
  const ageSeconds = () => (status().backupAgeMs ?? NaN) / 1000
  if (backups !== undefined)
    gauge("distri.backup.age", "Of the newest verified backup.", ageSeconds, { unit: "s" })
  if (shipper !== undefined) archiveGauges(gauge, shipper)
  return StorageStats.toLayer(() => Effect.sync(status))
})

const archiveGauges = (gauge: Instruments.Instruments["gauge"], { view }: Shipper.Shipper) => {
  type Read = (status: ReturnType<typeof view.status>) => number | undefined
  const seconds = (name: string, description: string, readMs: Read) =>
    gauge(name, description, () => (readMs(view.status()) ?? NaN) / 1000, { unit: "s" })
  seconds(
    "distri.backup.lag",
    "Age of the oldest write that is not backed up.",
    (now) => now.archiveLagMs
  )
  seconds(
    "distri.backup.restorable.from",
    "First restorable moment, in Unix time.",
    (now) => now.restorable?.fromMs
  )
  seconds(
    "distri.backup.restorable.to",
    "Last restorable moment, in Unix time.",
    (now) => now.restorable?.toMs
  )
  seconds("distri.backup.gap", "Length of the latest gap in the restorable range.", ({ gap }) =>
    gap ? gap.toMs - gap.fromMs : 0
  )
}

const tidy = (storage: Storage["Service"]) =>
  Effect.catchTag(removeAbandoned(storage), "StorageError", ({ issue }) =>
    Effect.logWarning(`abandoned uploads stay in the storage: ${issue}`)
  )

/** The storage dates its uploads, so it is asked for the time too, by writing an empty object (SO9). */
const removeAbandoned = Effect.fnUntraced(function* (storage: Storage["Service"]) {
  if (storage.removeAbandoned === undefined) return
  yield* storage.put(clockKey, Stream.empty)
  const marks = yield* Stream.runCollect(storage.list("marks"))
  const written = marks.find(({ key }) => key === clockKey)
  if (written !== undefined) yield* storage.removeAbandoned(written.modifiedMs - dayMs)
})

/** `claimed` is the last claim while that is recent. A failure is not kept, so a cure takes effect at once. */
const keepClaim = Effect.gen(function* () {
  const context = yield* Effect.context<Effect.Services<ReturnType<typeof claim>>>()
  const [storage, renewalMs] = [yield* Storage, yield* RenewalMs]
  const seen = {}
  let last: (Claim & { readonly atMs: number }) | undefined
  let problem: string | undefined
  const renew = Effect.gen(function* () {
    const atMs = yield* monotonicMs
    last = { ...(yield* claim(seen)), atMs }
    problem = undefined
    return last
  }).pipe(
    Effect.tapError(({ issue }) => {
      const isNew = problem !== issue
      last = undefined
      problem = issue
      return isNew ? Effect.logWarning(`files and backups cannot be stored: ${issue}`) : Effect.void
    }),
    Effect.setContext(context)
  )
  const claimed = Effect.flatMap(monotonicMs, (nowMs) =>
    last !== undefined && nowMs - last.atMs < 2 * renewalMs ? Effect.succeed(last) : renew
  )
  const marked: Claims["marked"] = (request) =>
    Effect.flatMap(claimed, ({ mark }) =>
      withMark(storage, mark, request).pipe(
        // Without the mark, the last claim must allow no further put or delete.
        Effect.tapError((error) =>
          error instanceof StorageError && error.reason === "Refused"
            ? Effect.ignore(renew)
            : Effect.void
        )
      )
    )
  return { claimed, marked, renew, problem: () => problem }
})
