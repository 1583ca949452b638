/** Takes a replay from its claim to its last write: loads the journal, runs the body, and stores the outcome. */
import { keepDefect } from "@distri/rpc/request/FailureSink"
import { Masker, secretsIn } from "@distri/features/monitoring/failures/Masker"
import { logFailure } from "@distri/rpc/request/databaseFull"
import * as Cause from "effect/Cause"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Workflow from "effect/workflow/Workflow"
import { toJson } from "../storage/collections.ts"
import { messageOf, shorten, textOfCause } from "../storage/envelopes.ts"
import { notBehind } from "../storage/retentionClock.ts"
import { execute } from "./execution.ts"
import { outcomeOfResult } from "./outcomes.ts"
import type { Owner } from "./owner.ts"
import { describe, type Replay } from "./replay.ts"
import * as Rivals from "./rivals.ts"
import * as Store from "./store.ts"
import { codecsOf, secretsOfExit, secretsOfStep } from "../storage/values.ts"

type Result = Workflow.Result<unknown, unknown>

const awaitsMax = 20
const failedCompensationsMax = 100
/** A run that has come to rest has not ended its process (WF13). */
const crashCounts = ["crashes", "strikes"]

/** `isNew`: the run was added with this claim, so it has no steps. */
export const play = Effect.fnUntraced(function* (owner: Owner, replay: Replay, isNew: boolean) {
  const { store } = owner
  if (!isNew)
    for (const { document } of yield* store.journalOf(replay.run._id)) {
      replay.steps.set(document._id, document)
      if (document.hasLostFinalizer) replay.halt()
    }
  const text = yield* store.textOf(replay.run, "payload")
  if (text === undefined || !replay.holdsClaim) return
  const { strictPayload } = codecsOf(replay.definition.workflow)
  const payload = yield* Effect.exit(strictPayload.parse(text))
  if (Exit.isFailure(payload))
    replay.halt(`its payload does not fit the schema of this release: ${messageOf(payload.cause)}`)
  else if (!replay.isHalted) {
    replay.payload = payload.value
    replay.isUndoing = [...replay.steps.values()].some(Store.isUndoing)
    const exit = yield* Effect.exit(execute(owner, replay, payload.value))
    if (!replay.isHalted) return yield* settle(owner, replay, yield* resultOf(replay, exit))
  }
  const { claim, run } = replay
  if (run.claim !== claim) return
  const unreadable = lostFinalizersOf(replay) ?? replay.unreadable
  const release =
    unreadable === undefined ? { set: { claim: null } } : owner.waiting(run, unreadable)
  yield* Effect.ignore(replay.write([], 0, release))
})

/** A replay does not enter a completed activity, and so cannot find what that has added (WF92). */
const lostFinalizersOf = ({ steps }: Replay) => {
  const names = [...steps.values()].flatMap((step) => (step.hasLostFinalizer ? step.name : []))
  return names.length === 0
    ? undefined
    : `the activity "${names.join(`" and "`)}" adds a compensation or a finalizer, which would not run if a later step failed; wrap the activity with withCompensation in the body instead, or use Effect.addFinalizer for a resource. Its result is stored; then retry the run to let it go on`
}

/** Gives the node a defect with its stack, which the journal does not store. Returns the line to log. */
const kept = ({ payload, run }: Replay, what: string, cause: Cause.Cause<unknown>) =>
  keepDefect(`${describe(run)} ${what}`, {
    cause,
    service: run.workflow,
    payload,
    payloadJson: run.payload
  })

const causeOf = (result: Result) =>
  result._tag === "Complete" && Exit.isFailure(result.exit) ? result.exit.cause : Cause.empty

const resultOf = Effect.fnUntraced(function* (replay: Replay, exit: Exit.Exit<Result>) {
  if (Exit.isSuccess(exit)) return exit.value
  if (!Cause.hasDies(exit.cause)) return new Workflow.Complete({ exit })
  // With `CaptureDefects` off, a defect is no result.
  const line = kept(replay, "has died, and is replayed", exit.cause)
  yield* logFailure(replay.run.workflow, line, exit.cause)
  replay.wakeAt = (yield* Clock.currentTimeMillis) + 1000
  return new Workflow.Suspended({})
})

/** A result that does not fit its schema, or is too large, becomes a defect (WF6). */
const serialize = ({ definition, run }: Replay, result: Result) => {
  const attempt = (each: Result) =>
    Effect.flatMap(codecsOf(definition.workflow).result.encode(each), (json) =>
      Effect.map(toJson(`a result of ${run.workflow}`, json), (text) => ({ json, text }))
    )
  return Effect.catchCause(attempt(result), (cause) =>
    Effect.orDie(attempt(new Workflow.Complete({ exit: Exit.die(Cause.squash(cause)) })))
  )
}

/** A compensation that fails outside its steps gets an entry, so that an operator sees it and can retry it (WF18). */
const failedCompensationsOf = (
  { compensations, payload, run, steps }: Replay,
  from: number,
  nowMs: number
) =>
  compensations.failed.slice(0, failedCompensationsMax).map(({ after, cause }, at): Store.Step => {
    const defect = textOfCause(cause, payload)
    return {
      _id: Store.stepId(run._id, "x", `compensation ${at}`),
      kind: "compensation",
      name: `compensation of ${steps.get(after)?.name ?? run.workflow}`,
      from,
      startedAt: nowMs,
      endedAt: nowMs,
      exit: JSON.stringify({ _tag: "Failure", cause: [{ _tag: "Die", defect }] })
    }
  })

/** The first few compensations that have failed, for the log. */
const namesOfFailed = ({ compensations: { failed, failedSteps }, run, steps }: Replay) =>
  [
    ...failedSteps.map((name) => `the compensation "${name}"`),
    ...failed.map(({ after }) => `the compensation of "${steps.get(after)?.name ?? run.workflow}"`)
  ]
    .slice(0, 5)
    .join(" and ")

const maskerOf = ({ payload, steps }: Replay, result: Result) => {
  const masker = new Masker()
  masker.add(secretsIn(payload))
  if (result._tag === "Complete") masker.add(secretsOfExit(result.exit))
  for (const step of steps.values()) masker.add(secretsOfStep(step))
  return masker
}

const settle = Effect.fnUntraced(function* (owner: Owner, replay: Replay, result: Result) {
  const { json, text } = yield* serialize(replay, result)
  const { cause, isDefect, state } = outcomeOfResult(json)
  const { entries, fields } = Store.placeText(replay.run._id, "result", text)
  // The program reads the result. The cause is for the operator, and outlasts the payload.
  const shown = cause !== undefined && { cause: shorten(maskerOf(replay, result).text(cause)) }
  const set = { ...fields, state, claim: null, ...shown }
  const texts = entries.map((each) => Store.putStep(each))

  const suspend = (nowMs: number) =>
    replay.write(
      texts,
      text.length + Rivals.lengthOf(replay),
      suspensionOf(owner, replay, set, nowMs)
    )
  const end = (nowMs: number) => {
    const { crashes, parents } = replay.run
    const toWake = parents.filter((parent) => !Store.isDetached(parent))
    const failed = failedCompensationsOf(replay, owner.version(), nowMs)
    const writes = [...texts, ...failed.map((each) => Store.putStep(each))]
    const length = failed.reduce((sum, { exit }) => sum + exit!.length, text.length)
    const at = notBehind(nowMs, owner.logTimeMs())
    return replay.write(toWake.length === 0 ? writes : [...writes, Store.wake(toWake)], length, {
      if: { parents: { $size: parents.length } },
      set: { ...set, at, ended: owner.version(), ...(isDefect && { isDefect }) },
      ...(crashes !== undefined && { unset: crashCounts })
    })
  }

  while (replay.holdsClaim) {
    const { run } = replay
    const nowMs = yield* Clock.currentTimeMillis
    const written = yield* Effect.result(state === "suspended" ? suspend(nowMs) : end(nowMs))
    const failed = namesOfFailed(replay)
    if (written._tag === "Success" && isDefect) {
      const what = `has failed with a defect${failed && ` in ${failed}`}: ${cause}`
      yield* Effect.logError(kept(replay, what, causeOf(result)))
    } else if (written._tag === "Success" && state !== "suspended" && failed !== "")
      yield* Effect.logError(
        `${describe(run)} has not completed ${failed}; see "distri workflows show"`
      )
    // A signal or a new parent refuses the write, and `replay.run` has it by then.
    if (written._tag === "Success" || !replay.holdsClaim) return
    if (replay.run !== run) continue
    yield* Effect.logError(`${describe(run)} cannot store its outcome: ${written.failure.message}`)
    yield* Effect.sleep("1 second")
  }
})

const suspensionOf = (owner: Owner, replay: Replay, set: object, nowMs: number): Store.Changes => {
  const { cancel, isResumed, signals } = replay.run
  const isFailed = replay.instance.failed
  if (isResumed)
    return { set: { claim: owner.nextClaim() }, unset: ["isResumed"], max: { now: nowMs } }
  const mustEnd = cancel !== undefined && !replay.waitsInCompensation
  const goesOn = mustEnd || (!isFailed && (replay.isWoken || replay.wakeAt <= nowMs))
  if (goesOn) return { set: { claim: owner.nextClaim() }, max: { now: nowMs } }
  const names = [...replay.missed.values()].filter((name) => name !== undefined)
  const awaits = names.slice(0, awaitsMax).map(shorten)
  const raced = Rivals.fieldsOf(replay, ({ id }) => replay.missed.has(id))
  return {
    if: { signals },
    set: { ...set, ...raced, awaits, at: isFailed ? Store.never : replay.wakeAt, isFailed },
    unset: crashCounts
  }
}
