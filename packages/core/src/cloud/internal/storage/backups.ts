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
import * as Stream from "effect/Stream"
import * as Backup from "../../../database/node/Backup.ts"
import { Database } from "../../../database/node/Database.ts"
import { LogMember } from "../../../log/LogMember.ts"
import type { History } from "../../../storage/History.ts"
import * as StoredBackups from "../../../storage/pure/StoredBackups.ts"
import type { Storage } from "../../../storage/Storage.ts"
import type { StorageError } from "../../../storage/StorageError.ts"
import type { BackupSchedule } from "../../BackupService.ts"
import { type Claim, monotonicMs } from "./claim.ts"
import { withoutGate } from "../../../database/node/internal/gatedDatabase.ts"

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
  const leads = Effect.map((yield* LogMember).status, ({ role }) => role === "leader")
  const startedMs = yield* monotonicMs
  let dates: StoredBackups.Dates = {}
  let taken: string | undefined
  /** `retryAtMs` is monotonic time. */
  let failure: { problem: string; count: number; retryAtMs: number } | undefined
  /** For how long a backup has been due. Negative if none is. */
  const dueForMs = () =>
    dates.ownMs === undefined
      ? Number(clock.monotonicTimeNanosUnsafe()) / 1e6 - startedMs
      : clock.currentTimeMillisUnsafe() - Cron.next(cron, dates.ownMs).getTime()

  const attempt = Effect.fnUntraced(
    function* (cloud: string, earlier: History["backups"]) {
      const atMs = StoredBackups.freeSecondMs(earlier, yield* Clock.currentTimeMillis)
      taken = yield* take(storage, cloud, atMs)
      dates = { newestMs: atMs, ownMs: atMs }
      failure = undefined
      yield* remove(storage, StoredBackups.outdated(earlier, schedule.keep ?? 7))
    },
    Effect.catchCause(
      Effect.fnUntraced(function* (cause) {
        const problem = `a backup has failed: ${Cause.prettyErrors(cause)[0]?.message}`
        const count = (failure?.count ?? 0) + 1
        const waitMs = Math.min(hourMs, minuteMs * 2 ** (count - 1))
        failure = { problem, count, retryAtMs: (yield* monotonicMs) + waitMs }
        yield* Effect.logWarning(problem)
      })
    )
  )
  const look = Effect.gen(function* () {
    const { cloud, isOwner } = yield* claimed
    const { backups } = yield* Effect.tapError(history, ({ issue }) =>
      Effect.logWarning(`the backups cannot be listed: ${issue}`)
    )
    const seen = StoredBackups.datesOf(backups, cloud, taken, yield* Clock.currentTimeMillis)
    if (seen.ownMs !== dates.ownMs) failure = undefined
    dates = seen
    const isDue = dueForMs() >= 0 && (yield* monotonicMs) >= (failure?.retryAtMs ?? -Infinity)
    if (isDue && isOwner && (yield* leads)) yield* attempt(cloud, backups)
  })
  const round = Effect.gen(function* () {
    const led = yield* leads
    // The renewal of the claim reports a storage that cannot be used.
    yield* Effect.ignore(look)
    const nowMs = yield* Clock.currentTimeMillis
    yield* Effect.repeat(Effect.delay(leads, "1 second"), { until: (now) => now !== led }).pipe(
      Effect.timeoutOption(Math.min(minuteMs, Cron.next(cron, nowMs).getTime() - nowMs))
    )
  })
  return {
    run: Effect.forever(round),
    status: () => ({
      backupAgeMs:
        dates.newestMs === undefined
          ? null
          : Math.max(0, clock.currentTimeMillisUnsafe() - dates.newestMs),
      problem: failure?.problem ?? (dueForMs() > hourMs ? overdue : undefined)
    })
  }
})

/** Stores a backup, and verifies what the storage gives back. Returns its name. */
const take = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  cloud: string,
  atMs: number
) {
  const name = StoredBackups.nameOf(DateTime.formatIso(DateTime.makeUnsafe(atMs)), cloud)
  const keys = StoredBackups.keysOf(name)
  yield* Effect.logInfo(`taking the backup ${name}`)
  const { version } = yield* storage.put(keys.bytes, withoutGate(yield* Database).backup).pipe(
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
