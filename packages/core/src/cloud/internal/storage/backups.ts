/**
 * Takes backups on a schedule. The storage is the only record of them: a backup is due if the schedule has had a time
 * since this cloud's newest one there. So a missed time is made up once, by whichever node leads, and a restored cloud
 * takes one as soon as it owns the storage (BK11).
 */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Cron from "effect/Cron"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import * as Backup from "../../../database/node/Backup.ts"
import { leaderTask } from "../../../log/leaderTask.ts"
import { monotonicMs, monotonicMsOf } from "../../../monotonicMs.ts"
import type { History } from "../../../storage/History.ts"
import * as StoredBackups from "../../../storage/pure/StoredBackups.ts"
import type { Storage } from "../../../storage/Storage.ts"
import type { StorageError } from "../../../storage/StorageError.ts"
import type { BackupSchedule } from "../../BackupService.ts"
import type { Claim } from "./claim.ts"
import { RawDatabase } from "../../../database/node/RawDatabase.ts"

const minuteMs = 60_000
const hourMs = 60 * minuteMs

const overdue = "a backup is overdue by more than an hour; see the log of the leader"

/** `run` never ends. `status` is what it has last seen. */
export const make = Effect.fnUntraced(function* (
  schedule: BackupSchedule,
  storage: Storage["Service"],
  claimed: Effect.Effect<Claim, StorageError>,
  history: Effect.Effect<History, StorageError>
) {
  const clock = yield* Clock.Clock
  const cron = Cron.parseUnsafe(schedule.cron, schedule.zone)
  const startedMs = yield* monotonicMs
  let dates: StoredBackups.Dates = {}
  let taken: string | undefined
  let failure: string | undefined
  let isDue = false
  let wake: (() => void) | undefined
  // A listing from before a backup must not replace its dates.
  const lock = Semaphore.makeUnsafe(1)
  /** For how long a backup has been due. Negative if none is. */
  const dueForMs = () =>
    dates.ownMs === undefined
      ? monotonicMsOf(clock) - startedMs
      : clock.currentTimeMillisUnsafe() - Cron.next(cron, dates.ownMs).getTime()

  const attempt = Effect.fnUntraced(
    function* (cloud: string, earlier: History["backups"]) {
      const atMs = StoredBackups.freeSecondMs(earlier, yield* Clock.currentTimeMillis)
      taken = yield* take(storage, cloud, atMs)
      dates = { newestMs: atMs, ownMs: atMs }
      failure = undefined
      isDue = false
      yield* remove(storage, StoredBackups.outdated(earlier, schedule.keep ?? 7))
    },
    Effect.catchCause((cause) => {
      failure = `a backup has failed: ${Cause.prettyErrors(cause)[0]?.message}`
      return Effect.fail(new Error(failure))
    })
  )
  const look = Effect.gen(function* () {
    const { cloud, isOwner } = yield* claimed
    const { backups } = yield* Effect.tapError(history, ({ issue }) =>
      Effect.logWarning(`the backups cannot be listed: ${issue}`)
    )
    const seen = StoredBackups.datesOf(backups, cloud, taken, yield* Clock.currentTimeMillis)
    if (seen.ownMs !== dates.ownMs) failure = undefined
    dates = seen
    isDue = isOwner && dueForMs() >= 0
    return { cloud, backups }
  })
  /** Every node reports the age of the backups, and a storage announces no changes. */
  const watch = Effect.gen(function* () {
    // The renewal of the claim reports a storage that cannot be used.
    yield* Effect.ignore(lock.withPermit(look))
    wake?.()
    const nowMs = yield* Clock.currentTimeMillis
    yield* Effect.sleep(Math.min(minuteMs, Cron.next(cron, nowMs).getTime() - nowMs))
  })
  // It looks again, because the previous leader may have taken the backup.
  const step = Effect.matchEffect(look, {
    onFailure: () => Effect.sync(() => void (isDue = false)),
    onSuccess: ({ backups, cloud }) => (isDue ? attempt(cloud, backups) : Effect.void)
  })
  const task = leaderTask({
    name: "the backup schedule",
    onChange: (listener) => (wake = listener),
    hasWork: () => isDue,
    step: () => lock.withPermit(step),
    backoff: { firstMs: minuteMs, maxMs: hourMs }
  })
  return {
    run: Effect.raceFirst(task, Effect.forever(watch)),
    status: () => ({
      backupAgeMs: ageMsOf(dates, clock.currentTimeMillisUnsafe()),
      problem: failure ?? (dueForMs() > hourMs ? overdue : undefined)
    })
  }
})

const ageMsOf = ({ newestMs }: StoredBackups.Dates, nowMs: number) =>
  newestMs === undefined ? null : Math.max(0, nowMs - newestMs)

/** Stores a backup, and verifies what the storage gives back. Returns its name. */
const take = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  cloud: string,
  atMs: number
) {
  const name = StoredBackups.nameOf(DateTime.formatIso(DateTime.makeUnsafe(atMs)), cloud)
  const keys = StoredBackups.keysOf(name)
  yield* Effect.logInfo(`taking the backup ${name}`)
  const { version } = yield* storage.put(keys.bytes, (yield* RawDatabase).backup).pipe(
    Effect.andThen(Backup.verify(storage.get(keys.bytes), keys.bytes)),
    Effect.tapError(() => Effect.ignore(storage.delete(keys.bytes)))
  )
  yield* storage.put(keys.verified, Stream.empty)
  yield* Effect.logInfo(`stored and verified the backup ${name}, of version ${version}`)
  return name
})

const remove = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  backups: History["backups"]
) {
  for (const { name } of backups) {
    const keys = StoredBackups.keysOf(name)
    yield* storage.delete(keys.verified)
    yield* storage.delete(keys.bytes)
  }
})
