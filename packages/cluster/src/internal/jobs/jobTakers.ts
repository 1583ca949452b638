/**
 * Gives jobs to the workers of this node that wait for one, the _takers_. For each queue that has takers, one fiber
 * waits until the replica has a job that is due, and then claims one for each taker with a single write (WF25),
 * up to this node's share (`pure/JobShare.ts`).
 */
import { tellSimulator } from "@distri/core/cloud/Simulator"
import { Database } from "@distri/core/database/node/Database"
import type { ReadError, WriteError } from "@distri/core/database/protocol/DatabaseError"
import { pageMax } from "@distri/store/command/Limits"
import * as Base from "@distri/store/state/Base"
import * as Tree from "@distri/store/tree/Tree"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as FiberSet from "effect/FiberSet"
import * as Latch from "effect/Latch"
import * as Scope from "effect/Scope"
import { fromLocalReplica, type Job, Jobs, Leases, retryTransient } from "../collections.ts"
import { dateOf } from "../envelopes.ts"
import { JobShare } from "../pure/JobShare.ts"
import * as Poison from "../pure/Poison.ts"
import type { Trials } from "../trials.ts"
import { currentConsumer, noteTaken } from "./currentJob.ts"
import { followJobs } from "./jobChanges.ts"
import {
  type Claims,
  earliestFirst,
  type Held,
  historyOf,
  itemOf,
  refusalOf,
  type TakeOptions
} from "./jobClaims.ts"
import { makeSigner } from "./takeover.ts"

const jobsPerClaimMax = 500
/** A timer is not trusted for longer, since the wall clock may be set meanwhile. */
const sleepMaxMs = 10 * 60_000
/** The pause before another claim, if this node's clock is ahead of the log's. */
const aheadPauseMs = 50

interface Taker {
  readonly served: Deferred.Deferred<Held, ReadError | WriteError>
  held?: Held
  /** Tells the share that the job has ended. */
  onEnd?: () => void
}

/** The takers of one queue, in the order of their arrival. */
interface Desk {
  readonly takers: Set<Taker>
  readonly changed: Latch.Latch
  /** A job that is due before this time opens `changed`. */
  sleepsUntilMs: number
  readonly share: JobShare
  /** Whether it waits for other nodes to claim. A new taker then opens `changed`. */
  isHoldingBack?: boolean
}

const monotonicMsOf = (clock: Clock.Clock) => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)

/** Builds a function that waits, without writing, until a job seems due or the desk has no takers. */
const makeAwaitDue = ({ documents, host }: Database["Service"]) =>
  Effect.fnUntraced(function* (queue: string, desk: Desk, wasEarly: boolean) {
    const query = { collection: Jobs.collection, filter: { state: "pending", queue } }
    for (let pauseMs = wasEarly ? aheadPauseMs : 0; desk.takers.size > 0; pauseMs = 0) {
      desk.changed.closeUnsafe()
      desk.sleepsUntilMs = Infinity
      const { found } = yield* documents.read(
        { ...query, sort: earliestFirst },
        { ...fromLocalReplica, limit: 1 }
      )
      const dueMs = (found[0]?.document as Job | undefined)?.at.getTime() ?? Infinity
      // The log time is that of the last applied entry, so it stands still while the log is idle.
      if (dueMs <= host!.current().time) return
      const leftMs = Math.max(pauseMs, dueMs - (yield* Clock.currentTimeMillis))
      if (leftMs <= 0) return
      desk.sleepsUntilMs = dueMs
      yield* leftMs === Infinity
        ? desk.changed.await
        : Effect.timeoutOption(desk.changed.await, Math.ceil(Math.min(leftMs, sleepMaxMs)))
    }
  })

/** Builds a function that tells how many jobs to claim at most. Before it returns 0, it gives the other nodes time. */
const makeAwaitShare = ({ documents, host }: Database["Service"], clock: Clock.Clock) =>
  Effect.fnUntraced(function* (queue: string, desk: Desk) {
    const { collections, time } = host!.current()
    const leases = Tree.get(collections, Leases.collection)
    const runners = leases === undefined ? 1 : Base.size(leases)
    const view = { runners, free: desk.takers.size, nowMs: monotonicMsOf(clock) }
    const enough = desk.share.enough(view)
    if (enough <= 1) return Infinity
    const at = { $lte: dateOf(Math.max(time, clock.currentTimeMillisUnsafe())) }
    const backlog = Math.min(enough + runners, pageMax)
    const { found } = yield* documents.read(
      { collection: Jobs.collection, filter: { state: "pending", queue, at }, sort: earliestFirst },
      { ...fromLocalReplica, limit: backlog }
    )
    if (found.length === backlog) {
      desk.share.sawBacklog(view.nowMs)
      return Infinity
    }
    const due = found.map(({ document }) => (document as Job)._id)
    const { limit, waitMs } = desk.share.decide(view, due)
    desk.isHoldingBack = waitMs > 0
    if (waitMs > 0) yield* Effect.timeoutOption(desk.changed.await, waitMs)
    desk.isHoldingBack = false
    return limit
  })

/** Tells the desks and the shares of the changes of their jobs. */
const keepInformed = (desks: ReadonlyMap<string, Desk>, shares: ReadonlyMap<string, JobShare>) => {
  const wakeWorkers = () => desks.forEach(({ changed }) => changed.openUnsafe())
  tellSimulator({ wakeWorkers })
  return followJobs({
    onChange: ({ after, before, id }) => {
      const job = after?.document as Job | undefined
      if (before !== undefined) shares.get((before.document as Job).queue)?.claimed.delete(id)
      if (job?.claim !== undefined) shares.get(job.queue)?.claimed.add(id)
      // Release 0.1.0 adds a job without `at`, which the next change of the same entry sets (WF48).
      if (job?.state !== "pending" || job.at === undefined) return
      const desk = desks.get(job.queue)
      if (desk !== undefined && job.at.getTime() < desk.sleepsUntilMs) desk.changed.openUnsafe()
    },
    onMissed: () => {
      shares.forEach(({ claimed }) => claimed.clear())
      wakeWorkers()
    }
  })
}

const makeDesks = Effect.fnUntraced(function* (claims: Claims, trials: Trials) {
  const clock = yield* Clock.Clock
  const database = yield* Database
  const [awaitDue, awaitShare] = [makeAwaitDue(database), makeAwaitShare(database, clock)]
  const fork = yield* FiberSet.makeRuntime()
  const desks = new Map<string, Desk>()
  /** A share outlives its desk, which ends when all workers are busy. */
  const shares = new Map<string, JobShare>()
  yield* keepInformed(desks, shares)

  /** Returns how many jobs it has claimed. Those whose takers have left meanwhile go back. */
  const handOut = Effect.fnUntraced(function* (
    queue: string,
    { share, takers }: Desk,
    limit: number
  ) {
    if (takers.size === 0) return 0
    const all = yield* claims.claim(queue, Math.min(takers.size, limit, jobsPerClaimMax))
    const beganMs = monotonicMsOf(clock)
    const surplus: Array<Held> = []
    for (const held of all) {
      const [taker] = takers
      if (taker === undefined) surplus.push(held)
      else {
        takers.delete(taker)
        taker.held = held
        share.began()
        taker.onEnd = () => share.ended(beganMs, monotonicMsOf(clock))
        Deferred.doneUnsafe(taker.served, Exit.succeed(held))
      }
    }
    yield* Effect.forEach(surplus, claims.giveBack, { concurrency: "unbounded", discard: true })
    return all.length
  }, Effect.uninterruptible)

  const serve = Effect.fnUntraced(function* (queue: string, desk: Desk) {
    let wasEarly = false
    const round = Effect.gen(function* () {
      yield* awaitDue(queue, desk, wasEarly)
      const limit = yield* awaitShare(queue, desk)
      yield* trials.awaitOpen
      wasEarly = limit > 0 && (yield* handOut(queue, desk, limit)) === 0
    })
    while (desk.takers.size > 0) {
      // Lets the other workers arrive whose outcomes were stored by the same entry.
      yield* Effect.yieldNow
      const exit = yield* Effect.exit(retryTransient(round))
      if (Exit.isFailure(exit))
        for (const taker of Array.from(desk.takers)) {
          desk.takers.delete(taker)
          Deferred.doneUnsafe(taker.served, Exit.failCause(exit.cause))
        }
    }
    desks.delete(queue)
  })

  return {
    join: (queue: string, taker: Taker): void => {
      const known = desks.get(queue)
      if (known?.isHoldingBack === true) known.changed.openUnsafe()
      if (known !== undefined) return void known.takers.add(taker)
      const share = shares.get(queue) ?? new JobShare()
      shares.set(queue, share)
      const takers = new Set([taker])
      const desk = { takers, share, changed: Latch.makeUnsafe(), sleepsUntilMs: 0 }
      desks.set(queue, desk)
      fork(serve(queue, desk))
    },
    leave: (queue: string, taker: Taker): void => {
      const desk = desks.get(queue)
      if (desk?.takers.delete(taker) === true && desk.takers.size === 0) desk.changed.openUnsafe()
    }
  }
})

export const makeTake = Effect.fnUntraced(function* (claims: Claims, trials: Trials) {
  const desks = yield* makeDesks(claims, trials)
  const signer = yield* makeSigner(claims)

  /** When `scope` closes, its exit is stored as the outcome of the job. */
  const awaitJob = (queue: string, options: TakeOptions, scope: Scope.Scope) => {
    const taker: Taker = { served: Deferred.makeUnsafe() }
    const finalizer = Scope.addFinalizerExit(scope, (exit) => {
      desks.leave(queue, taker)
      taker.onEnd?.()
      if (taker.held === undefined) return Effect.void
      signer.ended(taker.held.job)
      return claims.finish(taker.held, exit, options)
    })
    return Effect.flatMap(finalizer, () => {
      desks.join(queue, taker)
      return Deferred.await(taker.served)
    }).pipe(Effect.onInterrupt(() => Effect.sync(() => desks.leave(queue, taker))))
  }

  const awaitTrial = Effect.fnUntraced(function* ({ job }: Held) {
    const [started, ended] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    yield* Effect.addFinalizer(() => ended.open)
    const write = (changes: Parameters<Claims["update"]>[1]) =>
      Effect.suspend(() =>
        Effect.orElseSucceed(
          ended.isOpen() ? Effect.succeed(false) : claims.update(job, changes),
          () => false
        )
      )
    trials.add({
      ...historyOf(job),
      start: Effect.ensuring(write({ inc: { strikes: 1 } }), started.open),
      ended: ended.await,
      acquit: Effect.asVoid(write({ unset: ["strikes"] }))
    })
    yield* started.await
  })

  return Effect.fnUntraced(function* (queue: string, given: TakeOptions) {
    const options = { ...given, ...(yield* currentConsumer) }
    while (true) {
      const attempt = yield* Scope.fork(yield* Effect.scope)
      const held = yield* awaitJob(queue, options, attempt)
      const { job } = held
      if (job.isWithdrawn !== true && refusalOf(job, options) === undefined) {
        if (Poison.verdictOf(historyOf(job)) === "try alone")
          yield* Scope.provide(awaitTrial(held), attempt)
        if (yield* claims.isStillHeld(held)) {
          if (options.quickTakeover !== false) signer.began(job)
          yield* noteTaken(claims.jobOf(held), claims.awaitLoss(held, options))
          return { ...itemOf(job), attempts: job.attempts }
        }
      }
      yield* Scope.close(attempt, Exit.interrupt())
    }
  })
})
