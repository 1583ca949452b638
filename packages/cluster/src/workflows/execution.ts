/**
 * Runs the body of a replay, and its compensations if it fails or is cancelled. Before those, the run _unwinds_:
 *
 * ```
 *   activities end  -->  cancelled: jobs and children are withdrawn  -->  missed steps are recalled
 *                   -->  awaited children end, or the run suspends   -->  those are recalled too
 * ```
 */
import * as Cause from "effect/Cause"
import { Abandon } from "effect/cluster/ClusterSchema"
import * as Context from "effect/Context"
import { WebCrypto } from "effect/crypto/WebCrypto"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import { MaxOpsBeforeYield } from "effect/Scheduler"
import * as Scope from "effect/Scope"
import { Supervisor } from "effect/Supervisor"
import * as Tracer from "effect/Tracer"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import * as Tracing from "@distri/rpc/wire/Tracing"
import { ownPayload } from "../storage/ownPayload.ts"
import type { Compensation, Finalizer } from "./compensations.ts"
import { servicesOf } from "./determinism.ts"
import type { Journal } from "./pass.ts"
import type { Owner } from "./owner.ts"
import { supervising } from "./races.ts"
import { recall } from "./recall.ts"
import { CurrentReplay, describe, type Replay } from "./replay.ts"
import * as Store from "./store.ts"
import { withdraw } from "./withdrawal.ts"
import { isClosed } from "../storage/effectInternals.ts"
import { graceMs, type UnderWay } from "./underWay.ts"

type Body = Effect.Effect<unknown, unknown>
type AnyExit = Exit.Exit<unknown, unknown>

/** No other branch may come between a result and its compensation. So a body yields before its steps instead. */
const bodyOpsMax = 100_000

export const execute = (
  owner: Owner,
  replay: Replay,
  payload: object
): Effect.Effect<Workflow.Result<unknown, unknown>> => {
  const { definition, instance, run, underWay } = replay
  const body = Effect.withFiber((fiber) => {
    replay.opsBeforeYield = fiber.cache.maxOpsBeforeYield
    const services = servicesOf(owner.store, replay, fiber).pipe(
      Context.add(MaxOpsBeforeYield, bodyOpsMax),
      Context.add(WebCrypto, watching(fiber.getRef(WebCrypto), underWay))
    )
    const { workflow } = definition
    const made = ownPayload(workflow, workflow.payloadSchema.make(payload) as object)
    return Effect.provideContext(definition.body(made, run.id), services)
  }) as Body
  // A suspended run releases its resources. `abandoned` holds its compensations back.
  const release = Effect.suspend(() => {
    instance.abandoned = true
    return Effect.andThen(
      Scope.close(replay.timers, Exit.void),
      Scope.close(instance.scope, Exit.void)
    )
  })
  const context = WorkflowInstance.context(instance).pipe(
    Context.add(CurrentReplay, replay),
    Context.add(Supervisor, supervising(definition.supervisor))
  )
  const span = run.trace === undefined ? undefined : Tracing.fromTraceparent(run.trace)
  return Effect.flatMap(replay.untilHalted(body), (exit) =>
    conclude(owner, replay, body, exit)
  ).pipe(
    Workflow.intoResult,
    // A finalizer that suspends may interrupt the fiber that closes the scope (WF68).
    Effect.forkChild({ startImmediately: true }),
    Effect.flatMap(Fiber.await),
    Effect.flatMap((exit): Effect.Effect<Workflow.Result<unknown, unknown>> => {
      const hasCompensated = isClosed(instance.scope)
      replay.waitsInCompensation ||= instance.suspended && hasCompensated
      if (replay.waitsInCompensation) return Effect.succeed(new Workflow.Suspended({}))
      // Effect throws if it cannot compare the defect of a compensation with the failure (WF80).
      const isResult =
        hasCompensated && Context.get(definition.workflow.annotations, Workflow.CaptureDefects)
      return isResult && Exit.hasDies(exit) ? Effect.succeed(new Workflow.Complete({ exit })) : exit
    }),
    Effect.ensuring(Effect.andThen(underWay.awaitEnd(), release)),
    Effect.provideContext(span ? Context.add(context, Tracer.ParentSpan, span) : context)
  )
}

/** Turns the exit of the body into that of the run. A cancelled run ends where it would suspend. */
const conclude = Effect.fnUntraced(function* (
  owner: Owner,
  replay: Replay,
  body: Body,
  exit: AnyExit
) {
  const { compensations, instance } = replay
  replay.hasBodyEnded = true
  compensations.endBody()
  const ending = endingOf(replay, exit)
  if (ending === "succeeds") replay.underWay.interrupt()
  const unwound =
    ending === "fails" || ending === "is cancelled"
      ? yield* replay.untilHalted(unwind(owner, replay, body, ending === "is cancelled"))
      : Exit.succeed(undefined)
  const journal = Exit.isSuccess(unwound) ? unwound.value : undefined
  const unknown = replay.unreached.map((step) => unknownCompensationOf(replay, step, ending))
  for (const compensation of [...unknown, ...compensations.inOrder(journal ?? new Map())])
    yield* Scope.addFinalizerExit(instance.scope, watched(replay, compensation))
  if (Exit.isFailure(unwound)) replay.halt()
  if (Exit.isFailure(unwound) && Exit.hasDies(unwound))
    yield* Effect.logError(`${describe(replay.run)} has stopped, and is replayed`, unwound.cause)
  instance.suspended ||= replay.waitsInCompensation
  if (replay.isHalted || replay.waitsInCompensation) return yield* Effect.interrupt
  instance.interrupted = ending === "is cancelled"
  return yield* instance.interrupted ? Effect.interrupt : exit
})

/**
 * It is listed as failed, so that an operator can retry it under a release that reaches the step (WF124). A failed run
 * keeps its own error. A cancelled run fails, since it would otherwise be deleted.
 */
const unknownCompensationOf = (
  { compensations, instance }: Replay,
  { _id: after, name }: Store.Step,
  ending: ReturnType<typeof endingOf>
): Compensation => {
  const issue = `the body no longer reaches its step "${name}", so a compensation of that step cannot run; restore the step for old runs, let them skip steps that were added before it, and retry the run. If the step needs no compensation, delete the run`
  const cause = Cause.die(new Error(issue))
  const fail =
    ending === "fails"
      ? Effect.sync(() => void compensations.failed.push({ after, cause }))
      : Effect.failCause(cause)
  const finalizer = () => (instance.abandoned ? Effect.void : fail)
  return { after, executions: new Set(), hasMoved: false, finalizer }
}

/** Effect's sharding is stopping, and has ended a call to an entity. */
const isAbandoned = ({ reasons }: Cause.Cause<unknown>) =>
  reasons.some(({ annotations }) => annotations.has(Abandon.key))

const endingOf = (replay: Replay, exit: AnyExit) => {
  const { instance } = replay
  if (Exit.isFailure(exit) && isAbandoned(exit.cause)) replay.halt()
  if (replay.isHalted) return "halts"
  const suspendsOnFailure = Context.get(instance.workflow.annotations, Workflow.SuspendOnFailure)
  const wouldSuspend = Exit.isFailure(exit) && (instance.suspended || suspendsOnFailure)
  // A failure ends the run although another branch has suspended.
  if (!Exit.hasInterrupts(exit) || Exit.hasFails(exit) || Exit.hasDies(exit))
    instance.suspended = false
  if (replay.run.cancel !== undefined && (wouldSuspend || !keeps(replay, exit))) {
    instance.suspended = false
    return "is cancelled"
  }
  if (Exit.isSuccess(exit)) return "succeeds"
  return instance.suspended || suspendsOnFailure ? "suspends" : "fails"
}

/** Whether a cancelled run ends as its body has. */
const keeps = ({ heldBack, run: { cancel }, steps }: Replay, exit: AnyExit): boolean => {
  if (cancel !== "undo") return cancel === "safe" && heldBack.size === 0
  return Exit.isFailure(exit) || ![...steps.values()].some(Store.isCompensation)
}

/** Returns the journal, unless the run has to wait for a child. */
const unwind = Effect.fnUntraced(function* (
  owner: Owner,
  replay: Replay,
  body: Body,
  isCancelled: boolean
): Effect.fn.Return<Journal | undefined> {
  const { store } = owner
  yield* replay.underWay.awaitEnd()
  replay.forgetWaits()
  if (isCancelled) {
    yield* sealCancellation(replay)
    yield* withdraw(store, replay)
    yield* cancelAll(store, replay)
  }
  const journal = yield* recall(store, replay, body)
  if (replay.awaitedChildren.size === 0) return journal
  replay.waitsInCompensation = !(yield* endAwaited(owner, replay, isCancelled))
  return replay.waitsInCompensation ? undefined : yield* recall(store, replay, body)
})

/** Otherwise a later replay could complete a run that has begun to compensate, since it no longer has to wait (WF65). */
const sealCancellation = (replay: Replay) =>
  Effect.suspend(() =>
    replay.run.cancel === "now"
      ? Effect.void
      : Effect.orElseSucceed(replay.write([], 0, { set: { cancel: "now" } }), () => replay.cut())
  )

/** Notes which compensation runs, and whether it fails or suspends. */
const watched =
  (replay: Replay, compensation: Compensation): Finalizer =>
  (exit) => {
    const { compensations, instance, missed, steps } = replay
    compensations.running = compensation
    compensations.lastResult = ""
    const undo = replay.compensate(compensation.finalizer(exit), Exit.isFailure(exit))
    return Effect.onError(undo, (cause) =>
      Effect.sync(() => {
        if (isAbandoned(cause)) replay.halt()
        // One that a branch of a race has added suspends a copy of the instance, and not the run.
        if (Cause.hasInterrupts(cause)) instance.suspended ||= missed.size > 0
        const last = steps.get(compensations.lastResult)
        const isStored = last?.kind === "compensation" && Store.isFailure(last)
        if (isStored) compensations.failedSteps.push(last.name)
        else if (Exit.isFailure(exit))
          compensations.failed.push({ after: compensation.after, cause })
      })
    )
  }

type Crypto = (typeof WebCrypto)["Service"]

/** The members of Web Crypto refuse a proxy as `this`. */
const replacing = <A extends object>(original: A, members: Record<string, unknown>): A =>
  new Proxy(original, {
    get: (_, key) => {
      const member = Object.hasOwn(members, key)
        ? members[key as string]
        : Reflect.get(original, key)
      return typeof member === "function" ? member.bind(original) : member
    }
  })

/**
 * Effect hashes the id of a job or a child with Web Crypto, which answers in a later turn. A branch that waits for
 * that is about to take a step, so the run must not suspend meanwhile (WF79). It would do so in every replay.
 */
const watching = (crypto: Crypto, underWay: UnderWay): Crypto => {
  const digest = (algorithm: string, data: Uint8Array<ArrayBuffer>) =>
    crypto.subtle.digest(algorithm, data).finally(underWay.beginCall())
  return replacing(crypto, { subtle: replacing(crypto.subtle, { digest }) })
}

// Ends the children of a run that fails or is cancelled, before its compensations begin (WF78). One that completes
// is then compensated like any step, and one that is cancelled has compensated its own.

const concurrency = 100

/** The children of these entries that have not ended. */
const openChildrenOf = (store: Store.Store, steps: ReadonlyArray<Store.Step>) =>
  Effect.map(
    Effect.forEach(steps, ({ child }) => store.getRun(child!), { concurrency }),
    (all) =>
      all.flatMap((found, at) =>
        found && found.document.ended === undefined ? { run: found.document, step: steps[at]! } : []
      )
  )

type Child = Effect.Success<ReturnType<typeof openChildrenOf>>[number]

/** If the database refuses it, the replay halts, and the next one tries again. */
const cancel = (replay: Replay, children: ReadonlyArray<Child>) =>
  Effect.forEach(
    children.filter(({ run }) => run.cancel === undefined),
    ({ run, step }) => {
      const late = Store.putStep({ ...step, isLate: true })
      const written = replay.write([...Store.cancellationOf(run._id, "safe"), late], 0)
      return Effect.orElseSucceed(written, () => replay.halt())
    },
    { concurrency, discard: true }
  )

/** Cancels all that a cancelled run has started, except those that are detached (WF61). */
const cancelAll = Effect.fnUntraced(function* (store: Store.Store, replay: Replay) {
  const steps = [...replay.steps.values()].filter(
    (step) => step.kind === "child" && !Store.isCompensation(step)
  )
  const isAttached = ({ run, step }: Child) =>
    step._id === Store.stepId(replay.run._id, "c", run._id)
  yield* cancel(replay, (yield* openChildrenOf(store, steps)).filter(isAttached))
})

/** Lets the children that the body has awaited in vain end, or cancels them. False if the run must wait for one. */
const endAwaited = Effect.fnUntraced(function* (
  owner: Owner,
  replay: Replay,
  isCancelled: boolean
) {
  const { _id } = replay.run
  const steps = [...replay.awaitedChildren].map((id) => replay.steps.get(id)!)
  // Before the reads, so that no end falls in between.
  for (const { child } of steps) replay.missed.set(child!, undefined)
  // A child that another run needs too is not this one's to undo.
  const isOwn = ({ run }: Child) => isCancelled || run.parents.every((parent) => parent === _id)
  const findOpen = Effect.map(openChildrenOf(owner.store, steps), (all) => all.filter(isOwn))

  const running = (yield* findOpen).filter(({ run }) => run.cancel === undefined)
  const atRest = Effect.forEach(running, ({ run }) => owner.awaitRest(run._id), { discard: true })
  yield* Effect.timeoutOption(atRest, graceMs)
  const open = yield* findOpen
  yield* cancel(replay, open)
  if (open.length > 0) return false
  for (const step of steps) replay.compensations.met.delete(step._id)
  replay.awaitedChildren.clear()
  replay.missed.clear()
  return true
})
