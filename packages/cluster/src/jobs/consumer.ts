/** Tells the handler of a job which job it runs. Effect's queue passes on only its id and its attempts. */
import type { SingleOperation } from "@distri/store/command/Command"
import * as Cause from "effect/Cause"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type { PersistedQueue } from "effect/persistence/PersistedQueue"
import type { WorkflowEngine } from "effect/workflow/WorkflowEngine"
import { ResultUnreadable } from "../errors/ClusterError.ts"
import type { Job } from "../storage/collections.ts"
import { type ClaimedJob, CurrentJob, JobLost } from "../storage/currentWork.ts"
import { limitsRunning, type Policy } from "./policy.ts"

/** The options of `consume` that the store needs. Effect's queue passes none on. */
export interface Consumer {
  readonly interruptible?: boolean | undefined
  readonly quickTakeover?: boolean | "always" | undefined
  readonly policy?: Policy
  /** The group of a job that was offered without one. */
  readonly groupOfJob?: (job: Job) => Effect.Effect<string | undefined>
  /** Fails if this release cannot give the job to `onFailed`. */
  readonly decode?: ((job: Job) => Effect.Effect<unknown, Error>) | undefined
  /** Commits `ending`, which marks the job as failed, with the program's writes. Fails if the program does. */
  readonly onFailed?:
    | ((
        job: ClaimedJob,
        error: unknown,
        ending: ReadonlyArray<SingleOperation>
      ) => Effect.Effect<void, unknown>)
    | undefined
}

type Engine = WorkflowEngine["Service"]

/** The worker of a `DurableQueue` signals any defect to its run. A job that is lost or waits has no result yet (WF67, WF12). */
export const withoutLostJobs = (engine: Engine): Engine => ({
  ...engine,
  deferredDone: (deferred, signal) => {
    const defect = Exit.isFailure(signal.exit) && Cause.squash(signal.exit.cause)
    return defect instanceof JobLost || defect instanceof ResultUnreadable
      ? Effect.die(defect)
      : engine.deferredDone(deferred, signal)
  }
})

interface Slot {
  readonly consumer: Consumer
  job?: ClaimedJob
  awaitLoss?: Effect.Effect<void>
}

/** Carries the consumer to the store's `take`, and the job from there to the handler. */
const Taken = Context.Reference<Slot | undefined>("@distri/cluster/Taken", {
  defaultValue: () => undefined
})

export const currentConsumer = Effect.map(Taken, (taken): Consumer => taken?.consumer ?? {})

/** The store calls this with the job that its `take` returns. */
export const noteTaken = (job: ClaimedJob, awaitLoss: Effect.Effect<void>) =>
  Effect.map(Taken, (taken) => void Object.assign(taken ?? {}, { job, awaitLoss }))

/** A handler ends with its claim if another job may then take its key (WF24), its debounced id (WF116) or its slot (WF95). */
const whileClaimed = <A, E, R>(
  handler: Effect.Effect<A, E, R>,
  { awaitLoss, consumer, job }: Slot
) => {
  const hasSlot = consumer.policy !== undefined && limitsRunning(consumer.policy)
  const isExclusive = job?.key !== undefined || job?.deadline !== undefined
  if (!isExclusive && !hasSlot && consumer.interruptible !== true) return handler
  const stop = Effect.flatMap(awaitLoss!, () =>
    Effect.die(new Error("the job was cancelled, or its worker could not renew its lease"))
  )
  return Effect.raceFirst(handler, stop)
}

/** What `withCurrentJob` adds to `take`. */
export type TakeFor = <E>(
  handler: (value: unknown, info: { id: string; attempts: number }) => Effect.Effect<void, E>,
  consumer: Consumer
) => Effect.Effect<void, unknown>

/** The queue, with `CurrentJob` around the handlers of its `take`. */
export const withCurrentJob = <A, R>(queue: PersistedQueue<A, R>): PersistedQueue<A, R> => ({
  ...queue,
  take: (handler, consumer: Consumer = {}) =>
    Effect.suspend(() => {
      const taken: Slot = { consumer }
      return queue
        .take((value, info) =>
          Effect.provideService(whileClaimed(handler(value, info), taken), CurrentJob, taken.job)
        )
        .pipe(Effect.provideService(Taken, taken))
    })
})
