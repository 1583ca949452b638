/**
 * Waits until schedules are due, and passes them to `occurrences.ts`.
 *
 * To save conflicts, only the leader and the runner that has won last act at once. The others stand by, and take over
 * if the earliest schedule stays due. All go by log time, so a wrong clock on a runner has no effect.
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Predicate from "effect/Predicate"
import * as Random from "effect/Random"
import { Database } from "@distri/database/node/Database"
import { logFull } from "@distri/rpc/request/databaseFull"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { Found } from "@distri/database/protocol/Documents"
import {
  exists,
  fromLocalReplica,
  idsPerFilterMax,
  isTransient,
  type Job,
  Jobs,
  type Schedule,
  Schedules
} from "../storage/collections.ts"
import { dateOf } from "../storage/envelopes.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import { follow, followJobs } from "./changes.ts"
import type { Controller } from "./controlsView.ts"
import { fire } from "./occurrences.ts"
import type { OperationsOfOffer } from "./offers.ts"
import * as Owners from "./owners.ts"
import { Mirror, readAll } from "./mirror.ts"
import { earliestFirst, hashOfQueue } from "./stored.ts"

const { collection } = Schedules
/** A runner stands by for this time, and up to as long again. */
const standbyMs = 400
const retryMs = 1000
/** More than one, so that no schedule can hold up the others by winning every race. */
const pageSizeMin = 8

const reportFull = logFull(
  "schedules",
  'schedules with catchUp: "all" wait, and the others do not overlap'
)

/** A schedule stays due until its job is stored, so a failure only delays it. */
const report = ({ host }: Database["Service"], error: Error) => {
  if (Predicate.isTagged(error, "DatabaseFull")) return reportFull
  // The quota logs its own error.
  if (isTransient(error) || Predicate.isTagged(error, "ClusterStorageFull")) return Effect.void
  const warning = Effect.sync(() =>
    host!.warn("schedules", error.name, () => `schedules wait, and try again: ${error.message}`)
  )
  return WriteHold.unlessHeld(host, warning)
}

const readDue = (
  { documents }: Database["Service"],
  limit: number,
  untilMs?: number,
  order: 1 | -1 = 1,
  isFull = false
) => {
  const filter = {
    isPaused: false,
    ...(isFull && { catchUp: "once" }),
    ...(untilMs !== undefined && { at: { $lte: dateOf(untilMs) } })
  }
  const reading = documents.read(
    { collection, filter, sort: [["at", order]] },
    { ...fromLocalReplica, limit }
  )
  return Effect.map(reading, ({ found }) => found.map(({ document }) => document as Schedule))
}

/** Runs until the scope closes. It does nothing in a cloud without schedules. */
export const start = Effect.fnUntraced(function* (
  { view }: Controller,
  operationsOfOffer: OperationsOfOffer
) {
  const database = yield* Database
  const parts = { database, commit: yield* GroupCommit.make, operationsOfOffer }
  const { clock } = view
  const changed = Latch.makeUnsafe()
  const owners = yield* Owners.make((error) => report(database, error))
  const withOpenJobs = yield* makeOpenOccurrences
  /** A schedule that is due before this time opens `changed`. */
  let sleepsUntilMs = Infinity
  /** The most schedules in one pass. It grows while this runner wins, and is 0 while it stands by. */
  let pageSize = 0
  /** In a backlog, every other pass takes the latest due schedules, so that a burst does not hold up the frequent ones. */
  let order: 1 | -1 = 1
  let watched = { id: "", dueMs: 0, untilMs: 0 }
  // Log time has leapt, or changes were missed.
  view.listeners.add((name) => void (name === undefined && changed.openUnsafe()))
  yield* follow(owners.followed, {
    onChange: (change) => {
      owners.onChange(change)
      const after =
        change.collection === collection && (change.after?.document as Schedule | undefined)
      if (after && after.at.getTime() < sleepsUntilMs) changed.openUnsafe()
    },
    onMissed: owners.onMissed
  })

  /** Returns the time until the next pass. */
  const pass = Effect.gen(function* () {
    changed.closeUnsafe()
    sleepsUntilMs = Infinity
    const [first] = exists(database, collection) ? yield* readDue(database, 1) : []
    const dueMs = (sleepsUntilMs = first?.at.getTime() ?? Infinity)
    if (first === undefined || dueMs > clock.now()) return Math.max(1, dueMs - clock.now())
    // A job may be what frees room. So a schedule gets one at a time, unless it must skip no occurrence (WF128).
    const isFull = database.usage?.().isFull === true
    if (isFull) yield* reportFull
    if (pageSize === 0 && database.host!.isFollower?.() !== false) {
      if (watched.id !== first._id || watched.dueMs !== dueMs) {
        const untilMs = clock.monotonicMs() + standbyMs * (1 + (yield* Random.next))
        watched = { id: first._id, dueMs, untilMs }
      }
      if (clock.monotonicMs() < watched.untilMs) return watched.untilMs - clock.monotonicMs()
    }
    // A replica that is behind would take a job for open that has ended.
    yield* database.barrier
    const nowMs = clock.now()
    const page = yield* readDue(database, Math.max(pageSizeMin, pageSize), nowMs, order, isFull)
    if (isFull && page.length === 0) return retryMs
    order = order === 1 && page.length >= pageSizeMin ? -1 : 1
    const owned = yield* owners.withoutOrphans(page)
    const due = isFull ? owned.map((each) => ({ ...each, overlap: "skip" as const })) : owned
    const wins = (yield* fire(parts, yield* withOpenJobs(due), nowMs)).filter(
      (isWon) => isWon
    ).length
    pageSize = 2 * wins < due.length ? 0 : Math.min(8 * pageSize + pageSizeMin, idsPerFilterMax)
    return 0
  })

  yield* pass.pipe(
    Effect.catchCause((cause) => {
      const error = Cause.squash(cause) as Error
      pageSize = 0
      return Effect.as(Effect.delay(report(database, error), isTransient(error) ? 200 : retryMs), 0)
    }),
    Effect.flatMap((waitMs): Effect.Effect<unknown> => {
      if (waitMs <= 0) return Effect.void
      return waitMs === Infinity
        ? changed.await
        : Effect.timeoutOption(changed.await, Math.ceil(waitMs))
    }),
    Effect.forever,
    Effect.forkScoped
  )
})

const isNew = ({ lastAt, overlap }: Schedule) => lastAt === undefined && overlap === "skip"

const note = (mirror: Mirror<Job> | undefined, id: string, found: Found<Job> | undefined) => {
  const isOpen = found?.document.occurrence !== undefined && found.document.state === "pending"
  mirror?.set(id, isOpen ? found : undefined, 0)
}

/**
 * Lets a schedule that was deleted and created again take over its open job (WF112). No index leads from a schedule to
 * its jobs. So the first new schedule of a queue reads its pending jobs, and their changes are followed from then on.
 *
 * Makes the function that gives each new schedule the `lastAt` of its open job, if it has one.
 */
const makeOpenOccurrences = Effect.gen(function* () {
  const { documents } = yield* Database
  const mirrors = new Map<string, Mirror<Job>>()
  yield* followJobs({
    onChange: ({ after, before, id }) => {
      const [was, now] = [before, after] as Array<Found<Job> | undefined>
      if ((was?.document.occurrence ?? now?.document.occurrence) !== undefined)
        note(mirrors.get((now ?? was)!.document.queue), id, now)
    },
    onMissed: () => mirrors.forEach((mirror) => mirror.invalidate())
  })

  const lastAtById = Effect.fnUntraced(function* (queue: string) {
    if (!mirrors.has(queue)) mirrors.set(queue, new Mirror())
    const mirror = mirrors.get(queue)!
    const filter = { state: "pending", queue }
    yield* mirror.load(
      readAll<Job>(documents, { collection: Jobs.collection, filter, sort: earliestFirst }),
      (found) => found.document.occurrence && note(mirror, found.document._id, found)
    )
    const latest = new Map<string, Date>()
    for (const { document } of mirror.all.values()) {
      const { at, schedule } = document.occurrence!
      if (Number(at) > Number(latest.get(schedule) ?? 0)) latest.set(schedule, at)
    }
    return latest
  })

  return Effect.fnUntraced(function* (due: ReadonlyArray<Schedule>) {
    const byName = new Map<string, ReadonlyMap<string, Date>>()
    for (const { name } of due.filter(isNew))
      if (!byName.has(name)) byName.set(name, yield* lastAtById(hashOfQueue(name)))
    return due.map((each): Schedule => {
      const lastAt = isNew(each) ? byName.get(each.name)!.get(each.id) : undefined
      return lastAt === undefined ? each : { ...each, lastAt }
    })
  })
})
