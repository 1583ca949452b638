/** Starts runs and waits for their results: for a caller, and for a parent, whose journal records its children. */
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import { ShardGroup } from "effect/cluster/ClusterSchema"
import type { EntityId } from "effect/cluster/EntityId"
import type { Sharding } from "effect/cluster/Sharding"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import type * as Schedule from "effect/Schedule"
import * as Workflow from "effect/workflow/Workflow"
import type { Encoded } from "effect/workflow/WorkflowEngine"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { ResultUnreadable, RunCancelled, WorkDeleted } from "../errors/ClusterError.ts"
import { isDuplicate, toJson } from "../storage/collections.ts"
import { Cancellation } from "../storage/currentWork.ts"
import { entityOfRun } from "../storage/envelopes.ts"
import type { CheckQuota } from "../storage/quota.ts"
import * as Transaction from "../storage/transaction.ts"
import { checkSamePayload, dieOfSharedKey, hashOfPayload } from "../storage/usedKeys.ts"
import { orDie, type Write } from "./callers.ts"
import type { Pass } from "./pass.ts"
import { refuseIfRaced } from "./races.ts"
import { type Replay, retryMs } from "./replay.ts"
import type { Scheduler } from "./scheduler.ts"
import { giveWay } from "./rivals.ts"
import * as Steps from "./steps.ts"
import * as Store from "./store.ts"
import { codecsOf } from "../storage/values.ts"
import { awaitInMemory } from "./waits.ts"

export interface Options {
  readonly store: Store.Store
  readonly scheduler: Scheduler
  readonly checkQuota: CheckQuota
  readonly write: Write
  readonly getShardId: Sharding["Service"]["getShardId"]
  /** Those whose runs this node may execute. */
  readonly shardGroups: ReadonlyArray<string>
}

type Start = Parameters<Encoded["execute"]>[1] & {
  readonly workflow: Workflow.Any
  readonly _id: string
}

const hasEnded = ({ ended }: Store.Run) => ended !== undefined

const dieOfDeletion = (workflow: Workflow.Any, id: string) =>
  Effect.die(new WorkDeleted({ what: `the run ${id} of ${workflow._tag}` }))

const resultOf = (store: Store.Store, workflow: Workflow.Any, run: Store.Run) =>
  Effect.flatMap(store.textOf(run, "result"), (text) =>
    text === undefined ? dieOfDeletion(workflow, run.id) : codecsOf(workflow).result.parse(text)
  )

/** For a caller outside a run, which cannot wait for another release. */
export const resultOrDie = (store: Store.Store, workflow: Workflow.Any, run: Store.Run) =>
  resultOf(store, workflow, run).pipe(
    Effect.mapError(({ message: issue }) => new ResultUnreadable({ what: workflow._tag, issue })),
    Effect.orDie
  )

/** Starts the run unless it exists, and waits for its result unless that is discarded. */
export const execute = (
  options: Options,
  workflow: Workflow.Any,
  given: Parameters<Encoded["execute"]>[1]
) => {
  const start = { ...given, workflow, _id: entityOfRun(workflow._tag, given.executionId) }
  if (given.parent !== undefined)
    return Steps.inPlace((place) =>
      refuseIfRaced("child workflow", workflow._tag, executeChild(options, place, start))
    )
  const added = add(options, start)
  return given.discard ? added : Effect.andThen(added, awaitResult(options, start))
}

const additionOf = Effect.fnUntraced(function* (
  { getShardId, scheduler, shardGroups }: Options,
  { _id, executionId: id, payload, workflow }: Start,
  parents: ReadonlyArray<string>
) {
  const name = workflow._tag
  const text = yield* Effect.orDie(textOfPayload(workflow, payload))
  const { entries, fields } = Store.placeText(_id, "payload", text)
  const group = Context.get(workflow.annotations, ShardGroup)(id as EntityId)
  const now = yield* Clock.currentTimeMillis
  const trace = Tracing.toTraceparent(Tracing.spanOf(yield* Effect.context<never>()))
  const run = Store.addRun({
    _id,
    workflow: name,
    id,
    shard: getShardId(id as EntityId, group).toString(),
    state: "running",
    claim: shardGroups.includes(group) ? scheduler.claimFor(name) : null,
    at: 0,
    startedAt: now,
    now,
    signals: 0,
    parents,
    ...fields,
    ...(trace !== undefined && { trace })
  })
  return { operations: [run, ...entries.map(Store.addStep)], length: text.length }
})

const add = Effect.fnUntraced(function* (options: Options, start: Start) {
  const { checkQuota, store, write } = options
  const exists = Effect.map(store.getRun(start._id), (found) => found !== undefined)
  const buffered = yield* Transaction.bufferedWrites
  const room = yield* Effect.result(checkQuota(false))
  // Otherwise the write itself detects a duplicate.
  if (buffered !== undefined || room._tag === "Failure") {
    const earlier = findAddition(buffered, start)
    if (earlier !== undefined) {
      const text = yield* Effect.orDie(textOfPayload(start.workflow, start.payload))
      return yield* checkSamePayload(earlier, Store.placeText(start._id, "payload", text).fields)
    }
    if (yield* exists) return yield* checkKey(options, start)
    yield* orDie(Effect.fromResult(room))
  }
  const { length, operations } = yield* additionOf(options, start, [])
  const written = yield* Effect.result(write(operations, length))
  if (written._tag === "Success") return
  // A full database refuses even a duplicate.
  const { failure } = written
  if (isDuplicate(failure) || (failure._tag === "DatabaseFull" && (yield* exists)))
    return yield* checkKey(options, start)
  yield* orDie(Effect.fail(failure))
})

/** For a run that exists already. The start would do nothing, and its result would be that of another's payload. */
const checkKey = Effect.fnUntraced(function* ({ store }: Options, start: Start) {
  const { _id, executionId, payload, workflow } = start
  const run = (yield* store.getRun(_id))?.document
  if (run !== undefined && (yield* hasOtherPayload(store, run, workflow, payload)))
    yield* dieOfSharedKey(workflow._tag, executionId, !start.discard)
})

const findAddition = (writes: Effect.Success<typeof Transaction.bufferedWrites>, { _id }: Start) =>
  writes
    ?.flatMap((each) => (each._tag === "AddDocument" ? [each.document as Store.Run] : []))
    .find((document) => document._id === _id)

const awaitResult = Effect.fnUntraced(function* ({ scheduler, store }: Options, start: Start) {
  const { _id, executionId, workflow } = start
  const ended = scheduler.awaitRun(_id, hasEnded)
  const schedule = workflow.suspendedRetrySchedule as Schedule.Schedule<unknown> | undefined
  // The caller does not poll. A schedule of its own only says when it gives up.
  const giveUp = (after: Schedule.Schedule<unknown>) =>
    scheduler
      .awaitRun(_id, ({ state }) => state === "suspended")
      .pipe(
        Effect.andThen(Effect.ignore(Effect.repeat(Effect.void, after))),
        Effect.andThen(Effect.die(`${workflow._tag}.execute: suspendedRetrySchedule exhausted`))
      )
  const run = yield* schedule === undefined ? ended : Effect.raceFirst(ended, giveUp(schedule))
  if (run === undefined) return yield* dieOfDeletion(workflow, executionId)
  if (run.state !== "cancelled") return yield* resultOrDie(store, workflow, run)
  const why = Cancellation.context(new RunCancelled({ workflow: workflow._tag, executionId }))
  return new Workflow.Complete({ exit: Exit.failCause(Cause.annotate(Cause.interrupt(), why)) })
})

const entryOf = (replay: Replay, { _id: child, detached = false }: Start) =>
  Store.stepId(replay.run._id, "c", detached ? Store.detached(child) : child)

const executeChild = Effect.fnUntraced(function* (
  options: Options,
  place: Steps.Place,
  start: Start
) {
  const { instance, replay } = place
  const { pass, underWay } = replay
  const entry = entryOf(replay, start)
  if (pass !== undefined) yield* pass.admit(entry)
  else if (!replay.steps.has(entry)) yield* underWay.during(Steps.beforeNewStep(place))
  if (!start.discard) {
    const once = underWay.during(awaitChild(options, place, start))
    let result = yield* once
    if (result._tag === "Suspended" && (yield* awaitInMemory(place, start._id)))
      result = yield* once
    if (result._tag === "Suspended") return result
    yield* giveWay(options.store, place)
    yield* Steps.hand(place, entry)
    replay.awaitedChildren.delete(entry)
    return result
  }
  const isAdopted = yield* underWay.during(adopt(options, place, start))
  if (isAdopted) yield* giveWay(options.store, place)
  return yield* isAdopted ? Steps.hand(place, entry) : Workflow.suspend(instance)
})

const awaitChild = Effect.fnUntraced(function* (
  options: Options,
  place: Steps.Place,
  start: Start
) {
  const { _id, executionId, workflow } = start
  const { isInActivity, replay } = place
  const { pass } = replay
  const entry = entryOf(replay, start)
  // Effect then lets the activities beside the child end.
  if (!(yield* adopt(options, place, start))) return Steps.suspended
  if (pass !== undefined) yield* recallChild(options, replay, pass, start)
  else if (!isInActivity && !Steps.isCompensating(replay)) replay.awaitedChildren.add(entry)
  replay.missed.set(_id, undefined)
  const child = yield* options.scheduler.awaitRun(_id, ({ state }) => state !== "running")
  if (child === undefined) return yield* dieOfDeletion(workflow, executionId)
  if (!hasEnded(child)) return Steps.suspended
  replay.missed.delete(_id)
  if (replay.steps.get(entry)?.isLate && replay.run.cancel === undefined && pass === undefined)
    yield* Steps.hesitate
  const result = resultOf(options.store, workflow, child)
  return (yield* replay.orHalt(`the child ${workflow._tag}`, result)) ?? Steps.suspended
})

/** Returns when a pass may have the result of the child. Only one that has completed is worth a pass of its own. */
const recallChild = Effect.fnUntraced(function* (
  { store }: Options,
  replay: Replay,
  pass: Pass,
  start: Start
) {
  const entry = entryOf(replay, start)
  const child = (yield* store.getRun(start._id))?.document
  if (child?.state !== "completed") pass.reach(entry)
  if (child !== undefined && hasEnded(child)) return yield* pass.admit(entry, child)
  replay.awaitedChildren.add(entry)
  return yield* pass.park
})

/** Starts or joins the child, and records that in the parent's journal, in one write. False if the parent stops. */
const adopt = Effect.fnUntraced(function* (options: Options, place: Steps.Place, start: Start) {
  const { checkQuota, scheduler, store } = options
  const { replay } = place
  const { _id: child, detached = false, discard, executionId, workflow } = start
  const parent = detached ? Store.detached(replay.run._id) : replay.run._id
  const _id = entryOf(replay, start)
  const name = `${workflow._tag}/${executionId}`
  while (!replay.isHalted) {
    if (replay.steps.has(_id)) return true
    const found = (yield* store.getRun(child))?.document
    if (found !== undefined && !found.parents?.includes(parent)) yield* checkKey(options, start)
    if (found === undefined && Steps.isCancelled(place)) break
    if (found === undefined && !discard) yield* Steps.refuseInTransaction(`the child ${name}`)
    if (found === undefined && !(yield* Effect.isSuccess(checkQuota(true)))) {
      yield* Effect.sleep(retryMs)
      continue
    }
    const [from, startedAt] = [scheduler.version(), yield* Clock.currentTimeMillis]
    const step = {
      _id,
      kind: "child",
      name,
      child,
      from,
      startedAt,
      ...(Steps.isCompensating(replay) && { isCompensation: true }),
      ...(place.isInActivity && { isNested: true })
    } as const
    const { length, operations } =
      found === undefined ? yield* additionOf(options, start, [parent]) : joiningOf(found, parent)
    const writes = [...operations, Store.putStep(step)]
    const buffered = found === undefined ? yield* Transaction.bufferedWrites : undefined
    if (buffered !== undefined) {
      if (findAddition(buffered, start) === undefined) buffered.push(...writes)
      return true
    }
    // Otherwise the child could start after its parent has looked for it.
    const written = yield* replay.write(writes, length).pipe(
      Effect.map(() => replay.steps.set(_id, step)),
      Effect.result,
      Effect.uninterruptible
    )
    if (written._tag === "Failure" && !isDuplicate(written.failure)) yield* Effect.sleep(retryMs)
  }
  return false
})

/** A child that has ended wakes nobody, and any number of runs may share it. So it does not list them. */
const joiningOf = (child: Store.Run, parent: string) => ({
  length: 0,
  operations: hasEnded(child) ? [] : [Store.updateRun(child._id, { addToSet: { parents: parent } })]
})

// Notices that the key of a run comes again with another payload, as when two tenants have an order 1001 (WF76).

const textOfPayload = Effect.fnUntraced(function* (workflow: Workflow.Any, payload: object) {
  const json = yield* codecsOf(workflow).strictPayload.encode(payload)
  return yield* toJson(`the request Workflow/${workflow._tag}.run`, json)
})

/** False if it cannot tell: 0.6.0 has shrunk the run, or this release cannot read its payload. */
const hasOtherPayload = Effect.fnUntraced(
  function* (store: Store.Store, run: Store.Run, workflow: Workflow.Any, payload: object) {
    const stored = yield* store.textOf(run, "payload")
    const given = yield* textOfPayload(workflow, payload)
    if (stored === undefined) return run.hash !== undefined && run.hash !== hashOfPayload(given)
    if (stored === given) return false
    // An earlier release may have written the same value otherwise.
    const value = yield* codecsOf(workflow).payload.parse(stored)
    return (yield* textOfPayload(workflow, value)) !== given
  },
  Effect.orElseSucceed(() => false)
)
