/** Runs the activities of a replay. An activity is one write, after it has run and before the body goes on. */
import type { SingleOperation } from "@distri/store/command/Command"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import { WithTransaction } from "effect/cluster/ClusterSchema"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { MaxOpsBeforeYield } from "effect/Scheduler"
import type * as Schema from "effect/Schema"
import { Supervisor } from "effect/Supervisor"
import type { Mutable } from "effect/Types"
import type * as Activity from "effect/workflow/Activity"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { toJson } from "../storage/collections.ts"
import { IsBlock, IsInActivity } from "../storage/currentWork.ts"
import { hasFinalizers, sleepPrefix } from "../storage/effectInternals.ts"
import { hashOfWrites, shorten } from "../storage/envelopes.ts"
import type { CheckQuota } from "../storage/quota.ts"
import type { Ownership } from "../leases/runnerStorage.ts"
import * as Transaction from "../storage/transaction.ts"
import { advance, withoutHttpGuard } from "./determinism.ts"
import { refuseIfRaced } from "./races.ts"
import { CurrentStep, describe, type Replay, retryMs } from "./replay.ts"
import { giveWay } from "./rivals.ts"
import * as Steps from "./steps.ts"
import * as Store from "./store.ts"
import { graceMs } from "./underWay.ts"
import { encodeExit, parseExit, withSecrets } from "../storage/values.ts"
import { awaitInMemory } from "./waits.ts"

type AnyActivity = Activity.Activity<Schema.Codec<unknown, unknown>, Schema.Codec<unknown, unknown>>

/** The entry of an activity that runs. */
type Start = Mutable<Store.Step>

interface Options {
  readonly store: Store.Store
  readonly ownership: Ownership
  readonly checkQuota: CheckQuota
  readonly version: () => number
}

/** The writes of a transactional activity. */
interface Buffer {
  readonly operations: Array<SingleOperation>
  isOpen: boolean
  hasSlept: boolean
}

const committedMax = 1000

/** Builds the engine's `activityExecute`. */
export const make = ({ checkQuota, ownership, store, version }: Options) => {
  const execute = Effect.fnUntraced(function* (
    place: Steps.Place,
    activity: AnyActivity,
    attempt: number,
    _id: string
  ) {
    const { isInActivity, replay } = place
    const { name } = activity
    const kind = Steps.isCompensating(replay) ? "compensation" : "activity"
    yield* awaitTurn(place, _id)
    while (!replay.isHalted) {
      const text = replay.steps.get(_id)?.exit
      if (text !== undefined) {
        const exit = yield* replay.orHalt(`the step ${name}`, parseExit(activity, text))
        return exit === undefined ? Steps.suspended : new Workflow.Complete({ exit })
      }
      if (replay.pass !== undefined) return yield* replay.pass.park
      if (Steps.isCancelled(place)) break
      yield* Steps.refuseInTransaction(`the activity "${name}"`)
      if (!ownership.isLeaseLive() || !(yield* Effect.isSuccess(checkQuota(true)))) {
        yield* Effect.sleep(retryMs)
        continue
      }
      // A suspension runs the finalizers of the body, and a step among them is not due yet.
      if (replay.instance.suspended || place.instance.suspended)
        yield* Effect.interruptible(Effect.void)
      const startedAt = yield* Clock.currentTimeMillis
      const start: Start = { _id, kind, name: shorten(name), attempt, from: version(), startedAt }
      if (isInActivity) start.isNested = true
      const suspension = yield* runApart(store, place, activity, start)
      if (suspension !== undefined) return suspension
    }
    return Steps.suspended
  })

  return (activity: AnyActivity, attempt: number) =>
    Steps.inPlace((place) => {
      const { run, underWay } = place.replay
      const _id = Store.stepId(run._id, "a", `${attempt}/${activity.name}`)
      const step = underWay.during(execute(place, activity, attempt, _id))
      const named = Steps.once(place, activity.name, attempt, step)
      return Effect.tap(refuseIfRaced("step", activity.name, named), (result) =>
        Effect.withFiber((fiber): Effect.Effect<unknown> => {
          if (result._tag !== "Complete") return awaitInMemory(place, _id)
          advance(fiber, place.replay.steps.get(_id)!)
          const hand = Steps.hand(place, _id, Exit.isFailure(result.exit))
          return Effect.andThen(giveWay(store, place), hand)
        })
      )
    })
}

/** Waits until the body may have the stored result of the activity `id`, or may start it. */
const awaitTurn = (place: Steps.Place, id: string): Effect.Effect<void> => {
  const { interrupted, pass, steps, underWay } = place.replay
  if (pass !== undefined) return pass.admit(id)
  // The body asks again, as after a timeout, and so has given up the earlier execution.
  if (interrupted.has(id)) {
    underWay.interrupt((running) => running.id === id && !running.isBlock)
    return underWay.awaitEnd(id)
  }
  const step = steps.get(id)
  if (step === undefined) return Steps.beforeNewStep(place)
  if (step.isLate !== true || place.replay.run.cancel === "now") return Effect.void
  return Effect.onInterrupt(Steps.hesitate, () => Effect.sync(() => interrupted.add(id)))
}

/** Performs the activity in a fiber that an interruption of this branch does not reach (WF77). */
const runApart = (store: Store.Store, place: Steps.Place, activity: AnyActivity, start: Start) => {
  const { instance, isInActivity, replay } = place
  const isBlock = Context.get(activity.annotations, IsBlock)
  let isGivenUp = false
  const leave = (fiber: Fiber.Fiber<unknown>) => {
    const isSuspending = replay.instance.suspended
    if (replay.isHalted || (isSuspending && instance === replay.instance)) return Effect.void
    if (isInActivity || start.name.startsWith(sleepPrefix)) return Fiber.interrupt(fiber)
    start.isLate = !isSuspending
    replay.interrupted.add(start._id)
    const giveUp = Effect.suspend(() => ((isGivenUp = true), Fiber.interrupt(fiber)))
    const watch = Effect.flatMap(Effect.timeoutOption(Fiber.await(fiber), graceMs), (exit) =>
      exit._tag === "None" ? giveUp : Effect.void
    )
    return isBlock ? Effect.void : Effect.asVoid(Effect.forkDetach(watch))
  }
  const performing = Effect.onInterrupt(perform(store, place, activity, start), () =>
    isGivenUp ? listAsFailed(store, replay, start) : Effect.void
  )
  return replay.underWay.start({ id: start._id, isBlock }, performing).pipe(
    Effect.flatMap((fiber) =>
      Effect.onInterrupt(Effect.interruptible(Fiber.join(fiber)), () => leave(fiber))
    ),
    Effect.uninterruptible
  )
}

/** Like an activity that has failed, it has no result to compensate (WF124). No replay reads this entry. */
const listAsFailed = Effect.fnUntraced(function* (
  store: Store.Store,
  replay: Replay,
  start: Store.Step
) {
  const defect = `it was interrupted ${graceMs / 1000} s after its branch had ended, and nothing compensates it; let it end sooner, as with Effect.timeout inside the activity`
  yield* Effect.logError(`in ${describe(replay.run)}, "${start.name}" has failed: ${defect}`)
  yield* Steps.record(store, replay, {
    ...start,
    _id: Store.stepId(replay.run._id, "x", `${start.startedAt}/${start.name}`),
    kind: "activity",
    endedAt: yield* Clock.currentTimeMillis,
    exit: JSON.stringify({ _tag: "Failure", cause: [{ _tag: "Die", defect }] })
  })
})

/** Runs the activity once. Returns its suspension. Otherwise the journal has its result, unless that was refused. */
const perform = Effect.fnUntraced(function* (
  store: Store.Store,
  { instance, replay }: Steps.Place,
  activity: AnyActivity,
  start: Store.Step
) {
  const isOpen = Context.get(activity.annotations, WithTransaction)
  const buffer: Buffer = { operations: [], isOpen, hasSlept: false }
  const own = WorkflowInstance.initial(instance.workflow, instance.executionId)
  own.interrupted = instance.interrupted
  const context = WorkflowInstance.context(own).pipe(
    Context.add(Transaction.WriteBuffer, buffer),
    Context.add(CurrentStep, start),
    Context.add(IsInActivity, true),
    Context.add(MaxOpsBeforeYield, replay.opsBeforeYield),
    Context.add(Supervisor, replay.definition.supervisor)
  )
  let hasAddedFinalizer = false
  const execution = Effect.tap(activity.execute, () =>
    Effect.sync(() => (hasAddedFinalizer = hasFinalizers(own.scope)))
  )
  const result = yield* Workflow.intoResult(execution).pipe(
    Effect.provideContext(context),
    withoutHttpGuard,
    Effect.onExit(() => Effect.sync(() => void (buffer.isOpen = false)))
  )
  // A block of `transact` has committed its result with its writes.
  const block = replay.steps.get(start._id)
  if (block?.exit !== undefined) {
    if (hasAddedFinalizer) yield* markBlock(replay, block)
    return undefined
  }
  if (result._tag === "Suspended")
    return (yield* suspend(store, replay, start, buffer, result)) ? result : undefined
  const { exit, writes } = yield* serialize(activity, result.exit, unwritten(replay, start, buffer))
  const step: Start = { ...start, exit, endedAt: yield* Clock.currentTimeMillis }
  if (hasAddedFinalizer) step.hasLostFinalizer = true
  if ((yield* Steps.record(store, replay, step, writes)) && hasAddedFinalizer) replay.halt()
  return undefined
})

const markBlock = Effect.fnUntraced(function* (replay: Replay, block: Store.Step) {
  const set = { hasLostFinalizer: true }
  yield* Effect.ignore(replay.write([Store.putStep(block, { set })], 0))
  replay.steps.set(block._id, { ...block, ...set })
  replay.halt()
})

/** A result that does not fit its schema, or is too large, becomes a defect, and its writes are dropped (WF6). */
const serialize = (
  activity: AnyActivity,
  exit: Exit.Exit<unknown, unknown>,
  writes: ReadonlyArray<SingleOperation>
) => {
  const toText = (each: typeof exit) =>
    Effect.flatMap(encodeExit(activity, each), (json) =>
      toJson(`a result of ${activity.name}`, withSecrets(json, each))
    )
  return Effect.matchCauseEffect(toText(exit), {
    onSuccess: (text) => Effect.succeed({ exit: text, writes }),
    onFailure: (cause) =>
      Effect.map(Effect.orDie(toText(Exit.die(Cause.squash(cause)))), (text) => ({
        exit: text,
        writes: []
      }))
  })
}

/**
 * A suspended activity runs again from its start (WF4). Its writes before a sleep are put off. Those before another
 * wait commit, since they may be what ends it. False if the database refuses them.
 */
const suspend = Effect.fnUntraced(function* (
  store: Store.Store,
  replay: Replay,
  start: Store.Step,
  buffer: Buffer,
  { cause }: Workflow.Suspended
) {
  const writes = unwritten(replay, start, buffer)
  if (writes.length === 0 || replay.isHalted) return true
  if (cause === undefined)
    yield* Effect.logError(
      `in ${describe(replay.run)}, the transactional activity "${start.name}" ${buffer.hasSlept ? "sleeps durably" : "suspends"}, and so runs again from its start; move the sleep, deferred or child workflow out of it, between two activities`
    )
  if (buffer.hasSlept) return true
  const earlier = replay.steps.get(start._id)?.committed ?? []
  const committed = [...earlier, ...writes.map((each) => hashOfWrites([each]))].slice(-committedMax)
  return yield* Steps.record(store, replay, { ...start, committed }, writes)
})

/** Leaves out the writes that the activity committed when it suspended. */
const unwritten = ({ steps }: Replay, { _id }: Store.Step, { operations }: Buffer) => {
  const committed = steps.get(_id)?.committed?.slice()
  if (committed === undefined) return operations
  return operations.filter((write) => {
    const at = committed.indexOf(hashOfWrites([write]))
    if (at >= 0) committed.splice(at, 1)
    return at < 0
  })
}
