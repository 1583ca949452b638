/**
 * Adds a job for the occurrence of each due schedule (WF111). One commit adds the job and advances its schedule, on
 * condition that the schedule is still due at that time. So any runner may do it, and no crash or race loses or doubles one.
 */
import type { Database } from "@distri/database/node/Database"
import { logFull } from "@distri/rpc/request/databaseFull"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Predicate from "effect/Predicate"
import * as Result from "effect/Result"
import {
  fromLocalReplica,
  isObsolete,
  type Job,
  Jobs,
  type Schedule,
  Schedules
} from "../storage/collections.ts"
import { dateOf, hashOf } from "../storage/envelopes.ts"
import type { Commit } from "../storage/groupCommit.ts"
import { mustWait, noRoom } from "./fullDatabase.ts"
import type { Offer, OperationsOfOffer } from "./offers.ts"
import * as Occurrence from "./pure/Occurrence.ts"
import { elementOf, lastJobOf, offerOf } from "./schedules.ts"
import { cancellationOf, itemOf } from "./stored.ts"
import { dueAt, timesOf } from "./timing.ts"

const { collection } = Schedules
const skippedQuietlyMax = 3

interface Parts {
  readonly database: Database["Service"]
  readonly commit: Commit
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

interface Plan {
  readonly schedule: Schedule
  /** Undefined if this node cannot compute the times. */
  readonly step: Occurrence.Step | undefined
  readonly offer?: Offer
  /** The previous job, if the new one replaces it. */
  readonly outdated?: Job | undefined
}

/**
 * The job has failed an attempt, or no worker can read it, and its schedule has got another payload since. It would
 * block the later occurrences. A job that has committed a block must finish its work, if it can.
 */
const isOutdated = (job: Job, schedule: Schedule) =>
  (job.waits !== undefined || (job.cause !== undefined && job.receipts === undefined)) &&
  job.cause !== noRoom &&
  job.claim === undefined &&
  !Equal.equals(itemOf(job).element, elementOf(schedule))

/** The job would go on only once there is room, and a later occurrence may be what frees it (WF128). */
const blocksFreeing = (database: Database["Service"], job: Job, { catchUp }: Schedule) =>
  mustWait(database, job) &&
  catchUp === "once" &&
  (job.claim === undefined || job.claim === job.stalledClaim)

/** Such a job has work to finish, or is in its last attempt. So it fails, and a retry goes on after its blocks. */
const hasBegun = (job: Job) => job.cause === noRoom && (job.claim ?? job.receipts) !== undefined

const endingOf = (job: Job): SingleOperation => {
  const { _id: id, attempts, claim = null } = job
  const target = { collection: Jobs.collection, id }
  if (!hasBegun(job)) return { _tag: "DeleteDocument", ...target, if: { claim, attempts } }
  const condition = { claim, attempts, cause: noRoom, state: "pending" }
  const cause = `${noRoom}, and the job has given way to the next occurrence of its schedule; retry it once there is room`
  return { _tag: "UpdateDocument", ...target, if: condition, ...cancellationOf(cause) }
}

const planOf = (
  { database }: Parts,
  schedule: Schedule,
  previous: Job | undefined,
  nowMs: number
): Plan => {
  const open = previous?.state === "pending" ? previous : undefined
  const outdated =
    open && (isOutdated(open, schedule) || blocksFreeing(database, open, schedule))
      ? open
      : undefined
  const input = {
    ...schedule,
    dueMs: schedule.at.getTime(),
    nowMs,
    isPreviousOpen: open !== outdated
  }
  const step = Result.getOrUndefined(
    Result.try(() => Occurrence.step(timesOf(schedule.timing), input))
  )
  if (step?.plannedMs === undefined) return { schedule, step }
  // Not at its planned time, because a late occurrence must not get ahead of the jobs that wait.
  const offer = {
    ...offerOf(schedule, dateOf(step.plannedMs)),
    at: dateOf(nowMs),
    history: schedule.history
  }
  return { schedule, step, offer, outdated }
}

/** Returns for each schedule whether this runner has advanced it. */
export const fire = Effect.fnUntraced(function* (
  parts: Parts,
  due: ReadonlyArray<Schedule>,
  nowMs: number
) {
  const lastJobs = due.map((schedule) =>
    schedule.overlap === "skip" ? lastJobOf(schedule) : undefined
  )
  const previous = yield* readJobs(parts.database, lastJobs)
  const plans = due.map((schedule, at) =>
    planOf(parts, schedule, previous.get(lastJobs[at]), nowMs)
  )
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
  { offer, outdated, schedule, step }: Plan,
  hasJob: boolean
) {
  // Not `ifRev`, because frequent upserts of the payload would then win every race.
  const isUnchanged = { at: schedule.at, isPaused: false, timing: schedule.timing }
  const update = (changes: Operators, ...additions: ReadonlyArray<SingleOperation>) => {
    const operations: Array<SingleOperation> = [
      { _tag: "UpdateDocument", collection, id: schedule._id, if: isUnchanged, ...changes },
      ...additions
    ]
    return commit({ checks: [], operations, length: schedule.element.length }).pipe(
      Effect.as(true),
      Effect.catchIf(isObsolete, () => Effect.succeed(false))
    )
  }
  const subject = () => `the schedule ${JSON.stringify(schedule.id)} of the queue ${schedule.name}`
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
      `a node cannot compute the times of ${JSON.stringify(schedule.timing)}, and may need a newer runtime`
    )
  const next = dueAt(schedule.timing, step.nextMs)
  if (offer === undefined) {
    if (schedule.skipped === skippedQuietlyMax)
      database.host!.warn(
        "skipped occurrences",
        schedule.name,
        () =>
          `${subject()} keeps skipping occurrences, because its latest job has not ended; see distri queues list ${schedule.name} --state pending`
      )
    return yield* update({ set: { ...next, lastAt: schedule.lastAt! }, inc: { skipped: 1 } })
  }
  const changes = {
    set: { ...next, lastAt: offer.occurrence!.at },
    unset: ["skipped", ...(offer.history ? ["history"] : [])]
  }
  const endings = outdated ? [endingOf(outdated)] : []
  return yield* (hasJob ? Effect.succeed([]) : operationsOfOffer(offer)).pipe(
    Effect.flatMap((additions) => update(changes, ...endings, ...additions)),
    Effect.tap((isWon) =>
      isWon && outdated && hasBegun(outdated)
        ? logFull(
            `schedules of ${schedule.name}`,
            `a job of ${subject()} has failed permanently, until an operator retries it`
          )
        : Effect.void
    ),
    Effect.catchTag("MessageTooLarge", ({ message }) => pause(message))
  )
})
