/**
 * Gives each call to the engine that has its run (WF41).
 *
 * A run leaves Effect's store in the same write that adds it to the journal. So a call that looks there first, and
 * then into the journal, cannot miss it.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { WorkDeleted } from "../../ClusterError.ts"
import { entityOfInstance, type Instance } from "../storage/currentWork.ts"
import { racePrefix } from "../storage/effectInternals.ts"
import { entityOfRun } from "../storage/envelopes.ts"
import { CurrentReplay } from "../workflows/replay.ts"
import type { UnreadableRuns } from "./engine.ts"
import type { Switch } from "../workflows/handover.ts"
import type { Importer } from "./importRuns.ts"
import { movingCause } from "./runTable.ts"

type Engine = WorkflowEngine["Service"]

interface Options {
  readonly handover: Switch
  readonly importer: Importer
  readonly unreadable: UnreadableRuns
  /** The workflows that this node has given to Effect's engine. */
  readonly registered: Set<string>
}

/** The run of Effect's engine in which a fiber works. */
const oldRunOf = (context: Context.Context<never>): Instance | undefined =>
  Context.getOrUndefined(context, CurrentReplay) === undefined
    ? Context.getOrUndefined(context, WorkflowInstance)
    : undefined

/** As if it could not be read (WF12), the run starts nothing, compensates nothing, and is stored as suspended. */
const holdIfSwitched = ({ handover, unreadable }: Options, run: Instance): boolean => {
  if (handover.isMade()) unreadable.set(entityOfInstance(run), movingCause)
  return handover.isMade()
}

export const route = (old: Engine, journal: Engine, options: Options): Engine => {
  const { handover, importer, registered } = options

  const inRun = <A, E, R>(use: (engine: Engine) => Effect.Effect<A, E, R>) =>
    Effect.withFiber<A, E, R>(({ context }) => {
      const run = registered.size === 0 ? undefined : oldRunOf(context)
      if (run === undefined) return use(journal)
      holdIfSwitched(options, run)
      return use(old)
    })
  const onBoth = Effect.fnUntraced(function* (use: (engine: Engine) => Effect.Effect<void>) {
    if (!importer.isDone()) yield* use(old)
    if (handover.isMade()) yield* use(journal)
  })

  const routed: Engine = {
    register: Effect.fnUntraced(function* (workflow, body) {
      // A run of the journal may start, signal or cancel one that has not moved yet.
      yield* journal.register(workflow, (payload, id) =>
        Effect.provideService(body(payload, id), WorkflowEngine, routed)
      )
      if (handover.isMade()) return
      registered.add(workflow._tag)
      yield* old.register(workflow, (payload, id) => untilSwitch(options, () => body(payload, id)))
    }),
    execute: routeExecute(old, journal, options),
    poll: Effect.fnUntraced(function* (workflow, id) {
      const result = importer.isDone() ? Option.none() : yield* old.poll(workflow, id)
      return Option.isNone(result) && handover.isMade() ? yield* journal.poll(workflow, id) : result
    }),
    interrupt: (workflow, id) => onBoth((engine) => engine.interrupt(workflow, id)),
    interruptUnsafe: (workflow, id) => onBoth((engine) => engine.interruptUnsafe(workflow, id)),
    resume: (workflow, id) => onBoth((engine) => engine.resume(workflow, id)),
    // The first signal wins, so it goes where the earlier ones are.
    deferredDone: Effect.fnUntraced(function* (deferred, signal) {
      // The next replay must find the outcome of a race, and a pass must send nothing (WF77).
      const replay = Option.getOrUndefined(yield* Effect.serviceOption(CurrentReplay))
      const isOfReplay = replay && (replay.pass || signal.deferredName.startsWith(racePrefix))
      const isOld =
        !isOfReplay &&
        !importer.isDone() &&
        (!handover.isMade() ||
          (yield* importer.isOld(entityOfRun(signal.workflowName, signal.executionId))))
      yield* (isOld ? old : journal).deferredDone(deferred, signal)
    }),
    activityExecute: (activity, attempt) =>
      inRun((engine) => engine.activityExecute(activity, attempt)),
    deferredResult: (deferred) => inRun((engine) => engine.deferredResult(deferred)),
    scheduleClock: (workflow, options) => inRun((engine) => engine.scheduleClock(workflow, options))
  }
  return routed
}

/** After the switch no replay begins. No run fails either: the import may have taken what it has waited for. */
const untilSwitch = <A, E, R>(options: Options, body: () => Effect.Effect<A, E, R>) =>
  WorkflowInstance.use((run) =>
    holdIfSwitched(options, run)
      ? Workflow.suspend(run)
      : Effect.onError(body(), () => Effect.sync(() => holdIfSwitched(options, run)))
  )

const routeExecute =
  (old: Engine, journal: Engine, options: Options): Engine["execute"] =>
  (workflow, start) => {
    const { handover, importer } = options
    const isMoved = (defect: unknown) => defect instanceof WorkDeleted && handover.isMade()
    const onJournal = Effect.suspend(() => journal.execute(workflow, start))
    const onOld = Effect.suspend(() => old.execute(workflow, start))

    const afterSwitch = Effect.withFiber(({ context }) => {
      if (importer.isDone()) return onJournal
      const id = entityOfRun(workflow._tag, start.executionId)
      const isChild = Context.getOrUndefined(context, CurrentReplay) !== undefined
      if (!start.discard || isChild) return Effect.andThen(importer.awaitImport(id), onJournal)
      return Effect.flatMap(importer.isOldRun(id), (isOld) => (isOld ? onOld : onJournal))
    })

    const asChildOf = (parent: Instance) => {
      const stop = Effect.suspend(() => {
        holdIfSwitched(options, parent)
        return Workflow.suspend(parent)
      })
      if (handover.isMade()) return stop
      return Effect.catchDefect(onOld, (defect) => (isMoved(defect) ? stop : Effect.die(defect)))
    }

    return Effect.withFiber(({ context }) => {
      const parent = oldRunOf(context)
      if (parent === undefined && handover.isMade()) return afterSwitch
      if (start.discard) return onOld
      if (parent !== undefined) return asChildOf(parent)
      // A caller that waits follows its run into the journal.
      const untilMoved = Effect.asSome(onOld).pipe(
        Effect.catchDefect((defect) => (isMoved(defect) ? Effect.succeedNone : Effect.die(defect))),
        Effect.raceFirst(Effect.as(handover.made, Option.none()))
      )
      return Effect.flatMap(untilMoved, (result) =>
        Option.isSome(result) ? Effect.succeed(result.value) : afterSwitch
      )
    })
  }
