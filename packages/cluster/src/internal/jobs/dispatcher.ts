/**
 * Gives jobs to the workers of this node that wait for one, the _takers_. For each queue that has takers, one fiber
 * waits until the replica has a job that is due, and then claims one for each taker with a single write (WF25),
 * up to this node's share (`pure/JobShare.ts`). With flow control, it waits until the limits allow one (`flow/flow.ts`).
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
import { fromLocalReplica, type Job, Jobs, Leases, retryTransient } from "../storage/collections.ts"
import { dateOf } from "../storage/envelopes.ts"
import type { QueueFlow } from "./flow.ts"
import type { LaneClaims } from "./claims.ts"
import { JobShare, type View } from "./pure/JobShare.ts"
import type { Trials } from "../leases/trials.ts"
import { followJobs } from "./changes.ts"
import { type Claims, earliestFirst } from "./outcomes.ts"
import type { Held } from "./leases.ts"

const jobsPerClaimMax = 500
/** A timer is not trusted for longer, since the wall clock may be set meanwhile. */
const sleepMaxMs = 10 * 60_000
/** The pause before another claim, if this node's clock is ahead of the log's. */
const aheadPauseMs = 50

export interface Taker {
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
  readonly flow: QueueFlow
  /** Whether it waits for other nodes to claim. A new taker then opens `changed`. */
  isHoldingBack?: boolean
}

const monotonicMsOf = (clock: Clock.Clock) => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)

const awaitChange = ({ changed }: Desk, maxMs: number) =>
  maxMs === Infinity
    ? changed.await
    : Effect.timeoutOption(changed.await, Math.ceil(Math.min(maxMs, sleepMaxMs)))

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
      yield* awaitChange(desk, leftMs)
      if (!desk.flow.isReady) return
    }
  })

const shareViewOf = ({ host }: Database["Service"], clock: Clock.Clock, desk: Desk): View => {
  const leases = Tree.get(host!.current().collections, Leases.collection)
  const runners = leases === undefined ? 1 : Base.size(leases)
  return { runners, free: desk.takers.size, nowMs: monotonicMsOf(clock) }
}

/** How many of the jobs `due` to claim. Before it returns 0, it gives the other nodes time. */
const awaitShareOf = Effect.fnUntraced(function* (
  desk: Desk,
  view: View,
  due: ReadonlyArray<string>,
  backlog: number
) {
  if (due.length >= backlog) {
    desk.share.sawBacklog(view.nowMs)
    return Infinity
  }
  const { limit, waitMs } = desk.share.decide(view, due)
  desk.isHoldingBack = waitMs > 0
  if (waitMs > 0) yield* awaitChange(desk, waitMs)
  desk.isHoldingBack = false
  return limit
})

/** Builds a function that tells how many jobs to claim at most from a queue without lanes. */
const makeAwaitShare = (database: Database["Service"], clock: Clock.Clock) =>
  Effect.fnUntraced(function* (queue: string, desk: Desk) {
    const view = shareViewOf(database, clock, desk)
    const enough = desk.share.enough(view)
    if (enough <= 1) return Infinity
    const { time } = database.host!.current()
    const at = { $lte: dateOf(Math.max(time, clock.currentTimeMillisUnsafe())) }
    const backlog = Math.min(enough + view.runners, pageMax)
    const { found } = yield* database.documents.read(
      { collection: Jobs.collection, filter: { state: "pending", queue, at }, sort: earliestFirst },
      { ...fromLocalReplica, limit: backlog }
    )
    const due = found.map(({ document }) => (document as Job)._id)
    return yield* awaitShareOf(desk, view, due, backlog)
  })

/** Waits for a change, or else returns the claim for the takers of a queue with lanes. */
const planByLanes = Effect.fnUntraced(function* (desk: Desk, lanes: LaneClaims, view: View) {
  const enough = desk.share.enough(view)
  const backlog = enough <= 1 ? 0 : Math.min(enough + view.runners, lanes.jobsMax)
  // One more job than takers tells the other nodes that there is work for them.
  const { claim, ids, waitMs } = yield* lanes.next(Math.max(view.free + 1, backlog))
  if (ids.length === 0) return void (yield* awaitChange(desk, Math.max(0, waitMs)))
  const limit = enough <= 1 ? Infinity : yield* awaitShareOf(desk, view, ids, backlog)
  return limit === 0 ? undefined : (takers: number) => claim(Math.min(takers, limit))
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

/** The function returns how many jobs it has claimed. Those whose takers have left meanwhile go back. */
const makeHandOut = (clock: Clock.Clock, claims: Claims) =>
  Effect.fnUntraced(function* (
    { flow, share, takers }: Desk,
    claim: (takers: number) => Effect.Effect<ReadonlyArray<Held>, ReadError | WriteError>
  ) {
    if (takers.size === 0) return 0
    const all = yield* claim(takers.size)
    if (all.length > 0) yield* flow.awaitClaim(all[0]!)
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

/** Builds a function that claims for the takers of a desk until it has none. */
const makeServe = (
  database: Database["Service"],
  clock: Clock.Clock,
  claims: Claims,
  trials: Trials
) => {
  const [awaitDue, awaitShare] = [makeAwaitDue(database), makeAwaitShare(database, clock)]
  const handOut = makeHandOut(clock, claims)
  return Effect.fnUntraced(function* (queue: string, desk: Desk, onEnd: () => void) {
    let wasEarly = false
    const { flow } = desk
    const byFilter = Effect.gen(function* () {
      yield* awaitDue(queue, desk, wasEarly)
      const limit = yield* awaitShare(queue, desk)
      yield* trials.awaitOpen
      if (!flow.isReady || flow.stoppedMs > 0) return
      const claim = (takers: number) =>
        claims.claim(queue, Math.min(takers, limit, jobsPerClaimMax))
      wasEarly = limit > 0 && (yield* handOut(desk, claim)) === 0
    })
    const byLanes = Effect.gen(function* () {
      yield* trials.awaitOpen
      if (!flow.isReady) return
      const claim = yield* planByLanes(desk, flow.lanes!, shareViewOf(database, clock, desk))
      if (claim !== undefined) yield* handOut(desk, claim)
    })
    const round = Effect.suspend((): Effect.Effect<unknown, ReadError | WriteError> => {
      desk.changed.closeUnsafe()
      desk.sleepsUntilMs = 0
      if (desk.takers.size === 0) return Effect.void
      if (!flow.isReady) return flow.prepare()
      if (flow.stoppedMs > 0) return awaitChange(desk, flow.stoppedMs)
      return flow.lanes === undefined ? byFilter : byLanes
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
    onEnd()
  })
}

export const makeDesks = Effect.fnUntraced(function* (claims: Claims, trials: Trials) {
  const serve = makeServe(yield* Database, yield* Clock.Clock, claims, trials)
  const fork = yield* FiberSet.makeRuntime()
  const desks = new Map<string, Desk>()
  /** A share outlives its desk, which ends when all workers are busy. */
  const shares = new Map<string, JobShare>()
  yield* keepInformed(desks, shares)

  return {
    join: (queue: string, flow: QueueFlow, taker: Taker): void => {
      const known = desks.get(queue)
      if (known?.isHoldingBack === true) known.changed.openUnsafe()
      if (known !== undefined) return void known.takers.add(taker)
      const share = shares.get(queue) ?? new JobShare()
      shares.set(queue, share)
      const takers = new Set([taker])
      const desk = { takers, share, flow, changed: Latch.makeUnsafe(), sleepsUntilMs: 0 }
      flow.onChange = () => void desk.changed.openUnsafe()
      desks.set(queue, desk)
      fork(serve(queue, desk, () => desks.delete(queue)))
    },
    leave: (queue: string, taker: Taker): void => {
      const desk = desks.get(queue)
      if (desk?.takers.delete(taker) === true && desk.takers.size === 0) desk.changed.openUnsafe()
    }
  }
})
