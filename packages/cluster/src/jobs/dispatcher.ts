/**
 * Gives jobs to the idle workers of this node. While a queue has idle workers, one fiber waits until a job may start,
 * and then claims one for each of them with a single write (WF25), up to this node's share (`pure/JobShare.ts`).
 */
import { tellSimulator } from "@distri/core/cloud/Simulator"
import { Database } from "@distri/database/node/Database"
import type { ReadError, WriteError } from "@distri/database/protocol/DatabaseError"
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
import type { Trials } from "../leases/trials.ts"
import { type Job, Leases, retryTransient } from "../storage/collections.ts"
import { followJobs } from "./changes.ts"
import type { Candidates, QueueClaims } from "./claims.ts"
import { currentConsumer, noteTaken } from "./consumer.ts"
import type { Held } from "./leases.ts"
import { type Outcomes, refusalOf, type TakeOptions } from "./outcomes.ts"
import { JobShare } from "./pure/JobShare.ts"
import { historyOf, isSuspect, itemOf } from "./stored.ts"
import { makeSigner } from "./takeover.ts"

/** A timer is not trusted for longer, since the wall clock may be set meanwhile. */
const sleepMaxMs = 10 * 60_000

interface Worker {
  readonly served: Deferred.Deferred<Held, ReadError | WriteError>
  held?: Held
  beganMs?: number
}

interface Queue {
  readonly claims: QueueClaims
  readonly share: JobShare
  /** In the order of their arrival. */
  readonly idle: Set<Worker>
  isDispatching: boolean
  /** Whether it leaves due jobs to other nodes. Another idle worker may change that. */
  isHoldingBack: boolean
}

interface Node {
  readonly database: Database["Service"]
  readonly outcomes: Outcomes
  readonly trials: Trials
  readonly nowMs: () => number
}

const awaitChange = ({ claims: { changed } }: Queue, maxMs: number): Effect.Effect<unknown> => {
  if (maxMs <= 0) return Effect.void
  if (maxMs === Infinity) return changed.await
  return Effect.timeoutOption(changed.await, Math.ceil(Math.min(maxMs, sleepMaxMs)))
}

/** Claims once, or waits until a claim may be possible. */
const round = Effect.fnUntraced(function* (node: Node, queue: Queue) {
  const { claims, idle, share } = queue
  yield* node.trials.awaitOpen
  claims.changed.closeUnsafe()
  if (idle.size === 0) return
  const leases = Tree.get(node.database.host!.current().collections, Leases.collection)
  const runners = leases === undefined ? 1 : Base.size(leases)
  const view = { runners, free: idle.size, nowMs: node.nowMs() }
  const enough = share.enough(view)
  const next = yield* claims.next(idle.size, enough <= 1 ? 0 : Math.min(enough + runners, pageMax))
  if (next.ids.length === 0) return yield* awaitChange(queue, next.waitMs)
  if (next.isBacklog) {
    if (enough > 1) share.sawBacklog(view.nowMs)
    return yield* handOut(node, queue, next, Infinity)
  }
  const { limit, waitMs } = share.decide(view, next.ids)
  if (limit > 0) return yield* handOut(node, queue, next, limit)
  queue.isHoldingBack = true
  yield* awaitChange(queue, waitMs)
  queue.isHoldingBack = false
})

/** A job goes back if its worker has left during the claim. */
const handOut = Effect.fnUntraced(function* (
  { nowMs, outcomes }: Node,
  { claims, idle, share }: Queue,
  { claim }: Candidates,
  limit: number
) {
  if (idle.size === 0) return
  const all = yield* claim(Math.min(idle.size, limit))
  if (all.length > 0) yield* claims.awaitClaim(all[0]!)
  const beganMs = nowMs()
  const surplus: Array<Held> = []
  for (const held of all) {
    const [worker] = idle
    if (worker === undefined) surplus.push(held)
    else {
      idle.delete(worker)
      worker.held = held
      worker.beganMs = beganMs
      share.began()
      Deferred.doneUnsafe(worker.served, Exit.succeed(held))
    }
  }
  yield* Effect.forEach(surplus, outcomes.giveBack, { concurrency: "unbounded", discard: true })
}, Effect.uninterruptible)

const dispatch = Effect.fnUntraced(function* (node: Node, queue: Queue) {
  while (queue.idle.size > 0) {
    // Lets the other workers arrive whose outcomes were stored by the same entry.
    yield* Effect.yieldNow
    const exit = yield* Effect.exit(retryTransient(Effect.suspend(() => round(node, queue))))
    if (Exit.isFailure(exit))
      for (const worker of Array.from(queue.idle)) {
        queue.idle.delete(worker)
        Deferred.doneUnsafe(worker.served, Exit.failCause(exit.cause))
      }
  }
  queue.isDispatching = false
})

/** A job that may have crashed its node starts alone (WF13). Its trial lasts until the scope closes. */
const awaitTrial = Effect.fnUntraced(function* ({ outcomes, trials }: Node, job: Job) {
  const [started, ended] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  yield* Effect.addFinalizer(() => ended.open)
  const write = (changes: Parameters<Outcomes["update"]>[1]) =>
    Effect.suspend(() =>
      Effect.orElseSucceed(
        ended.isOpen() ? Effect.succeed(false) : outcomes.update(job, changes),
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

/** Tells each share which jobs of its queue have a claim. */
const followClaims = (queues: ReadonlyMap<string, Queue>) => {
  tellSimulator({ wakeWorkers: () => queues.forEach(({ claims }) => claims.changed.openUnsafe()) })
  return followJobs({
    onChange: ({ after, before, id }) => {
      const job = after?.document as Job | undefined
      if (before !== undefined) queues.get((before.document as Job).queue)?.share.claimed.delete(id)
      if (job?.claim !== undefined) queues.get(job.queue)?.share.claimed.add(id)
    },
    onMissed: () => queues.forEach(({ share }) => share.claimed.clear())
  })
}

/** Builds the store's `take`. When the scope of a take closes, its exit is stored as the outcome of the job. */
export const makeTake = Effect.fnUntraced(function* (
  claimsOf: (name: string, hash: string) => QueueClaims,
  outcomes: Outcomes,
  trials: Trials
) {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)
  const node = { database: yield* Database, outcomes, trials, nowMs }
  const fork = yield* FiberSet.makeRuntime()
  const queues = new Map<string, Queue>()
  yield* followClaims(queues)
  const signer = yield* makeSigner(outcomes)

  const awaitJob = (queue: Queue, options: TakeOptions, scope: Scope.Scope) => {
    const { claims, idle, share } = queue
    const worker: Worker = { served: Deferred.makeUnsafe() }
    const leave = () => void (idle.delete(worker) && idle.size === 0 && claims.changed.openUnsafe())
    const finalizer = Scope.addFinalizerExit(scope, (exit) => {
      leave()
      if (worker.held === undefined) return Effect.void
      share.ended(worker.beganMs!, nowMs())
      signer.ended(worker.held.job)
      return outcomes.finish(worker.held, exit, options)
    })
    return Effect.flatMap(finalizer, () => {
      idle.add(worker)
      if (queue.isHoldingBack) claims.changed.openUnsafe()
      if (!queue.isDispatching) {
        queue.isDispatching = true
        fork(dispatch(node, queue))
      }
      return Deferred.await(worker.served)
    }).pipe(Effect.onInterrupt(() => Effect.sync(leave)))
  }

  return Effect.fnUntraced(function* (hash: string, given: TakeOptions) {
    const options = { ...given, ...(yield* currentConsumer) }
    if (!queues.has(hash)) {
      const [claims, share] = [claimsOf(given.name, hash), new JobShare()]
      queues.set(hash, {
        claims,
        share,
        idle: new Set(),
        isDispatching: false,
        isHoldingBack: false
      })
    }
    const queue = queues.get(hash)!
    queue.claims.use(options)
    while (true) {
      const attempt = yield* Scope.fork(yield* Effect.scope)
      const held = yield* awaitJob(queue, options, attempt)
      const { job } = held
      if (job.isWithdrawn !== true && refusalOf(job, options) === undefined) {
        if (isSuspect(job)) yield* Scope.provide(awaitTrial(node, job), attempt)
        const isHeld = yield* outcomes.isStillHeld(held)
        if (isHeld && (yield* queue.claims.mayStart(held))) {
          if ((options.quickTakeover ?? true) === true) signer.began(job)
          yield* noteTaken(outcomes.jobOf(held), outcomes.awaitLoss(held, options))
          held.isTaken = true
          return { ...itemOf(job), attempts: job.attempts }
        }
        held.isUnstarted = isHeld
      }
      yield* Scope.close(attempt, Exit.interrupt())
    }
  })
})
