/**
 * What a replay waits for: signals, which Effect calls deferreds, and durable sleeps. A sleep is one write.
 *
 * A branch suspends its run only if no other is in a step. Until then it waits in memory, so that its signal,
 * child or deadline needs no replay, which would start the activities of the others again (WF79).
 */
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import type { DurableClock } from "effect/workflow/DurableClock"
import type * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as Workflow from "effect/workflow/Workflow"
import { isEffectsDeferred, racePrefix } from "../storage/effectInternals.ts"
import { shorten } from "../storage/envelopes.ts"
import * as Transaction from "../storage/transaction.ts"
import { nameNextRace } from "./races.ts"
import type { Replay } from "./replay.ts"
import * as Rivals from "./rivals.ts"
import { headStartMs, withLost } from "./signals.ts"
import * as Steps from "./steps.ts"
import * as Store from "./store.ts"
import { parseExit } from "../storage/values.ts"

type Deferred = DurableDeferred.AnyWithProps

interface Options {
  readonly store: Store.Store
  readonly version: () => number
}

/** Builds the engine's `deferredResult` and `scheduleClock`. */
export const make = ({ store, version }: Options) => {
  const sleep = Effect.fnUntraced(function* (replay: Replay, { deferred, duration }: DurableClock) {
    const transaction = yield* Transaction.WriteBuffer
    if (transaction.isOpen) transaction.hasSlept = true
    const { name } = deferred
    const _id = sleepIdOf(replay, name)
    if (replay.pass !== undefined && !replay.steps.has(_id)) return yield* replay.pass.park
    const startedAt = yield* Clock.currentTimeMillis
    const endedAt = Math.min(Store.never, Math.ceil(startedAt + Duration.toMillis(duration)))
    const step = {
      _id,
      kind: "sleep",
      name: shorten(name),
      from: version(),
      startedAt,
      endedAt
    } as const
    while (!replay.steps.has(_id) && !replay.isHalted) yield* Steps.record(store, replay, step)
  })

  return {
    deferredResult: (deferred: Deferred) =>
      Steps.inPlace((place) =>
        deferred.name.startsWith(racePrefix)
          ? Steps.once(
              place,
              deferred.name.slice(racePrefix.length),
              "race",
              read(store, place, deferred)
            )
          : read(store, place, deferred)
      ),
    scheduleClock: (_: Workflow.Any, { clock }: { readonly clock: DurableClock }) =>
      Steps.inPlace((place) =>
        Steps.once(
          place,
          clock.name,
          "sleep",
          place.replay.underWay.during(sleep(place.replay, clock))
        )
      )
  }
}

const read = Effect.fnUntraced(function* (
  store: Store.Store,
  place: Steps.Place,
  deferred: Deferred
) {
  const { instance, replay } = place
  const { pass, underWay } = replay
  const { name } = deferred
  const id = Store.stepId(replay.run._id, "s", name)
  const isRace = name.startsWith(racePrefix)
  const entry = deadlineOf(replay, name) === Store.never ? id : sleepIdOf(replay, name)
  if (isRace && pass?.reopens(id) === true) return Option.none()
  if (pass !== undefined) yield* pass.admit(entry)
  const fiber = yield* Effect.fiber
  const signal = isEffectsDeferred(name) ? undefined : id
  if (signal !== undefined) replay.waiters.set(fiber, id)
  const once = underWay.during(readOnce(store, replay, deferred, id))
  let exit = yield* once
  if (exit === undefined && !isRace) {
    if (pass !== undefined) return yield* pass.park
    if (signal !== undefined) yield* Rivals.add(replay, fiber, id)
    if (yield* awaitInMemory(place, id, deadlineOf(replay, name))) exit = yield* once
    if (exit === undefined) yield* park(replay, id, name)
  }
  if (exit !== undefined && instance !== replay.instance && !place.isInActivity && !pass) {
    // The other branches of its race begin, so that their signals count as lost. One that has come beats a sleep.
    const mayLose = entry !== id && replay.run.signals > 0
    yield* underWay.during(mayLose ? Effect.sleep(headStartMs) : Effect.yieldNow)
    yield* Rivals.giveWay(store, place, signal)
  }
  if (replay.isHalted) return yield* Workflow.suspend(instance)
  if (exit === undefined) {
    if (isRace) nameNextRace(fiber, Store.shortId(id))
    return Option.none()
  }
  if (signal !== undefined && !pass && replay.received.size < Store.rememberedMax)
    replay.received.add(Store.shortId(id))
  if (!pass) yield* Rivals.endLead(replay, id)
  yield* Steps.hand(place, entry, true)
  replay.waiters.delete(fiber)
  return Option.some(exit)
})

const readOnce = Effect.fnUntraced(function* (
  store: Store.Store,
  replay: Replay,
  deferred: Deferred,
  id: string
) {
  const { name } = deferred
  // Before the read, so that no signal falls in between.
  if (!name.startsWith(racePrefix)) replay.missed.set(id, name)
  if (replay.lost.size > 0 && !replay.pass && replay.lost.delete(Store.shortId(id)))
    yield* Effect.orElseSucceed(replay.write([], 0, withLost(replay)), () => replay.cut())
  const signal = yield* store.getStep(id)
  const exit = yield* signal === undefined
    ? Effect.succeed(deadlineOf(replay, name) <= replay.run.now ? Exit.void : undefined)
    : replay.orHalt(`the deferred ${name}`, parseExit(deferred, signal.exit!))
  if (exit !== undefined) replay.missed.delete(id)
  return exit
})

const sleepIdOf = (replay: Replay, name: string) => Store.stepId(replay.run._id, "t", name)

/** `never` if the deferred `name` is no sleep. */
const deadlineOf = (replay: Replay, name: string): number =>
  replay.steps.get(sleepIdOf(replay, name))?.endedAt ?? Store.never

/** True if the signal or child `id` has come, or the deadline. False as soon as the run can suspend. */
export const awaitInMemory = Effect.fnUntraced(function* (
  { isInActivity, replay }: Steps.Place,
  id: string,
  deadline = Store.never
) {
  const { underWay } = replay
  // An activity that waits starts over, and until then is under way itself.
  if (isInActivity) return false
  while (!replay.isHalted) {
    // A branch that has just got a result needs a moment to ask for its next step.
    for (let turn = 0; turn < 2 && underWay.isIdle; turn++) yield* Effect.yieldNow
    const change = underWay.nextChange()
    if (replay.arrived.has(id)) return true
    if (underWay.isIdle) break
    const now = yield* Clock.currentTimeMillis
    // So that no replay finds the sleep pending again.
    if (deadline <= now)
      return yield* underWay.during(Effect.isSuccess(replay.write([], 0, { max: { now } })))
    yield* deadline === Store.never ? change : Effect.timeoutOption(change, deadline - now)
  }
  return false
})

/** The branch suspends. Another may keep the run from doing so, and then the run is preempted. */
const park = Effect.fnUntraced(function* (replay: Replay, id: string, name: string) {
  const deadline = deadlineOf(replay, name)
  replay.parked.add(id)
  replay.wakeAt = Math.min(replay.wakeAt, deadline)
  if (deadline !== Store.never)
    yield* replay.wakeAfter(deadline - (yield* Clock.currentTimeMillis), id, name)
})
