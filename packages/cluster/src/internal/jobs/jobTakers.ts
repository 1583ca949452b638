/** The `take` of a worker: it waits at the desk of its queue (`jobDesks.ts`), and decides whether its job may start. */
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Scope from "effect/Scope"
import type { Flow, QueueFlow } from "./flow.ts"
import type { Trials } from "../leases/trials.ts"
import { currentConsumer, noteTaken } from "./consumer.ts"
import {
  type Claims,
  historyOf,
  isSuspect,
  itemOf,
  refusalOf,
  type TakeOptions
} from "./outcomes.ts"
import { makeDesks, type Taker } from "./dispatcher.ts"
import type { Held } from "./leases.ts"
import { makeSigner } from "./takeover.ts"

export const makeTake = Effect.fnUntraced(function* (claims: Claims, flows: Flow, trials: Trials) {
  const desks = yield* makeDesks(claims, trials)
  const signer = yield* makeSigner(claims)

  /** When `scope` closes, its exit is stored as the outcome of the job. */
  const awaitJob = (queue: string, flow: QueueFlow, options: TakeOptions, scope: Scope.Scope) => {
    const taker: Taker = { served: Deferred.makeUnsafe() }
    const finalizer = Scope.addFinalizerExit(scope, (exit) => {
      desks.leave(queue, taker)
      taker.onEnd?.()
      if (taker.held === undefined) return Effect.void
      signer.ended(taker.held.job)
      return claims.finish(taker.held, exit, options)
    })
    return Effect.flatMap(finalizer, () => {
      desks.join(queue, flow, taker)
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
    const flow = flows.of(given.name, queue)
    flow.use(options)
    while (true) {
      const attempt = yield* Scope.fork(yield* Effect.scope)
      const held = yield* awaitJob(queue, flow, options, attempt)
      const { job } = held
      if (job.isWithdrawn !== true && refusalOf(job, options) === undefined) {
        if (isSuspect(job)) yield* Scope.provide(awaitTrial(held), attempt)
        const isHeld = yield* claims.isStillHeld(held)
        if (isHeld && (yield* flow.mayStart(held))) {
          if (options.quickTakeover !== false) signer.began(job)
          yield* noteTaken(claims.jobOf(held), claims.awaitLoss(held, options))
          return { ...itemOf(job), attempts: job.attempts }
        }
        held.isUnstarted = isHeld
      }
      yield* Scope.close(attempt, Exit.interrupt())
    }
  })
})
