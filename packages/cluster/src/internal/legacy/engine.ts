/**
 * Wraps Effect's workflow engine. A run whose stored results this release cannot read is suspended, and not
 * failed (WF12). A step name cannot be used twice (WF16). A caller learns that its run was cancelled (WF17), and
 * never starts again a run that was deleted while it waited (WF10).
 */
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Workflow from "effect/workflow/Workflow"
import { type WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { ResultUnreadable, RunCancelled, StepNameReused, WorkDeleted } from "../../ClusterError.ts"
import { ownPayload } from "../storage/ownPayload.ts"
import { retryTransient } from "../storage/collections.ts"
import {
  Cancellation,
  currentInstance,
  entityOfInstance,
  type Instance
} from "../storage/currentWork.ts"
import { racePrefix } from "../storage/effectInternals.ts"
import { entityOfRun, shorten } from "../storage/envelopes.ts"
import type { MessageReads } from "../entities/messageReads.ts"
import { CurrentTransaction } from "../storage/transaction.ts"
import { outcomeOf, primaryKeyOfRun } from "./envelopes.ts"
import * as ExactValues from "./exactValues.ts"
import type { Runs } from "./runs.ts"

type Engine = WorkflowEngine["Service"]

/** The runs that have just met a result that they cannot read, with the cause. The storage takes them out. */
export type UnreadableRuns = Map<string, string>

/** The deferreds that the current replay of a run has found empty. The storage takes them out. */
export type Awaited = Map<string, ReadonlyArray<string>>

const awaitsMax = 20

const noteAwait = (awaited: Awaited, name: string) =>
  Effect.map(WorkflowInstance, (instance) => {
    const entity = entityOfInstance(instance)
    awaited.set(
      entity,
      [...new Set([...(awaited.get(entity) ?? []), shorten(name)])].slice(0, awaitsMax)
    )
  })

/** The defect of a step is part of its result, so a `SchemaError` of `read` itself comes from decoding. */
const orWait = <A, E, R>(
  unreadable: UnreadableRuns,
  what: string,
  read: Effect.Effect<A, E, R>,
  suspended: A
) =>
  Effect.flatMap(WorkflowInstance, (instance) =>
    // Such a run starts nothing more, not even compensations if it is cancelled.
    unreadable.size > 0 && unreadable.has(entityOfInstance(instance))
      ? Effect.succeed(suspended)
      : Effect.catchDefect(read, (defect) => {
          if (!Schema.isSchemaError(defect)) return Effect.die(defect)
          const { message } = new ResultUnreadable({ what, issue: defect.message })
          unreadable.set(entityOfInstance(instance), message)
          return Effect.succeed(suspended)
        })
  )

/** A run that will be replayed must not compensate now. Effect skips the finalizers of an abandoned one. */
const holdFinalizers = (unreadable: UnreadableRuns) =>
  WorkflowInstance.use((instance) =>
    unreadable.size > 0 && unreadable.has(entityOfInstance(instance))
      ? Scope.addFinalizer(
          instance.scope,
          Effect.sync(() => void (instance.abandoned = true))
        )
      : Effect.void
  )

const findRun = (reads: MessageReads, workflow: Workflow.Any, executionId: string) =>
  Effect.orDie(retryTransient(reads.byPrimaryKey(primaryKeyOfRun(workflow._tag, executionId))))

const replyOfRun = Effect.fnUntraced(function* (
  reads: MessageReads,
  workflow: Workflow.Any,
  executionId: string
) {
  const request = Option.getOrUndefined(yield* findRun(reads, workflow, executionId))
  return request && Option.getOrUndefined(yield* Effect.orDie(reads.lastReplyOf(request)))
})

/** Effect's own would decode the result without its marks. */
const poll = Effect.fnUntraced(function* (
  reads: MessageReads,
  workflow: Workflow.Any,
  executionId: string
) {
  const reply = yield* replyOfRun(reads, workflow, executionId)
  if (reply?._tag !== "WithExit") return Option.none()
  const exit = yield* Schema.decodeUnknownEffect(ExactValues.exitOfRun(workflow))(reply.exit)
  return Option.some(yield* exit)
}, Effect.orDie)

const explainInterruption = Effect.fnUntraced(function* <E>(
  reads: MessageReads,
  workflow: Workflow.Any,
  executionId: string,
  cause: Cause.Cause<E>
) {
  const reply = yield* replyOfRun(reads, workflow, executionId)
  if (outcomeOf(reply).state !== "cancelled") return yield* Effect.failCause(cause)
  const cancellation = new RunCancelled({ workflow: workflow._tag, executionId })
  return yield* Effect.failCause(Cause.annotate(cause, Cancellation.context(cancellation)))
})

/** As in Effect. */
const defaultPolling = Schedule.min([Schedule.exponential(200, 1.5), Schedule.spaced(30_000)])

interface Options {
  readonly reads: MessageReads
  readonly runs: Runs
  readonly unreadable: UnreadableRuns
  readonly awaited: Awaited
}

/** Effect's caller sends the request of a suspended run again after each delay. */
const pollingOf = (
  { reads, runs }: Pick<Options, "reads" | "runs">,
  workflow: Workflow.Any,
  executionId: string,
  schedule = defaultPolling
) =>
  Schedule.modifyDelay(
    schedule,
    Effect.fnUntraced(function* ({ duration }) {
      const ended = runs.awaitEnd(entityOfRun(workflow._tag, executionId))
      yield* Effect.timeoutOption(Effect.delay(ended, "10 millis"), duration)
      if (Option.isSome(yield* findRun(reads, workflow, executionId))) return 0
      return yield* Effect.die(
        new WorkDeleted({ what: `the run ${executionId} of ${workflow._tag}` })
      )
    })
  )

export const guard = (engine: Engine, { awaited, reads, runs, unreadable }: Options): Engine => {
  const names = makeStepNames(reads)

  return {
    ...engine,
    register: (workflow, execute) =>
      engine.register(workflow, (payload, executionId) =>
        Effect.andThen(names.begin, () => execute(ownPayload(workflow, payload), executionId)).pipe(
          Effect.ensuring(holdFinalizers(unreadable))
        )
      ),
    execute: (workflow, options) => {
      const { executionId, suspendedRetrySchedule: given } = options
      const suspendedRetrySchedule = pollingOf(
        { reads, runs },
        workflow,
        executionId,
        given as never
      )
      return Effect.catchCause(
        engine.execute(workflow, { ...options, suspendedRetrySchedule }),
        (cause) =>
          Cause.hasInterruptsOnly(cause)
            ? explainInterruption(reads, workflow, executionId, cause)
            : Effect.failCause(cause)
      )
    },
    activityExecute: (activity, attempt) =>
      names.use(
        activity.name,
        attempt,
        orWait(
          unreadable,
          `the step ${activity.name}`,
          engine.activityExecute(ExactValues.activity(activity), attempt),
          new Workflow.Suspended({})
        )
      ),
    deferredResult: (deferred) => {
      const { name } = deferred
      const read = orWait(
        unreadable,
        `the deferred ${name}`,
        engine.deferredResult(ExactValues.deferred(deferred)),
        Option.none()
      )
      if (!name.startsWith(racePrefix))
        return Effect.tap(read, (result) =>
          Option.isNone(result) ? noteAwait(awaited, name) : Effect.void
        )
      // Without a result, Effect would run the race again.
      return Effect.tap(names.use(name.slice(racePrefix.length), "race", read), () =>
        WorkflowInstance.use((instance) =>
          unreadable.has(entityOfInstance(instance)) ? Workflow.suspend(instance) : Effect.void
        )
      )
    },
    deferredDone: (deferred, options) =>
      engine.deferredDone(ExactValues.deferred(deferred), options),
    poll: (workflow, executionId) => poll(reads, workflow, executionId) as never,
    scheduleClock: (workflow, options) =>
      Effect.flatMap(CurrentTransaction, (transaction) => {
        if (transaction.isOpen) transaction.hasSlept = true
        return names.use(options.clock.name, "sleep", engine.scheduleClock(workflow, options))
      })
  }
}

/** Tracks the names that one replay of a run has used. Activities inside activities are not tracked. */
const makeStepNames = (reads: MessageReads) => {
  const usedBy = new WeakMap<object, Set<string>>()

  const refuse = Effect.fnUntraced(function* ({ executionId, workflow }: Instance, step: string) {
    const error = new StepNameReused({ workflow: workflow._tag, step })
    yield* Effect.logError(error.message)
    // A run of an earlier release may be past this step already. Failing now would undo what it has done since.
    if (Option.getOrUndefined(yield* findRun(reads, workflow, executionId))?.run !== undefined)
      return yield* Effect.die(error)
  })

  return {
    begin: Effect.map(WorkflowInstance, (instance) =>
      usedBy.set(instance, new Set()).set(instance.completedDeferreds, new Set())
    ),
    use: <A, E, R>(
      name: string,
      attempt: number | "sleep" | "race",
      step: Effect.Effect<A, E, R>
    ) =>
      Effect.flatMap(currentInstance, (instance): Effect.Effect<A, E, R> => {
        // A race works on a copy of the instance, which shares its sets. Races may share a sleep as their deadline.
        const used =
          instance && usedBy.get(attempt === "sleep" ? instance : instance.completedDeferreds)
        const key = `${attempt}/${name}`
        if (used === undefined) return step
        if (used.has(key)) return Effect.andThen(refuse(instance!, name), step)
        used.add(key)
        // A step that was cut short, as by a timeout, may be awaited again.
        return Effect.onInterrupt(step, () => Effect.sync(() => used.delete(key)))
      })
  }
}
