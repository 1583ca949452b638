/**
 * Adds a job for each occurrence of a schedule (WF111). One commit adds the job and advances its schedule, on condition
 * that the schedule has not changed. So any runner may do it, and no crash or race loses or doubles an occurrence.
 *
 * To save conflicts, only the leader and the runner that has won last act at once. The others stand by, and take over
 * if the earliest due schedule stays unchanged. All go by log time, so a wrong clock on a runner has no effect.
 */
import { Database } from "@distri/core/database/node/Database"
import type { Found } from "@distri/core/database/protocol/Documents"
import { logFull } from "@distri/core/unstable/rpc/databaseFull"
import * as WriteHold from "@distri/core/unstable/database/node/writeHold"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Predicate from "effect/Predicate"
import * as Random from "effect/Random"
import * as Result from "effect/Result"
import {
  exists,
  fromLocalReplica,
  idsPerFilterMax,
  isObsolete,
  isTransient,
  type Job,
  Jobs,
  type Schedule,
  Schedules
} from "../storage/collections.ts"
import { dateOf, hashOf } from "../storage/envelopes.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import { follow } from "./changes.ts"
import type { Controller } from "./controlsView.ts"
import type { Offer, OperationsOfOffer } from "./offers.ts"
import * as Owners from "./owners.ts"
import * as Occurrence from "./pure/Occurrence.ts"
import { lastJobOf, offerOf } from "./schedules.ts"
import { timesOf } from "./timing.ts"

const { collection } = Schedules
/** A runner stands by for this time, and up to as long again. */
const standbyMs = 400
const retryMs = 1000
const skippedQuietlyMax = 3

interface Parts {
  readonly database: Database["Service"]
  readonly commit: GroupCommit.Commit
  readonly operationsOfOffer: OperationsOfOffer
}

const readJobs = Effect.fnUntraced(function* (
  { getAll }: Database["Service"],
  ids: ReadonlyArray<string | undefined>
) {
  const wanted = ids.filter(Predicate.isNotUndefined)
  const found = wanted.length === 0 ? [] : yield* getAll(Jobs.collection, wanted, fromLocalReplica)
  return new Map(
    wanted.map((id, at) => [id as string | undefined, found[at]?.document as Job | undefined])
  )
})

/** `step` is undefined if this node cannot compute the times. */
interface Plan extends Found<Schedule> {
  readonly step: Occurrence.Step | undefined
  readonly offer: Offer | undefined
}

/** Returns for each schedule whether this runner has advanced it. */
const fire = Effect.fnUntraced(function* (
  parts: Parts,
  due: ReadonlyArray<Found<Schedule>>,
  nowMs: number
) {
  const lastJobs = due.map(({ document }) =>
    document.overlap === "skip" ? lastJobOf(document) : undefined
  )
  const previous = yield* readJobs(parts.database, lastJobs)
  const plans = due.map((found, at): Plan => {
    const { document } = found
    const isPreviousOpen = previous.get(lastJobs[at])?.state === "pending"
    const input = { ...document, dueMs: document.at.getTime(), nowMs, isPreviousOpen }
    const step = Result.getOrUndefined(
      Result.try(() => Occurrence.step(timesOf(document.timing), input))
    )
    if (step?.plannedMs === undefined) return { ...found, step, offer: undefined }
    // Not at its planned time, because a late occurrence must not get ahead of the jobs that wait.
    const offer = { ...offerOf(document, dateOf(step.plannedMs)), at: dateOf(nowMs) }
    return { ...found, step, offer }
  })
  // A schedule that was deleted and created again may have added this job before.
  const jobIds = plans.map(({ offer }) => offer && hashOf(offer.name, offer.id))
  const existing = yield* readJobs(parts.database, jobIds)
  return yield* Effect.forEach(
    plans,
    (plan, at) => advance(parts, plan, existing.get(jobIds[at]) !== undefined),
    { concurrency: "unbounded" }
  )
})

const advance = Effect.fnUntraced(function* (
  { commit, database, operationsOfOffer }: Parts,
  { document, offer, rev, step }: Plan,
  hasJob: boolean
) {
  const update = (changes: Operators, ...additions: ReadonlyArray<SingleOperation>) => {
    const operations: Array<SingleOperation> = [
      { _tag: "UpdateDocument", collection, id: document._id, ifRev: rev, ...changes },
      ...additions
    ]
    return commit({ checks: [], operations, length: document.element.length }).pipe(
      Effect.as(true),
      Effect.catchIf(isObsolete, () => Effect.succeed(false))
    )
  }
  const subject = () => `the schedule ${JSON.stringify(document.id)} of the queue ${document.name}`
  // A schedule that stayed due would hold up all others.
  const pause = (pausedBecause: string) =>
    Effect.tap(update({ set: { isPaused: true, pausedBecause } }), (isWon) =>
      isWon
        ? Effect.logError(
            `${subject()} is paused, because ${pausedBecause}; fix that, and resume it`
          )
        : Effect.void
    )
  if (step === undefined)
    return yield* pause(
      `a node cannot compute the times of ${JSON.stringify(document.timing)}, and may need a newer runtime`
    )
  const at = dateOf(step.nextMs)
  if (offer === undefined) {
    if (document.skipped === skippedQuietlyMax)
      database.host!.warn(
        "skipped occurrences",
        document.name,
        () =>
          `${subject()} keeps skipping occurrences, because its latest job has not ended; see distri queues list ${document.name}`
      )
    return yield* update({ set: { at }, inc: { skipped: 1 } })
  }
  const changes = { set: { at, lastAt: offer.occurrence!.at }, unset: ["skipped"] }
  return yield* (hasJob ? Effect.succeed([]) : operationsOfOffer(offer)).pipe(
    Effect.flatMap((additions) => update(changes, ...additions)),
    Effect.catchTag("MessageTooLarge", ({ message }) => pause(message))
  )
})

const reportFull = logFull("schedules", "schedules wait, and add no jobs")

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

const readDue = ({ documents }: Database["Service"], limit: number, untilMs?: number) => {
  const filter = {
    isPaused: false,
    ...(untilMs !== undefined && { at: { $lte: dateOf(untilMs) } })
  }
  const reading = documents.read(
    { collection, filter, sort: [["at", 1]] },
    { ...fromLocalReplica, limit }
  )
  return Effect.map(reading, ({ found }) => found as ReadonlyArray<Found<Schedule>>)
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
  /** A schedule that is due before this time opens `changed`. */
  let sleepsUntilMs = Infinity
  /** The most schedules in one pass. It grows while this runner wins, and is 0 while it stands by. */
  let pageSize = 0
  let watched = { id: "", rev: 0, untilMs: 0 }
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
    sleepsUntilMs = first?.document.at.getTime() ?? Infinity
    if (first === undefined || sleepsUntilMs > clock.now())
      return Math.max(1, sleepsUntilMs - clock.now())
    if (database.usage?.().isFull === true) return yield* Effect.as(reportFull, retryMs)
    if (pageSize === 0 && database.host!.isFollower?.() !== false) {
      if (watched.id !== first.document._id || watched.rev !== first.rev) {
        const untilMs = clock.monotonicMs() + standbyMs * (1 + (yield* Random.next))
        watched = { id: first.document._id, rev: first.rev, untilMs }
      }
      if (clock.monotonicMs() < watched.untilMs) return watched.untilMs - clock.monotonicMs()
    }
    // A replica that is behind would take a job for open that has ended.
    yield* database.barrier
    const nowMs = clock.now()
    const due = yield* owners.withoutOrphans(yield* readDue(database, Math.max(1, pageSize), nowMs))
    const wins = (yield* fire(parts, due, nowMs)).filter((isWon) => isWon).length
    pageSize = 2 * wins < due.length ? 0 : Math.min(8 * pageSize + 8, idsPerFilterMax)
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
