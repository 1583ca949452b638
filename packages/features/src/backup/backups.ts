/**
 * Takes backups on a schedule. The storage is the only record of them: a backup is due if the schedule has had a time
 * since this cloud's newest one there. So a missed time is made up once, by whichever node leads, and a restored cloud
 * takes one as soon as it owns the storage (BK11). A chain of the log archive that has no backup gets one at once, also
 * in a cloud that is only the heir (CB4, CB6).
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { leaderTask, type Stepped } from "@distri/log/leaderTask"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { monotonicMs, monotonicMsOf } from "@distri/rpc/base/monotonicMs"
import type { Storage } from "@distri/database/protocol/storage/Storage"
import type { StorageError } from "@distri/database/protocol/storage/StorageError"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import * as Backup from "./Backup.ts"
import * as Archive from "./Archive.ts"
import type { History } from "./History.ts"
import type { Link } from "./pure/ArchiveKeys.ts"
import { kindOf, type LogArchive } from "./pure/LogArchive.ts"
import * as StoredBackups from "./pure/StoredBackups.ts"
import type { BackupSchedule } from "./BackupService.ts"
import type { Claims } from "./claim.ts"
import type { Shipper } from "./shipper.ts"
import * as ArchiveKeys from "./pure/ArchiveKeys.ts"
import * as Retention from "./pure/Retention.ts"

const minuteMs = 60_000
const hourMs = 60 * minuteMs
const soonMs = 5000
/** After so many listings, a backup that is unavailable is reported, and read again only once a minute. */
const quickLooksMax = 6

const overdue = "a backup is overdue by more than an hour; see the log of the leader"

/** `run` never ends. `status` is what it has last seen. */
export const make = Effect.fnUntraced(function* (
  schedule: BackupSchedule,
  storage: Storage["Service"],
  { claimed, marked }: Claims,
  history: Effect.Effect<History, StorageError>,
  shipper?: Shipper
) {
  const clock = yield* Clock.Clock
  const cron = Cron.parseUnsafe(schedule.cron, schedule.zone)
  const startedMs = yield* monotonicMs
  let dates: StoredBackups.Dates = {}
  let taken: string | undefined
  let failure: string | undefined
  /** A backup is due, or another listing: after an incomplete one, the leader reports a wrong range (CB9). */
  const due = { now: false }
  const lookAgain = Effect.sync(() => void (due.now = true))
  const [warn, unreadable] = [makeWarn(), makeUnreadable()]
  // Only the mark tells a storage without backups from a folder that is not mounted.
  const confirmed = Effect.filterOrElse(
    history,
    ({ backups }) => backups.length > 0,
    () => marked(history)
  )
  /** For how long a backup has been due. Negative if none is. */
  const dueForMs = () =>
    dates.ownMs === undefined
      ? monotonicMsOf(clock) - startedMs
      : clock.currentTimeMillisUnsafe() - Cron.next(cron, dates.ownMs).getTime()

  const attempt = Effect.fnUntraced(
    function* ({ cloud, earlier, isOwner, kind }: Effect.Success<typeof look>) {
      if (kind === undefined) return
      const atMs = StoredBackups.freeSecondMs(earlier.backups, yield* Clock.currentTimeMillis)
      const name = yield* take(storage, cloud, atMs, kind, shipper)
      const isNewScheduled = kind === "scheduled"
      if (isNewScheduled) [taken, dates] = [name, { newestMs: atMs, ownMs: atMs }]
      failure = undefined
      due.now = false
      const rotation = {
        earlier,
        isNewScheduled,
        keep: schedule.keep ?? 7,
        shipping: shipper && cloud
      }
      // For the status: a rotation may take minutes, and then moves the start of the range.
      const refresh = shipper ? look.pipe(Effect.catch(() => lookAgain)) : Effect.void
      yield* refresh
      const archive = isOwner ? yield* marked(listAsLeader(storage, history)) : undefined
      if (archive) yield* Effect.andThen(rotate(storage, archive, rotation), refresh)
    },
    Effect.catchCause((cause) => {
      failure = `a backup has failed: ${Cause.prettyErrors(cause)[0]?.message}`
      return Effect.fail(new Error(failure))
    })
  )
  const look = Effect.gen(function* () {
    const { cloud, isOwner } = yield* claimed
    const { earlier, seen } = yield* Effect.tapError(list(confirmed, cloud, taken, shipper), warn)
    if (seen.ownMs !== dates.ownMs || seen.newestMs !== dates.newestMs) failure = undefined
    dates = seen
    const kind = kindDue(isOwner, dueForMs() >= 0, shipper)
    const isIncomplete = yield* unreadable.look(earlier)
    due.now = kind !== undefined || (shipper !== undefined && isIncomplete)
    return { cloud, earlier, isOwner, kind }
  })
  return {
    run: run(cron, due, look, attempt, shipper),
    status: () => ({
      backupAgeMs: ageMsOf(dates, clock.currentTimeMillisUnsafe()),
      problem: failure ?? unreadable.problem() ?? (dueForMs() > hourMs ? overdue : undefined)
    })
  }
})

/** Every node looks once a minute: each reports the age of the backups, and a storage announces no changes. */
const run = <A extends { readonly kind: Link["kind"] | undefined }, R>(
  cron: Cron.Cron,
  due: { now: boolean },
  look: Effect.Effect<A, StorageError>,
  attempt: (seen: A) => Effect.Effect<void, Error, R>,
  shipper: Shipper | undefined
) => {
  let wake: (() => void) | undefined
  // A listing from before a backup must not replace its dates.
  const lock = Semaphore.makeUnsafe(1)
  shipper?.onLookDue(() => {
    due.now = true
    wake?.()
  })
  const watch = Effect.gen(function* () {
    // The renewal of the claim reports a storage that cannot be used.
    yield* Effect.ignore(lock.withPermit(look))
    wake?.()
    const nowMs = yield* Clock.currentTimeMillis
    yield* Effect.sleep(Math.min(minuteMs, Cron.next(cron, nowMs).getTime() - nowMs))
  })
  const isUrgent = () => shipper?.view.needsBackup === true
  const postpone = Effect.sync(() => ({ afterMs: due.now ? soonMs : 0 }))
  // It looks again, because the previous leader may have taken the backup.
  const step = Effect.matchEffect(look, {
    onFailure: () => {
      due.now = shipper !== undefined
      return postpone
    },
    onSuccess: (seen): Effect.Effect<Stepped | void, Error, R> =>
      seen.kind === undefined ? postpone : attempt(seen)
  })
  const task = leaderTask({
    name: "the backup schedule",
    onChange: (listener) => (wake = listener),
    hasWork: () => due.now,
    step: () => lock.withPermit(step),
    // A chain's first backup does not wait for the delay of a scheduled one.
    items: () => Effect.succeed([isUrgent() ? "first" : ""]),
    get backoff() {
      return isUrgent()
        ? { firstMs: soonMs, maxMs: minuteMs }
        : { firstMs: minuteMs, maxMs: hourMs }
    }
  })
  return Effect.raceFirst(task, Effect.forever(watch))
}

/**
 * A deposed leader deletes nothing, because its successor may have chosen a chain before this node's uploads arrived.
 * If this node still leads after the listing, each later leader sees all that was listed (CB29).
 */
const listAsLeader = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  history: Effect.Effect<History, StorageError>
) {
  const chains = yield* Archive.chains(storage)
  const archive = { ...(yield* history), chains }
  const { barrier, leads } = yield* ReplicatedLog
  return (yield* Effect.isSuccess(barrier)) && (yield* leads) ? archive : undefined
})

const list = Effect.fnUntraced(function* (
  history: Effect.Effect<History, StorageError>,
  cloud: string,
  taken: string | undefined,
  shipper: Shipper | undefined
) {
  const earlier = yield* history
  if (shipper) yield* shipper.view.look(cloud, earlier)
  const nowMs = yield* Clock.currentTimeMillis
  const scheduled = earlier.backups.filter(
    (each) => !shipper || kindOf(shipper.view.archive, each) === "scheduled"
  )
  const { ownMs } = StoredBackups.datesOf(scheduled, cloud, taken, nowMs)
  return {
    earlier,
    seen: { ...StoredBackups.datesOf(earlier.backups, cloud, taken, nowMs), ownMs }
  }
})

/** Reports a backup that the storage lists but does not return, such as an archived one (CB28). */
const makeUnreadable = () => {
  let failedLooks = new Map<string, number>()
  let reported: StoredBackups.StoredBackup | undefined
  const problem = () => reported && `the backup ${reported.name} cannot be read: ${reported.issue}`
  /** Returns whether another listing may soon be more complete. */
  const look = Effect.fnUntraced(function* ({ backups }: History) {
    const all = backups.filter(({ issue }) => issue !== undefined)
    failedLooks = new Map(all.map(({ name }) => [name, (failedLooks.get(name) ?? 0) + 1]))
    const lasting = all.filter(
      ({ isUnavailable, name }) => !isUnavailable || failedLooks.get(name)! > quickLooksMax
    )
    const before = reported
    reported = lasting[0]
    if (reported && reported.name !== before?.name) yield* Effect.logWarning(problem())
    return lasting.length < all.length
  })
  return { look, problem }
}

/** Logs a failed listing at most once a minute. */
const makeWarn = () => {
  let nextMs = -Infinity
  return Effect.fnUntraced(function* ({ issue }: StorageError) {
    const nowMs = yield* monotonicMs
    if (nowMs < nextMs) return
    nextMs = nowMs + minuteMs
    yield* Effect.logWarning(`the backups cannot be listed: ${issue}`)
  })
}

const kindDue = (
  isOwner: boolean,
  isTime: boolean,
  shipper: Shipper | undefined
): Link["kind"] | undefined => {
  if (isOwner && isTime) return "scheduled"
  if (!shipper?.view.needsBackup) return undefined
  return isOwner ? "extra" : "heir"
}

const ageMsOf = ({ newestMs }: StoredBackups.Dates, nowMs: number) =>
  newestMs === undefined ? null : Math.max(0, nowMs - newestMs)

/** Stores a backup, and verifies what the storage gives back. Returns its name. */
const take = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  cloud: string,
  atMs: number,
  kind: Link["kind"],
  shipper: Shipper | undefined
) {
  const name = StoredBackups.nameOf(DateTime.formatIso(DateTime.makeUnsafe(atMs)), cloud)
  const keys = StoredBackups.keysOf(name)
  const link = shipper && Effect.retry(shipper.link(name, kind), { times: 2 })
  // No fault of the shipper stops the schedule.
  if (link) yield* kind === "scheduled" ? Effect.ignoreCause(link) : link
  yield* Effect.logInfo(`taking the backup ${name}`)
  const { version } = yield* storage.put(keys.bytes, (yield* RawDatabase).backup).pipe(
    Effect.andThen(Backup.verify(storage.get(keys.bytes), keys.bytes)),
    Effect.tapError(() => Effect.ignore(storage.delete(keys.bytes)))
  )
  yield* storage.put(keys.verified, Stream.empty)
  yield* Effect.logInfo(`stored and verified the backup ${name}, of version ${version}`)
  return name
})

/**
 * Deletes old backups, and then the log that only they needed. The next rotation finishes an interrupted one (CB7).
 *
 * `archive` must be a complete listing (SO12), because a chain whose backups it lacks is deleted.
 */
export const rotate = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  archive: LogArchive,
  rotation: Retention.Rotation
) {
  const outdated = Retention.outdatedBackups(archive, rotation)
  for (const { name } of outdated) {
    const keys = StoredBackups.keysOf(name)
    yield* storage.delete(keys.verified)
    yield* storage.delete(keys.bytes)
  }
  const backups = archive.backups.filter((backup) => !outdated.includes(backup))
  const unneeded = Retention.unneeded({ ...archive, backups }, rotation.shipping)
  // Of a day's thousands of requests, a few may fail.
  const remove = ({ key }: { readonly key: string }) =>
    Effect.retry(storage.delete(key), { times: 2 })
  for (const { chain, hours, links } of unneeded) {
    for (const hour of hours) {
      const segments = yield* Archive.segmentsIn(storage, chain, hour)
      yield* Effect.forEach(segments, remove, { concurrency: 16, discard: true })
      yield* remove({ key: ArchiveKeys.hourKey(chain.name, hour) })
    }
    yield* Effect.forEach(links, remove, { discard: true })
  }
  for (const { chain, hasUnneededMarker } of unneeded)
    if (hasUnneededMarker) yield* remove({ key: ArchiveKeys.abandonedKey(chain.name) })
})
