/** Stores a signal in the journal of its run, and wakes that. The first signal of a name wins, and any other fails (WF136). */
import { enclosing } from "@distri/core/functions/node/LocalMutations"
import * as JsonMarks from "@distri/core/rpc/codec/jsonMarks"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Schedule from "effect/Schedule"
import type * as DurableDeferred from "effect/workflow/DurableDeferred"
import { hasReason, retryTransient, toJson } from "../storage/collections.ts"
import { interruptSignal, jobPrefix, racePrefix } from "../storage/effectInternals.ts"
import { entityOfRun, shorten } from "../storage/envelopes.ts"
import type { CheckQuota } from "../storage/quota.ts"
import * as Transaction from "../storage/transaction.ts"
import { orDie, type Write } from "./callers.ts"
import type { Pass } from "./pass.ts"
import { bodyOf, CurrentReplay, type Replay, retryMs } from "./replay.ts"
import { hand, inPlace } from "./steps.ts"
import * as Store from "./store.ts"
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
const headStartMs = 10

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
      isInternal ? Effect.void : checkEffect(store, signal, exit)
    )
    if (first !== undefined) return yield* check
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
      // The outcome of a race is a step of its run, which a stale owner must not store.
      const written = replay.underWay.during(replay.write(writes, exit.length))
      yield* Effect.orElseSucceed(written, () => replay.cut())
      if (isAwaited) yield* replay.wakeAfter(headStartMs, _id, name)
      if (name.startsWith(racePrefix)) yield* inPlace((place) => hand(place, _id))
      return
    }
    yield* Effect.retry(checkQuota(true), Schedule.spaced(retryMs))
    // The run may start later, or never.
    const asOrphan = retryTransient(
      write([...writes, Store.markOrphan(run, startedAt)], exit.length)
    )
    if (isBuffered) return yield* Effect.andThen(check, asOrphan)
    const exists = Store.updateRun(run, {
      inc: { signals: 1 },
      ...(!isInternal && { if: { ended: null } })
    })
    yield* retryTransient(write([exists, ...writes], exit.length)).pipe(
      Effect.catchIf(hasReason("DocumentNotFound"), () => asOrphan),
      Effect.catchIf(hasReason("ConditionFailed"), () => Effect.void)
    )
    yield* check
  }, orDie)

const refuseIfEnclosed = Effect.fnUntraced(function* (name: string) {
  const kind = yield* enclosing
  if (kind === undefined) return
  const mistake = `the signal ${name} is refused inside a ${kind}, which may run several times; in a mutation, offer a job whose handler sends the signal, or send it from a plain service with ClusterDistri.provide`
  return yield* Effect.die(new Error(mistake))
})

/** Dies if the run has another signal of this name, or has ended without one. `exit` is the signal's JSON. */
const checkEffect = Effect.fnUntraced(function* (store: Store.Store, signal: Signal, exit: string) {
  const { deferredName: name, executionId, workflowName } = signal
  const id = entityOfRun(workflowName, executionId)
  const refuse = (conflict: string) =>
    Effect.die(
      new Error(
        `the run ${executionId} of ${workflowName} ${conflict}, so the signal ${name} has no effect; if that is expected, handle it with Effect.catchDefect`
      )
    )
  // A replay repeats the signals of its body, perhaps with the schema of a later release, or after the run has shrunk.
  const isReplayed = bodyOf(yield* Effect.context<never>()) !== undefined
  const first = yield* store.getStep(Store.stepId(id, "s", name))
  if (first !== undefined)
    return first.exit === exit || isReplayed
      ? undefined
      : yield* refuse("has got another value first")
  const run = (yield* store.getRun(id))?.document
  if (run?.ended !== undefined && !(run.isShrunk && isReplayed)) yield* refuse("has ended")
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
