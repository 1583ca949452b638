/**
 * Stores how an attempt has ended: completed, due again, waiting, or failed permanently. Each write is conditional on
 * the attempt's `claim`, which is a fencing token, so a worker cannot change a job that another has taken over.
 */
import * as Arr from "effect/Array"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import type * as Exit from "effect/Exit"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Stream from "effect/Stream"
import * as Duration from "effect/Duration"
import { Database } from "@distri/database/node/Database"
import { keepDefect } from "@distri/rpc/request/FailureSink"
import { maskFor } from "@distri/features/monitoring/failures/output"
import * as WriteHold from "@distri/database/node/replica/writeHold"
import type { Operators, SingleOperation } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import type { Documents } from "@distri/database/protocol/Documents"
import { ResultUnreadable } from "../errors/ClusterError.ts"
import {
  fromLocalReplica,
  idsPerFilterMax,
  isObsolete,
  type Job,
  Jobs,
  open
} from "../storage/collections.ts"
import { dateOf, hashOf, messageOf, shorten, textOfCause } from "../storage/envelopes.ts"
import type { Commit } from "../storage/groupCommit.ts"
import * as Poison from "../leases/pure/Poison.ts"
import { holdBackOf, isDeliberate, retryOf, unwrapped } from "../transact/retries.ts"
import type { ClaimedJob } from "../storage/currentWork.ts"
import type { Consumer } from "./consumer.ts"
import { successionOf } from "./debounce.ts"
import { lacksRoom, noRoom, StillFull } from "./fullDatabase.ts"
import { advance } from "./keys.ts"
import { type Held, makeLeases } from "./leases.ts"
import { afterCrashes } from "./schedules.ts"
import { digestOf, dueIn, earliestFirst, historyOf, itemOf } from "./stored.ts"
import * as Controls from "./controls.ts"

export type TakeOptions = Parameters<PersistedQueue.PersistedQueueStore["Service"]["take"]>[0] &
  Consumer

const { collection } = Jobs
/** A job that workers cannot decode, or that needs room, is offered again after a second, then ever later, up to this time. */
const waitMaxMs = 5 * 60_000

const notAttempted = { inc: { attempts: -1 }, ...dueIn(0) }

/** Undefined unless the job, or a stored result that it needs, is of another release (WF12). */
const whyUnreadable = (cause: Cause.Cause<unknown>) => {
  const error = Cause.squash(cause)
  if (error instanceof ResultUnreadable) return error.message
  return PersistedQueue.isDeadLetterCause(cause)
    ? misfitOf((error as { cause: typeof cause }).cause)
    : undefined
}

const misfitOf = (cause: Cause.Cause<unknown>) =>
  `it does not fit the schema of this release: ${messageOf(cause)}`

const waiting = ({ waits = 0 }: Job, cause: string) => ({
  set: { cause },
  inc: { attempts: -1, waits: 1 },
  ...dueIn(Math.min(1000 * 2 ** waits, waitMaxMs))
})

const waitingForReader = Effect.fnUntraced(function* (
  job: Job,
  { name }: TakeOptions,
  why: string
) {
  const cause = shorten(why)
  if (job.cause !== cause)
    yield* Effect.logWarning(
      `the job ${JSON.stringify(itemOf(job).id)} of the queue ${name} waits for a worker that can read it: ${cause}`
    )
  return waiting(job, cause)
})

/** A job that was taken does not reach its handler if it cannot be decoded, or if the database is still full. */
const hasStarted = ({ isTaken }: Held, exit: Exit.Exit<unknown, unknown>) =>
  isTaken === true &&
  (exit._tag === "Success" ||
    !(
      PersistedQueue.isDeadLetterCause(exit.cause) || Cause.squash(exit.cause) instanceof StillFull
    ))

/** The update that records how an attempt ended, unless the job is given up. An interrupted attempt does not count. */
const outcomeUpdate = Effect.fnUntraced(function* (
  database: Database["Service"],
  exit: Exit.Exit<unknown, unknown>,
  { decoded, job }: Held,
  options: TakeOptions
): Effect.fn.Return<Operators | undefined> {
  const { attempts } = job
  const { id } = itemOf(job)
  // A completed job drops its payload. The document stays, to deduplicate later offers of its id.
  if (exit._tag === "Success")
    return {
      set: {
        state: "completed",
        item: JSON.stringify({ id, digest: job.isAnonymous ? undefined : digestOf(job.item) }),
        // A debounced id drops no later offer, so the job may go when space is short (WF51).
        ...(job.deadline && { isAnonymous: true })
      },
      unset: [
        "waits",
        "cause",
        ...["idempotencyKey", "key", "offeredAt", "lane", "group", "occurrence", "deadline"].filter(
          (field) => field in job
        )
      ],
      ...dueIn(0)
    }
  if (Cause.hasInterruptsOnly(exit.cause)) return notAttempted
  if (Cause.squash(exit.cause) instanceof StillFull) return waiting(job, noRoom)
  const unreadable = whyUnreadable(exit.cause)
  if (unreadable !== undefined)
    return yield* waitingForReader(job, options, maskFor(decoded.value)(unreadable))
  const retry = retryOf(exit.cause)
  if (attempts >= options.maxAttempts || retry === "never") return undefined
  const delay = retry ?? (yield* options.retryDelay(attempts))
  if (lacksRoom(database, exit.cause)) return { set: { cause: noRoom, waits: 1 }, ...dueIn(delay) }
  const cause = textOfCause(unwrapped(exit.cause), decoded.value)
  return { set: { cause }, unset: ["waits"], ...dueIn(delay) }
})

/** Why a job that has just been claimed is given up instead of started, if so. */
export const refusalOf = (job: Job, { maxAttempts }: TakeOptions): string | undefined => {
  const history = historyOf(job)
  if (Poison.verdictOf(history) === "set aside") return Poison.causeOf(history)
  return job.attempts > maxAttempts
    ? "its last attempt had no outcome, because its worker ended or lost the database"
    : undefined
}

type Changes = Operators & { readonly if?: Fields }

const updateOf = ({ _id: id, claim }: Job, changes: Changes): SingleOperation => ({
  _tag: "UpdateDocument",
  collection,
  id,
  ...changes,
  if: { claim: claim!, ...changes.if }
})

const withRelease = ({ unset = [], ...changes }: Changes): Changes => ({
  ...changes,
  unset: [...unset, "claim", "deliveries", "strikes", "worker"]
})

/** The writes that are conditional on a claim. */
const makeWrites = (commit: Commit, host: Database["Service"]["host"]) => {
  /** False if another worker has the job by now. */
  const update = (job: Job, changes: Changes, ...more: Array<SingleOperation>) =>
    commit({
      checks: [],
      operations: [updateOf(job, changes), ...more],
      length: changes.set === undefined ? 0 : JSON.stringify(changes.set).length
    }).pipe(
      Effect.as(true),
      Effect.catchIf(isObsolete, () => Effect.succeed(false))
    )
  /** False only if the write was refused. */
  const release = (job: Job, changes: Changes, ...more: Array<SingleOperation>) =>
    update(job, withRelease(changes), ...more).pipe(
      Effect.catch(({ message }) =>
        Effect.as(
          WriteHold.unlessHeld(
            host,
            Effect.logWarning(`a job may run again, because its outcome was not stored: ${message}`)
          ),
          true
        )
      )
    )
  /** After a failure, the next claim removes it. */
  const remove = ({ _id: id, claim }: Job) => {
    const deletion = { _tag: "DeleteDocument", collection, id, if: { claim: claim! } } as const
    return Effect.ignore(commit({ checks: [], operations: [deletion], length: 0 }))
  }
  /** The job keeps its place in the queue, and what earlier crashes have counted against it. */
  const undoClaim = (job: Job) =>
    Effect.ignore(
      update(job, {
        set: { at: job.at, strikes: job.strikes ?? 0 },
        inc: { attempts: -1, deliveries: -1 },
        unset: ["claim", "worker"]
      })
    )
  return { update, release, remove, undoClaim }
}

type Writes = ReturnType<typeof makeWrites>

/** After a crash, each run of `onFailed` takes a strike, since it may be what ends the process. */
const strikesMax = 4

/** Marks the job as failed, in one commit with the writes of `onFailed` (WF88). Without `failure`, no attempt has run. */
const giveUp = Effect.fnUntraced(function* (
  { release, update }: Writes,
  job: ClaimedJob,
  options: TakeOptions,
  failure?: Cause.Cause<unknown>
) {
  const { name, onFailed } = options
  const cause = failure ? textOfCause(failure, job.decoded.value) : refusalOf(job, options)!
  const andKey = job.key === undefined ? "" : ", and later jobs with its key wait for it"
  const { element: payload, id } = itemOf(job)
  const what = `the job ${JSON.stringify(id)} of the queue ${name}`
  // A cause may quote the job.
  const log = (line: string) =>
    Effect.logError(
      keepDefect(line, { cause: Cause.empty, service: name, payload: [job.decoded.value, payload] })
    )
  // A check reads this from the log line and from the stored cause (SIM30).
  const isHandled = onFailed !== undefined && failure !== undefined && isDeliberate(failure)
  const andHandler = isHandled ? ", and is left to onFailed" : ""
  const isPaused = job.occurrence && Poison.verdictOf(historyOf(job)) === "set aside"
  const andSchedule = isPaused ? ", and its schedule is paused" : ""
  const others = [...successionOf(job), ...(failure ? [] : afterCrashes(job))]
  yield* log(
    `${what} failed permanently, until an operator retries it${andHandler}${andKey}${andSchedule}: ${cause}`
  )
  const attempts = failure ? job.attempts : Math.min(job.attempts - 1, options.maxAttempts)
  // Once a job has ended, `at` is its end time.
  const failed = (text: string) => ({
    set: { state: "failed", cause: shorten(text), attempts },
    unset: ["waits"],
    ...dueIn(0)
  })
  if (onFailed === undefined) return yield* release(job, failed(cause), ...others)

  const skip = (why: string) =>
    Effect.andThen(
      log(`onFailed of ${what} has had no effect; fix it, and retry the job: ${why}`),
      release(job, failed(`onFailed has failed too; see the log. ${cause}`), ...others)
    )
  if (historyOf(job).strikes >= strikesMax) return yield* skip("its process has ended each time")
  if (!failure) yield* Effect.ignore(update(job, { inc: { strikes: 1 } }))
  const error = failure ? Cause.squash(failure) : new Error(cause)
  const ending = updateOf(
    job,
    withRelease(failed(isHandled ? `handled by onFailed: ${cause}` : cause))
  )
  // A worker that stops here leaves the job claimed, so the next one gets here too.
  yield* Effect.interruptible(
    Effect.catchCause(onFailed({ ...job, attempts }, error, [ending, ...others]), (own) =>
      skip(textOfCause(own, job.decoded.value))
    )
  )
})

export type Outcomes = Effect.Success<ReturnType<typeof make>>

/** The writes of this node's workers. `commit` lets their outcomes and renewals share log entries. */
export const make = Effect.fnUntraced(function* (
  leaseMs: number,
  commit: Commit,
  nextPosition: () => number
) {
  const database = yield* Database
  const { documents, host } = database
  const writes = makeWrites(commit, host)
  const { release, remove, update } = writes
  const { drop, hold, ...leases } = yield* makeLeases(leaseMs, (job) => update(job, dueIn(leaseMs)))

  /** The next job of a key goes behind all that are due, so that a long line holds up no other. */
  const passOn = (key: string) =>
    advance(key, { max: { at: dateOf(host!.current().time), position: nextPosition() } })

  /** The lease is renewed while `onFailed` waits for the database. */
  const fail = (
    { decoded, job, renewedAtMs, rev }: Held,
    options: TakeOptions,
    cause?: Cause.Cause<unknown>
  ) => {
    const held = hold(job, rev, renewedAtMs, decoded)
    return Effect.ensuring(
      giveUp(writes, leases.jobOf(held), options, cause),
      Effect.sync(() => drop(held))
    )
  }

  const store = Effect.fnUntraced(function* (
    held: Held,
    exit: Exit.Exit<unknown, unknown>,
    options: TakeOptions
  ) {
    const { job } = held
    const failure = exit._tag === "Failure" ? unwrapped(exit.cause) : undefined
    // Before the job frees its slot.
    if (failure) yield* holdBack(documents, job, failure, options)
    drop(held)
    // It is withdrawn, or another worker's. No outcome would be stored, so none is logged.
    if (held.lost.isOpen()) return
    if (job.isWithdrawn === true || (failure && held.withdrawn.isOpen())) return yield* remove(job)
    if (refusalOf(job, options) !== undefined) {
      const decoded = yield* Effect.exit(options.decode?.(job) ?? Effect.void)
      if (decoded._tag === "Success" || !Cause.hasFails(decoded.cause))
        return yield* fail(held, options)
      // It keeps its crashes, so that a node which can read it gives it up (WF135).
      const { inc, ...wait } = yield* waitingForReader(job, options, misfitOf(decoded.cause))
      const changes = { ...wait, inc: { ...inc, deliveries: -1 }, unset: ["claim", "worker"] }
      return yield* Effect.ignore(update(job, changes))
    }
    const outcome = yield* outcomeUpdate(database, exit, held, options)
    if (outcome === undefined) return yield* fail(held, options, failure)
    const next = !failure && job.key !== undefined ? [passOn(job.key)] : []
    const succession = outcome === notAttempted ? [] : successionOf(job)
    // A job that was not debounced rarely has a successor, and a condition costs less than a write.
    if (succession.length > 0 && job.deadline === undefined)
      if (yield* release(job, { ...outcome, if: { next: null } }, ...next)) return
    yield* release(job, outcome, ...next, ...succession)
  })

  const finish = (held: Held, exit: Exit.Exit<unknown, unknown>, options: TakeOptions) => {
    if (held.isUnstarted) return giveBack(held)
    const storing = store(held, exit, options)
    return held.refund && !hasStarted(held, exit) ? Effect.andThen(storing, held.refund) : storing
  }

  const giveBack = (held: Held) => {
    drop(held)
    return Effect.andThen(writes.undoClaim(held.job), held.refund ?? Effect.void)
  }

  return { ...leases, hold, update, finish, giveBack }
})

/** Builds a function that makes the waiting jobs of a queue due, since a new worker may be able to read them. */
export const makeWakeWaiting = Effect.gen(function* () {
  const jobs = yield* open(Jobs)
  return Effect.fnUntraced(
    function* (queue: string) {
      const filter = {
        state: "pending",
        queue,
        waits: { $gt: 0 },
        claim: { $exists: false }
      } as const
      const query = { filter, sort: earliestFirst }
      const ids = yield* jobs.stream(query, { ...fromLocalReplica, limit: 1000 }).pipe(
        Stream.map(({ document }) => document._id),
        Stream.runCollect
      )
      for (const page of Arr.chunksOf(ids, idsPerFilterMax))
        yield* jobs.updateAll(
          { _id: { $in: page }, waits: filter.waits, claim: filter.claim },
          { set: { waits: 0 }, ...dueIn(0) }
        )
    },
    (writes) => Effect.ignore(writes)
  )
})

interface Queue {
  readonly name: string
  readonly retryDelay: (attempts: number) => Effect.Effect<Duration.Duration>
}

/** Holds back a queue or a group after a `RetryAfterError` with `holdBack` (WF100). */
const holdBack = Effect.fnUntraced(function* (
  documents: Documents,
  job: Job,
  failure: Cause.Cause<unknown>,
  { name, retryDelay }: Queue
) {
  const wish = holdBackOf(failure)
  if (wish === undefined) return
  const delayMs = wish.delayMs ?? Duration.toMillis(yield* retryDelay(job.attempts))
  const group = wish.scope === "group" ? job.group : undefined
  const write = documents.execute(
    Controls.holdOf(name, group, hashOf(job._id, job.claim!), delayMs)
  )
  yield* write.pipe(
    Effect.catchTag("CollectionNotFound", () => Effect.andThen(Controls.create(documents), write)),
    Effect.catch(({ message }) =>
      Effect.logWarning(`the queue ${name} is not held back after a RetryAfterError: ${message}`)
    )
  )
})
