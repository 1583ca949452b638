/** Assembles Effect's `PersistedQueueStore`: `offer` is in `offers.ts`, and `take` in `dispatcher.ts`. */
import * as Clock from "effect/Clock"
import { SecureRandom } from "effect/crypto/SecureRandom"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as PersistedQueue from "effect/persistence/PersistedQueue"
import * as Schema from "effect/Schema"
import * as Latch from "effect/Latch"
import { Database } from "@distri/database/node/Database"
import { guardWrite } from "@distri/rpc/calls/isolation"
import { strictPayload } from "@distri/rpc/service/strictJson"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import { CloudNode } from "@distri/core/CloudNode"
import { NodeRequests } from "@distri/features/node/NodeRequests"
import type { Trials } from "../leases/trials.ts"
import * as GroupCommit from "../storage/groupCommit.ts"
import type { CheckQuota } from "../storage/quota.ts"
import { notAhead } from "../storage/retentionClock.ts"
import { withCurrentJob } from "./consumer.ts"
import { makeTake } from "./dispatcher.ts"
import { keepLinesMoving } from "./keys.ts"
import { makeOffer, makeOperationsOfOffer, refuseEndlessDelay } from "./offers.ts"
import * as Outcomes from "./outcomes.ts"
import * as Position from "./pure/Position.ts"
import type { JobRetention } from "./retention.ts"
import * as Scheduler from "./scheduler.ts"
import { hashOfQueue } from "./stored.ts"
import { watchSigners } from "./takeover.ts"
import { makeHasLapsed } from "./usedIds.ts"
import { type Job, Jobs, retryTransient } from "../storage/collections.ts"
import { follow } from "./changes.ts"
import { createIndexes, QueueClaims } from "./claims.ts"
import { Controls } from "./controls.ts"
import * as ControlsView from "./controlsView.ts"

type Store = PersistedQueue.PersistedQueueStore["Service"]

const mapToQueueError = <A, E extends Error, R>(effect: Effect.Effect<A, E, R>) =>
  Effect.mapError(
    effect,
    (cause) => new PersistedQueue.PersistedQueueError({ message: cause.message, cause })
  )

interface Options {
  readonly leaseMs: number
  readonly keepMs: number
  readonly checkQuota: CheckQuota
  readonly jobRetention: JobRetention
  readonly trials: Trials
}

export const make = Effect.fnUntraced(function* (options: Options) {
  const { checkQuota, jobRetention, keepMs, leaseMs, trials } = options
  const { host } = yield* Database
  let position = 0
  const nextPosition = () => (position = Position.next(position, host!.current().index))
  const operationsOfOffer = makeOperationsOfOffer(checkQuota, nextPosition, yield* SecureRandom)
  // The workers have a group of their own, so that no renewal waits behind a flood of offers.
  const outcomes = yield* Outcomes.make(leaseMs, yield* GroupCommit.make, nextPosition)
  const upkeep = yield* GroupCommit.make
  yield* keepLinesMoving(upkeep)
  const { claimsOf, controller } = yield* makeQueues(outcomes, leaseMs)
  yield* Scheduler.start(controller, operationsOfOffer)
  const take = yield* makeTake(claimsOf, outcomes, trials)
  const findSigned = yield* watchSigners(outcomes, leaseMs)
  const wakeWaiting = yield* Outcomes.makeWakeWaiting
  /** The names of the queues that this node has used, by hash. The jobs of an earlier release have only that. */
  const names = new Map<string, string>()

  const deleteOlder = (state: "completed" | "failed", age = Duration.infinity) =>
    Duration.isFinite(age)
      ? Effect.flatMap(Clock.currentTimeMillis, (ms) =>
          jobRetention.deleteJobs(
            state,
            notAhead(ms, host!.current().time) - Duration.toMillis(age)
          )
        )
      : Effect.void

  const hasLapsed = makeHasLapsed(keepMs, () => host!.current().time)
  const offer = yield* makeOffer(operationsOfOffer, hasLapsed)
  const store = PersistedQueue.PersistedQueueStore.of({
    offer: (job) => mapToQueueError(offer(job)),
    take: Effect.fnUntraced(function* (options) {
      // Refuses a take inside a mutation.
      yield* guardWrite(() => Effect.void)
      const queue = hashOfQueue(options.name)
      if (!names.has(queue)) {
        names.set(queue, options.name)
        yield* wakeWaiting(queue)
        yield* findSigned(queue)
      }
      return yield* take(queue, options)
    }, mapToQueueError),
    cleanup: ({ failedTimeToLive, timeToLive }) =>
      mapToQueueError(
        Effect.andThen(
          deleteOlder("completed", timeToLive),
          deleteOlder("failed", failedTimeToLive)
        )
      )
  })
  return {
    store,
    hasLapsed,
    operationsOfOffer,
    controller,
    names: names as ReadonlyMap<string, string>
  }
})

/** The factory, whose queues carry a value as a call does (FN30), and its store. A program that takes from the store itself gets JSON without marks. */
export const layer = (store: Store, schemas: Map<string, Schema.Top>) =>
  Layer.merge(
    Layer.effect(
      PersistedQueue.PersistedQueueFactory,
      PersistedQueue.makeFactory.pipe(
        Effect.provideService(PersistedQueue.PersistedQueueStore, store),
        Effect.map((factory) => ({
          make: (options) => {
            schemas.set(options.name, Schema.make(options.schema.ast))
            const schema = strictPayload(options.schema) as unknown as typeof options.schema
            return Effect.map(factory.make({ ...options, schema }), (queue) => ({
              ...withCurrentJob(queue),
              offer: (value, given) =>
                Effect.andThen(
                  refuseEndlessDelay(options.name, given?.delay),
                  queue.offer(value, given)
                )
            }))
          }
        }))
      )
    ),
    Layer.succeed(PersistedQueue.PersistedQueueStore, {
      ...store,
      take: (options) =>
        Effect.map(store.take(options), (job) => ({
          ...job,
          element: JsonMarks.withoutMarks(job.element)
        }))
    })
  )

const { collection } = Jobs

/** Creates the `QueueClaims` of this node's queues, and passes on to each the changes of its jobs and controls. */
const makeQueues = Effect.fnUntraced(function* ({ hold }: Outcomes.Outcomes, leaseMs: number) {
  const [database, { node: self }] = [yield* Database, yield* CloudNode]
  const controller = yield* ControlsView.make
  const process = (yield* NodeRequests).processes?.self
  const node = {
    process,
    controller,
    database,
    hold,
    leaseMs,
    self,
    newClaim: (yield* SecureRandom).ulid
  }
  const [byQueue, byName] = [new Map<string, QueueClaims>(), new Map<string, QueueClaims>()]

  controller.view.listeners.add((name, stopped) => {
    for (const claims of name === undefined ? byName.values() : [byName.get(name)])
      claims?.onControlChange(stopped)
  })
  // The offering node may be the only one that runs. A consumer that starts later finds the lanes by the indexes.
  const hasSeenLane = Latch.makeUnsafe()
  yield* Effect.andThen(hasSeenLane.await, retryTransient(createIndexes(database))).pipe(
    Effect.ignore,
    Effect.forkScoped
  )
  // One follower for both collections, so that no plan sees a claim's document without its jobs.
  yield* follow([collection, Controls.collection], {
    onVersion: controller.follower.onVersion,
    onChange: (change) => {
      if (change.collection !== collection) return controller.follower.onChange(change)
      const job = (change.after ?? change.before)!.document as Job
      if (job.lane !== undefined) hasSeenLane.openUnsafe()
      byQueue.get(job.queue)?.onJobChange(change, job)
    },
    onMissed: () => {
      for (const claims of byQueue.values()) claims.onMissed()
      controller.follower.onMissed()
    }
  })

  const claimsOf = (name: string, queue: string): QueueClaims => {
    const claims = new QueueClaims(node, name, queue)
    byQueue.set(queue, claims)
    byName.set(name, claims)
    return claims
  }
  return { controller, claimsOf }
})
