/**
 * Takes backups on a schedule. The storage is the only record of them: a backup is due if the schedule has had a time
 * since the newest one there. So a missed time is made up once, by whichever node leads (BK11).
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
import * as StoredBackups from "../../../storage/pure/StoredBackups.ts"
import type { Storage } from "../../../storage/Storage.ts"
import type { StorageError } from "../../../storage/StorageError.ts"
import type { BackupSchedule } from "../../BackupService.ts"
import type { Claim } from "./claim.ts"
import { withoutGate } from "../../../database/node/internal/gatedDatabase.ts"

const minuteMs = 60_000
const hourMs = 60 * minuteMs

export const list = (storage: Storage["Service"]) =>
  Effect.map(Stream.runCollect(storage.list(StoredBackups.folder)), StoredBackups.among)

/** `run` never ends. `status` is what it has last seen. */
export const make = Effect.fnUntraced(function* (
  schedule: BackupSchedule,
  storage: Storage["Service"],
  claimed: Effect.Effect<Claim, StorageError>
) {
  const cron = Cron.parseUnsafe(schedule.cron, schedule.zone)
  const leads = Effect.map((yield* LogMember).status, ({ role }) => role === "leader")
  const startedMs = yield* Clock.currentTimeMillis
  let newestMs: number | undefined
  let failure: { problem: string; count: number; retryAtMs: number } | undefined
  const dueMs = () => (newestMs === undefined ? startedMs : Cron.next(cron, newestMs).getTime())

  const attempt = Effect.fnUntraced(
    function* (cloud: string) {
      newestMs = yield* take(storage, cloud)
      failure = undefined
      yield* rotate(storage, newestMs, schedule.keep ?? 7)
    },
    Effect.catchCause(
      Effect.fnUntraced(function* (cause) {
        const problem = `a backup has failed: ${Cause.prettyErrors(cause)[0]?.message}`
        const count = (failure?.count ?? 0) + 1
        const waitMs = Math.min(hourMs, minuteMs * 2 ** (count - 1))
        failure = { problem, count, retryAtMs: (yield* Clock.currentTimeMillis) + waitMs }
        yield* Effect.logWarning(problem)
      })
    )
  )
  const look = Effect.gen(function* () {
    const { cloud, isOwner } = yield* claimed
    const all = yield* Effect.tapError(list(storage), ({ issue }) =>
      Effect.logWarning(`the backups cannot be listed: ${issue}`)
    )
    const nowMs = yield* Clock.currentTimeMillis
    // A backup from a clock that was far ahead must not stop the schedule.
    const seenMs = all.find(({ atMs, isVerified }) => isVerified && atMs < nowMs + hourMs)?.atMs
    if (seenMs !== newestMs) failure = undefined
    newestMs = seenMs
    const isDue = nowMs >= Math.max(dueMs(), failure?.retryAtMs ?? 0)
    if (isDue && isOwner && (yield* leads)) yield* attempt(cloud)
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
  const overdue = "a backup is overdue by more than an hour; see the log of the leader"
  return {
    run: Effect.forever(round),
    status: (nowMs: number) => ({
      backupAgeMs: newestMs === undefined ? null : Math.max(0, nowMs - newestMs),
      problem: failure?.problem ?? (nowMs > dueMs() + hourMs ? overdue : undefined)
    })
  }
})

/** Stores a backup, and verifies what the storage gives back. Returns its time. */
const take = Effect.fnUntraced(function* (storage: Storage["Service"], cloud: string) {
  const at = DateTime.startOf(yield* DateTime.now, "second")
  const name = StoredBackups.nameOf(DateTime.formatIso(at), cloud)
  const keys = StoredBackups.keysOf(name)
  yield* Effect.logInfo(`taking the backup ${name}`)
  const { version } = yield* storage.put(keys.bytes, withoutGate(yield* Database).backup).pipe(
    Effect.andThen(Backup.verify(storage.get(keys.bytes), keys.bytes)),
    Effect.tapError(() => Effect.ignore(storage.delete(keys.bytes)))
  )
  yield* storage.put(keys.verified, Stream.empty)
  yield* Effect.logInfo(`stored and verified the backup ${name}, of version ${version}`)
  return at.epochMilliseconds
})

const rotate = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  latestMs: number,
  keep: number
) {
  for (const { name } of StoredBackups.outdated(yield* list(storage), latestMs, keep)) {
    const keys = StoredBackups.keysOf(name)
    yield* storage.delete(keys.verified)
    yield* storage.delete(keys.bytes)
  }
})
