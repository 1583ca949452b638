/** What all kinds of steps share: where they run, that each has a name of its own, and how one is stored. */
import type { WriteError } from "@distri/database/protocol/DatabaseError"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { StepNameReused } from "../errors/ClusterError.ts"
import { IsInActivity } from "../storage/currentWork.ts"
import * as Transaction from "../storage/transaction.ts"
import { CurrentReplay, describe, type Replay } from "./replay.ts"
import * as Store from "./store.ts"
import { isClosed } from "../storage/effectInternals.ts"

/** Where a step runs. In an activity or a race, `instance` is not that of the replay. */
export interface Place {
  readonly replay: Replay
  readonly instance: WorkflowInstance["Service"]
  readonly isInActivity: boolean
}

export const suspended = new Workflow.Suspended({})

export const inPlace = <A, E, R>(use: (place: Place) => Effect.Effect<A, E, R>) =>
  Effect.withFiber(({ context }) =>
    use({
      replay: Context.getUnsafe(context, CurrentReplay),
      instance: Context.getUnsafe(context, WorkflowInstance),
      isInActivity: Context.get(context, IsInActivity)
    })
  )

/** A cancelled run is replayed only to find its compensations. None of those begins while an earlier one waits. */
export const isCancelled = ({ instance, replay }: Place): boolean =>
  isCompensating(replay)
    ? replay.instance.suspended
    : replay.run.cancel !== undefined && !instance.interrupted

export const isCompensating = ({ instance }: Replay): boolean => isClosed(instance.scope)

/** The activities that its last owner had under way have left no trace, and may have had their effect. */
const hasCrashed = ({ pass, run }: Replay) => run.crashes !== undefined && pass === undefined

/**
 * Notes that the body gets the result of the entry `id`. Nothing may wait between this and the body. After a crash,
 * a result that `mayEndOthers` lets their activities start again first.
 */
export const hand = (
  { isInActivity, replay }: Place,
  id: string,
  mayEndOthers = false
): Effect.Effect<void> =>
  Effect.withFiber(({ currentOpCount }) => {
    if (isInActivity) return Effect.void
    if (isCompensating(replay)) {
      replay.compensations.lastResult = id
      return Effect.void
    }
    const meet = Effect.sync(() => {
      replay.compensations.meet(id)
      replay.pass?.meet(id)
    })
    const yields = currentOpCount >= replay.opsBeforeYield || (mayEndOthers && hasCrashed(replay))
    return yields ? Effect.andThen(Effect.yieldNow, meet) : meet
  })

/**
 * Gives a replay the time to meet the failure or timeout that has ended this branch before. Otherwise the branch
 * would get further than it did, and the run could take another path.
 */
export const hesitate = Effect.sleep("1 second")

/** Before a step that the journal lacks. A stored result may be about to end its branch. */
export const beforeNewStep = ({ isInActivity, replay }: Place): Effect.Effect<void> => {
  if (isInActivity || isCompensating(replay) || replay.run.cancel !== undefined) return Effect.void
  if (replay.isUndoing) return hesitate
  const isReplaying = replay.compensations.met.size < replay.steps.size
  return isReplaying && !hasCrashed(replay) ? Effect.yieldNow : Effect.void
}

export const refuseInTransaction = Effect.fnUntraced(function* (what: string) {
  if ((yield* Transaction.bufferedWrites) === undefined) return
  yield* Transaction.discard
  return yield* Effect.die(
    new Error(
      `a transactional activity cannot wait for ${what}; move the sleep, activity, child workflow or message out of it, between two activities`
    )
  )
})

/** Refuses a name that the body or a compensation has used (WF16). Steps inside activities are not tracked. */
export const once = <A, E, R>(
  { instance, replay }: Place,
  name: string,
  attempt: number | "sleep" | "race",
  step: Effect.Effect<A, E, R>
): Effect.Effect<A, E, R> => {
  const { compensations, instance: root, names, run } = replay
  // A race works on a copy of the instance, which shares its sets. Races may share a sleep as their deadline.
  const isTracked =
    attempt === "sleep"
      ? instance === root
      : instance.completedDeferreds === root.completedDeferreds
  if (!isTracked) return step
  const key = `${attempt}/${name}`
  if (replay.pass !== undefined) {
    if (replay.steps.get(Store.stepId(run._id, "a", key))?.kind === "activity") names.recall(key)
    return step
  }
  const user = compensations.running
  if (!names.take(key, user)) {
    const error = new StepNameReused({ workflow: run.workflow, step: name })
    return Effect.andThen(Effect.logError(error.message), run.isLenient ? step : Effect.die(error))
  }
  // A step that was cut short, as by a timeout, may be awaited again.
  return Effect.onInterrupt(step, () => Effect.sync(() => names.release(key, user)))
}

/** Adds `step` to the journal, together with `writes`. False if the database refuses that. */
export const record = (
  store: Store.Store,
  replay: Replay,
  step: Store.Step,
  writes: ReadonlyArray<SingleOperation> = []
): Effect.Effect<boolean> => {
  const earlier = replay.steps.get(step._id)?.committed
  const operation =
    earlier === undefined
      ? Store.addStep(step)
      : Store.putStep(step, { replace: step, if: { committed: earlier } })
  const keep = (stored: Store.Step) => {
    replay.steps.set(step._id, stored)
    return true
  }
  const onRefusal = Effect.fnUntraced(function* (error: WriteError) {
    if (!replay.holdsClaim) {
      replay.cut()
      return false
    }
    // An earlier try of this write may have taken effect.
    const stored = yield* store.getStep(step._id)
    const isStored =
      stored !== undefined && (earlier === undefined || stored.committed?.join() !== earlier.join())
    if (isStored) return keep(stored)
    yield* Effect.logError(
      `in ${describe(replay.run)}, "${step.name}" runs again: ${error.message}`
    )
    yield* Effect.interruptible(Effect.sleep("500 millis"))
    return false
  })
  // The size of a user's writes is unknown, so they take an entry of their own if the group is refused.
  return replay
    .write([...writes, operation], step.exit?.length ?? 0)
    .pipe(
      Effect.matchEffect({ onSuccess: () => Effect.succeed(keep(step)), onFailure: onRefusal }),
      Effect.uninterruptible
    )
}
