/**
 * Stores a signal in the journal of its run, and wakes that. The first signal of a name wins, and any other fails (WF136).
 *
 * The outcome of a race is stored as a signal too. With it, the run notes the signals that have lost. Each of the two
 * writes is refused if the other has come first, and so is a signal whose rival has (`rivals.ts`, WF137).
 */
import { enclosing } from "@distri/functions/node/LocalMutations"
import * as JsonMarks from "@distri/rpc/codec/json/jsonMarks"
import type { Fields, SingleOperation } from "@distri/store/command/Command"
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
import { areRivals, pathOf } from "./races.ts"
import { bodyOf, CurrentReplay, type Replay, retryMs } from "./replay.ts"
import * as Rivals from "./rivals.ts"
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
/** A batch has 100 operations, and each loser takes two. */
const losersMax = 40

export const withLost = ({ lost }: Replay): Store.Changes => ({
  set: { lost: [...lost].slice(-Store.rememberedMax) }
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
      startedAt,
      ...(!isInternal && { isTracked: true })
    } as const
    const put = (changes?: Store.Changes) =>
      Store.putStep({ _id, ...setOnInsert }, { setOnInsert, ...changes })
    const writes = [put(), Store.wake([run])]

    const buffered = yield* Transaction.bufferedWrites
    if (replay?.run._id === run) {
      if (buffered !== undefined) return yield* write(writes)
      replay.raced.delete(_id)
      const isAwaited = replay.missed.delete(_id)
      replay.isWoken ||= isAwaited
      for (const [fiber, id] of replay.waiters) if (id === _id) replay.waiters.delete(fiber)
      // The outcome of a race is a step of its run, which a stale owner must not store.
      yield* replay.underWay.during(storeOwn(store, replay, _id, writes, exit.length))
      if (isAwaited) yield* replay.wakeAfter(headStartMs, _id, name)
      if (name.startsWith(racePrefix)) yield* inPlace((place) => hand(place, _id))
      return
    }
    yield* Effect.retry(checkQuota(true), Schedule.spaced(retryMs))
    // The run may start later, or never.
    const mark = Store.markOrphan({ _id: run, id: executionId, workflow: workflowName }, startedAt)
    const asOrphan = retryTransient(write([...writes, mark], exit.length))
    if (buffered !== undefined) {
      if (isInternal) return yield* asOrphan
      const guard = yield* check
      if (guard === undefined) return
      // First, so that the other writes of the transaction cannot refuse it.
      buffered.unshift(...checksOf(run, guard))
      return yield* write([put({ if: { exit } }), guard === "no run" ? mark : Store.wake([run])])
    }
    // This replica may be behind, so only a refusal leads to a check.
    let guard: Guard | undefined = "no run"
    while (guard !== undefined) {
      const exists = Store.updateRun(run, {
        inc: { signals: 1 },
        ...(!isInternal && { if: guard === "no run" ? guardOf(_id) : guard })
      })
      yield* retryTransient(write([exists, ...writes], exit.length)).pipe(
        Effect.catchIf(hasReason("DocumentNotFound"), () => asOrphan),
        Effect.catchIf(hasReason("ConditionFailed"), () => Effect.void)
      )
      guard = yield* check
    }
  }, orDie)

/** What must hold of its run when a signal is stored. */
type Guard = Fields | "no run"

/** A signal with rivals needs the count of `signals` at which none of them was stored. */
const guardOf = (step: string, signals?: number): Fields => {
  const isOther = { $ne: Store.shortId(step) }
  const unrivalled = signals === undefined ? { contested: isOther } : { signals }
  return { ended: null, lost: isOther, ...unrivalled }
}

const checksOf = (run: string, guard: Guard) =>
  guard === "no run"
    ? Store.isAbsent(Store.runs, run)
    : [Store.updateRun(run, { ...Store.unchanged, if: guard })]

/** Stores a signal of the run to itself. If `id` is the outcome of a race, that ends the waits of its branches. */
const storeOwn = Effect.fnUntraced(function* (
  store: Store.Store,
  replay: Replay,
  id: string,
  writes: ReadonlyArray<SingleOperation>,
  length: number
) {
  const { lost, missed, raced, steps, waiters } = replay
  const race = Store.shortId(id)
  const waits = [...raced.values()].filter(({ path }) => path.includes(race))
  const losers = new Set(waits.flatMap((wait) => (wait.isReceived ? [] : wait.id)))
  for (const [fiber, each] of waiters)
    if (pathOf(fiber).includes(race) && waiters.delete(fiber)) losers.add(each)
  for (const each of waiters.values()) losers.delete(each)
  for (const each of losers) {
    missed.delete(each)
    lost.add(Store.shortId(each))
  }
  // One that was stored before this replay has had its turn, and would refuse the outcome in each replay.
  const pending = [...losers].filter((each) => !steps.has(each))
  const [{ signals }, areMany] = [replay.run, pending.length > losersMax]
  const checked = areMany
    ? yield* Effect.filter(pending, (each) => Effect.map(store.getStep(each), Boolean))
    : pending
  const checks = checked.slice(0, losersMax).flatMap((each) => Store.isAbsent(Store.steps, each))
  // The winner of an inner race keeps its lead in the outer one.
  const ended = new Set(
    waits.flatMap((wait) => (wait.isReceived && !wait.path.startsWith(race) ? [] : wait.id))
  )
  const set = {
    ...(losers.size > 0 && withLost(replay).set),
    ...Rivals.fieldsOf(replay, (wait) => !ended.has(wait.id))
  }
  const changes = { ...Store.unchanged, set, ...(areMany && { if: { signals } }) }
  const written = replay.write([...checks, ...writes], length + Rivals.lengthOf(replay), changes)
  yield* Effect.matchEffect(written, {
    onSuccess: () => {
      for (const each of ended) raced.delete(each)
      return Rivals.save(replay)
    },
    // If a signal has come just now, the next replay decides the race again.
    onFailure: (error) =>
      Effect.sync(() =>
        isDuplicate(error) || (areMany && replay.holdsClaim) ? replay.halt() : replay.cut()
      )
  })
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
 * After a rival, it waits for the end of the race. Returns undefined if the signal is stored.
 */
const checkEffect = Effect.fnUntraced(function* (
  store: Store.Store,
  signal: Signal,
  exit: string
): Effect.fn.Return<Guard | undefined> {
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
  const buffered = (yield* Transaction.bufferedWrites) ?? []
  const sentOf = (of: string) =>
    buffered.find((each) => each._tag === "UpdateDocument" && each.id === of) as
      | Store.Changes
      | undefined
  for (let waitedMs = 0; ; waitedMs += retryMs) {
    // The run is read first, so that a signal which has ended it is seen.
    const run = (yield* store.getRun(id))?.document
    const first = (yield* store.getStep(step))?.exit ?? sentOf(step)?.setOnInsert?.["exit"]
    if (first !== undefined)
      return first === exit || isReplayed ? undefined : yield* refuse("has got another value first")
    if (run === undefined) return "no run"
    // An earlier release has dropped the signals of a run that it has shrunk.
    if (run.isShrunk)
      return isReplayed ? undefined : yield* refuse("has ended", " unless it has had it before")
    if (run.ended !== undefined) return yield* refuse("has ended")
    if (run.lost?.includes(Store.shortId(step))) {
      if (run.state !== "running" || waitedMs >= graceMs)
        return yield* refuse("has ended its race with another branch")
    } else {
      if (!run.contested?.includes(Store.shortId(step))) return guardOf(step)
      const { path } = run.raced!.find((wait) => wait.id === step)!
      const rivals = run.raced!.filter((wait) => areRivals(path, wait.path))
      const stored = yield* Effect.forEach(rivals, (rival) => store.getStep(rival.id))
      const isSent = rivals.some((rival) => sentOf(rival.id))
      if (!isSent && !stored.some(Boolean)) return guardOf(step, run.signals)
      if (isSent || waitedMs >= graceMs)
        return yield* refuse("has got another signal of its race first")
    }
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
