/**
 * Stores a signal in the journal of its run, and wakes that. The first signal of a name wins, and any other fails (WF136).
 *
 * The outcome of a race is stored as a signal too. With it, the run notes the signals that have lost. Each of the two
 * writes is refused if the other has come first, so no signal succeeds and then loses to a timeout (WF137).
 */
import { enclosing } from "@distri/core/functions/node/LocalMutations"
import * as JsonMarks from "@distri/core/rpc/codec/jsonMarks"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type * as DurableDeferred from "effect/workflow/DurableDeferred"
import { hasReason, isDuplicate, retryTransient, toJson } from "../storage/collections.ts"
import { interruptSignal, jobPrefix, racePrefix } from "../storage/effectInternals.ts"
import { entityOfRun, shorten } from "../storage/envelopes.ts"
import type { CheckQuota } from "../storage/quota.ts"
import * as Transaction from "../storage/transaction.ts"
import { orDie, type Write } from "./callers.ts"
import type { Pass } from "./pass.ts"
import { isPartOf } from "./races.ts"
import { bodyOf, CurrentReplay, type Replay, retryMs } from "./replay.ts"
import { hand, inPlace } from "./steps.ts"
import * as Store from "./store.ts"
import { graceMs } from "./underWay.ts"
import { encodeExit, withSecrets } from "../storage/values.ts"

interface Options {
  readonly store: Store.Store
  readonly checkQuota: CheckQuota
  readonly write: Write
  readonly version: () => number
}

interface Signal {
  readonly workflowName: string
  readonly executionId: string
  readonly deferredName: string
  readonly exit: Exit.Exit<unknown, unknown>
}

/** A branch that signals its own run may end its race, and so goes on before one that awaits the signal (WF64). */
export const headStartMs = 10
/** A run remembers so many signals that have lost. */
const lostMax = 1000
/** A batch has 100 operations, and each loser takes two. */
const losersMax = 40

export const withLost = ({ lost }: Replay): Store.Changes => ({
  set: { lost: [...lost].slice(-lostMax) }
})

/** Builds the engine's `deferredDone`. */
export const make = ({ checkQuota, store, version, write }: Options) =>
  Effect.fnUntraced(function* (deferred: DurableDeferred.AnyWithProps, signal: Signal) {
    const { deferredName: name, executionId, workflowName } = signal
    const run = entityOfRun(workflowName, executionId)
    const _id = Store.stepId(run, "s", name)
    const replay = Option.getOrUndefined(yield* Effect.serviceOption(CurrentReplay))
    if (replay?.pass !== undefined) return yield* inPass(replay, replay.pass, _id, deferred, signal)
    if (name === interruptSignal)
      return yield* retryTransient(write(Store.cancellationOf(run, "safe")))
    yield* refuseIfEnclosed(name)
    const isInternal = replay?.run._id === run || name.startsWith(jobPrefix)
    const first = yield* store.getStep(_id)
    if (first !== undefined && isInternal) return
    const exit = yield* Effect.orDie(textOf(deferred, signal))
    const check = Effect.suspend(() =>
      isInternal ? Effect.undefined : checkEffect(store, signal, exit)
    )
    if (first !== undefined) return void (yield* check)
    const startedAt = yield* Clock.currentTimeMillis
    const setOnInsert = {
      kind: "signal",
      name: shorten(name),
      exit,
      from: version(),
      startedAt
    } as const
    const writes = [Store.putStep({ _id, ...setOnInsert }, { setOnInsert }), Store.wake([run])]

    const isBuffered = (yield* Transaction.bufferedWrites) !== undefined
    if (replay?.run._id === run) {
      if (isBuffered) return yield* write(writes)
      const isAwaited = replay.missed.delete(_id)
      replay.isWoken ||= isAwaited
      for (const [fiber, id] of replay.waiters) if (id === _id) replay.waiters.delete(fiber)
      // The outcome of a race is a step of its run, which a stale owner must not store.
      const written = Effect.flatMap(endWaits(store, replay, name), ({ changes, checks }) =>
        replay.write([...checks, ...writes], exit.length, changes)
      )
      // If a signal has come just now, the next replay decides the race again.
      yield* Effect.match(replay.underWay.during(written), {
        onSuccess: () => {},
        onFailure: (error) => (isDuplicate(error) ? replay.halt() : replay.cut())
      })
      if (isAwaited) yield* replay.wakeAfter(headStartMs, _id, name)
      if (name.startsWith(racePrefix)) yield* inPlace((place) => hand(place, _id))
      return
    }
    yield* Effect.retry(checkQuota(true), Schedule.spaced(retryMs))
    // The run may start later, or never.
    const mark = Store.markOrphan({ _id: run, id: executionId, workflow: workflowName }, startedAt)
    const asOrphan = retryTransient(write([...writes, mark], exit.length))
    if (isBuffered) return yield* Effect.andThen(check, asOrphan)
    const exists = Store.updateRun(run, {
      inc: { signals: 1 },
      ...(!isInternal && { if: { ended: null, lost: { $ne: Store.shortId(_id) } } })
    })
    const send = retryTransient(write([exists, ...writes], exit.length)).pipe(
      Effect.catchIf(hasReason("DocumentNotFound"), () => asOrphan),
      Effect.catchIf(hasReason("ConditionFailed"), () => Effect.void)
    )
    yield* Effect.repeat(Effect.andThen(send, check), { while: (may) => may === "may be sent" })
  }, orDie)

/** Ends the waits of the race that this fiber has run, if `name` is its outcome. Returns what to store with that. */
const endWaits = Effect.fnUntraced(function* (store: Store.Store, replay: Replay, name: string) {
  const { lost, missed, waiters } = replay
  const race = yield* Effect.fiber
  const ids = new Set<string>()
  for (const [fiber, id] of name.startsWith(racePrefix) ? waiters : [])
    if (isPartOf(race, fiber) && waiters.delete(fiber)) ids.add(id)
  for (const id of waiters.values()) ids.delete(id)
  if (ids.size === 0) return { checks: [], changes: undefined }
  for (const id of ids) {
    missed.delete(id)
    lost.add(Store.shortId(id))
  }
  // One that was stored before this replay would refuse the outcome in each replay.
  const pending = yield* Effect.filter([...ids].slice(0, losersMax), (id) =>
    Effect.map(store.getStep(id), (step) => step === undefined || replay.isWoken)
  )
  const checks = pending.flatMap((id) => Store.isAbsent(Store.steps, id))
  return { checks, changes: withLost(replay) }
})

const refuseIfEnclosed = Effect.fnUntraced(function* (name: string) {
  const kind = yield* enclosing
  if (kind === undefined) return
  const mistake = `the signal ${name} is refused inside a ${kind}, which may run several times; in a mutation, offer a job whose handler sends the signal, or send it from a plain service with ClusterDistri.provide`
  return yield* Effect.die(new Error(mistake))
})

/**
 * Dies if the run has another signal of this name, or can no longer get one. `exit` is the signal's JSON. After a lost
 * race, it waits while the run is in a step, because the body may await the signal again, as after a reminder.
 */
const checkEffect = Effect.fnUntraced(function* (store: Store.Store, signal: Signal, exit: string) {
  const { deferredName: name, executionId, workflowName } = signal
  const id = entityOfRun(workflowName, executionId)
  const refuse = (conflict: string, unless = "") =>
    Effect.die(
      new Error(
        `the run ${executionId} of ${workflowName} ${conflict}, so the signal ${name} has no effect${unless}; if that is expected, handle it with Effect.catchDefect`
      )
    )
  // A replay repeats the signals of its body, perhaps with the schema of a later release, or after the run has shrunk.
  const isReplayed = bodyOf(yield* Effect.context<never>()) !== undefined
  const step = Store.stepId(id, "s", name)
  for (let waitedMs = 0; ; waitedMs += retryMs) {
    // The run is read first, so that a signal which has ended it is seen.
    const run = (yield* store.getRun(id))?.document
    const first = yield* store.getStep(step)
    if (first !== undefined)
      return first.exit === exit || isReplayed
        ? undefined
        : yield* refuse("has got another value first")
    // An earlier release has dropped the signals of a run that it has shrunk.
    if (run?.isShrunk)
      return isReplayed ? undefined : yield* refuse("has ended", " unless it has had it before")
    if (run?.ended !== undefined) return yield* refuse("has ended")
    if (run?.lost?.includes(Store.shortId(step)) !== true) return "may be sent"
    if (run.state !== "running" || waitedMs >= graceMs)
      return yield* refuse("has ended its race with another branch")
    yield* Effect.sleep(retryMs)
  }
})

/** The result of a job that does not fit its schema, or is too large, becomes a defect, as that of an activity does (WF80). */
const textOf = (deferred: DurableDeferred.AnyWithProps, { deferredName: name, exit }: Signal) => {
  const encode = (each: Signal["exit"]) =>
    Effect.flatMap(encodeExit(deferred, each), (json) =>
      // A pass compares the JSON of a race with the stored one.
      toJson(`the signal ${name}`, name.startsWith(racePrefix) ? json : withSecrets(json, each))
    )
  return name.startsWith(jobPrefix)
    ? Effect.catchCause(encode(exit), (cause) => encode(Exit.die(Cause.squash(cause))))
    : encode(exit)
}

/** A pass stores nothing. It ends if a race has another outcome than it had. */
const inPass = Effect.fnUntraced(function* (
  replay: Replay,
  pass: Pass,
  id: string,
  deferred: DurableDeferred.AnyWithProps,
  { deferredName, exit }: Signal
) {
  if (!deferredName.startsWith(racePrefix)) return
  const stored = replay.steps.get(id)?.exit
  const text = JsonMarks.stringify(yield* Effect.orDie(encodeExit(deferred, exit)))
  if (stored === undefined || stored === text) return yield* inPlace((place) => hand(place, id))
  pass.end()
  return yield* pass.park
})
