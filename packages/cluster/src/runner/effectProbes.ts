/**
 * Tries the members of `effectInternals.ts` on which stored work depends, against stubs of Effect's services (OP4).
 *
 * Probes must not use timers, promises or random numbers, because only the first simulation in a process runs them.
 */
import { makeEffectCheck, type Probes } from "@distri/rpc/base/effectCheck"
import * as ClusterCron from "effect/cluster/ClusterCron"
import { Sharding } from "effect/cluster/Sharding"
import * as Cron from "effect/Cron"
import { WebCrypto } from "effect/crypto/WebCrypto"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Schema from "effect/Schema"
import * as Scope from "effect/Scope"
import * as Activity from "effect/workflow/Activity"
import * as DurableClock from "effect/workflow/DurableClock"
import * as DurableDeferred from "effect/workflow/DurableDeferred"
import * as DurableQueue from "effect/workflow/DurableQueue"
import * as Workflow from "effect/workflow/Workflow"
import { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"
import * as Internals from "../storage/effectInternals.ts"

const name = "probe"
const definition = { payload: {}, idempotencyKey: () => name }
const makeWorkflow = () => Workflow.make(name, definition)

/** Runs `effect` until it first asks for a step or registers an entity, and returns the name of that. */
const firstNameIn = (
  effect: Effect.Effect<unknown, unknown, WorkflowEngine | WorkflowInstance | Sharding>
) => {
  let first: string | undefined
  const stop = (named: { readonly name?: string; readonly type?: string }) => {
    first ??= named.type ?? named.name
    return Effect.die(name)
  }
  effect.pipe(
    Effect.provideService(WorkflowEngine, { activityExecute: stop, deferredResult: stop } as never),
    Effect.provideService(WorkflowInstance, WorkflowInstance.initial(makeWorkflow(), name)),
    Effect.provideService(Sharding, {
      registerEntity: stop,
      registerSingleton: () => Effect.void
    } as never),
    Effect.withTracerEnabled(false),
    Effect.runSyncExit
  )
  return first
}

const namesSteps = () => {
  const sleep = { name, duration: 1 }
  const retry = Activity.retry(Effect.fail(name), { name, schedule: Schedule.recurs(1) })
  const race = DurableDeferred.raceAll({
    name,
    success: Schema.Void,
    error: Schema.Never,
    effects: [Effect.void]
  })
  return (
    DurableClock.make(sleep).deferred.name === Internals.sleepPrefix + name &&
    DurableQueue.make({ name, ...definition }).deferred.name === Internals.jobPrefix + name &&
    firstNameIn(DurableClock.sleep(sleep)) === Internals.sleepPrefix + name &&
    firstNameIn(retry) === `${Internals.retryPrefix}${name}/1` &&
    firstNameIn(race) === Internals.racePrefix + name
  )
}

const namesCronJobs = () => {
  const layer = ClusterCron.make({
    name,
    cron: Cron.parseUnsafe("0 0 * * *"),
    execute: Effect.void
  })
  return firstNameIn(Effect.scoped(Layer.build(layer))) === Internals.cronPrefix + name
}

/** `workflows/execution.ts` sees only a wait for the service `WebCrypto`. A hash that does not wait is safe too. */
const hashesVisibly = (hash: Effect.Effect<unknown, unknown, WorkflowInstance>) => {
  let isVisible = false
  const see = () => void (isVisible = true)
  const crypto = Object.defineProperty({}, "subtle", { get: see })
  firstNameIn(Effect.provideService(Effect.map(hash, see), WebCrypto, crypto as never))
  return isVisible
}

/** A scope keeps a single finalizer in another form than several. */
const takesFinalizers = (count: number) => {
  const scope = Scope.makeUnsafe()
  let runs = 0
  const added = Array.from({ length: count }, () => () => Effect.sync(() => void runs++))
  for (const finalizer of added) Effect.runSync(Scope.addFinalizerExit(scope, finalizer))
  const taken = Internals.takeFinalizers(scope)
  Effect.runSync(Scope.close(scope, Exit.void))
  return (
    runs === 0 &&
    Internals.isClosed(scope) &&
    added.every((finalizer, at) => finalizer === taken?.[at])
  )
}

export const probes: Probes = {
  "it names workflow steps differently, so stored steps would run again": namesSteps,
  "it names cron jobs differently, so their stored runs would not be recognized": namesCronJobs,
  "it hashes ids without its WebCrypto service, so workflows would suspend too early": () =>
    hashesVisibly(Activity.idempotencyKey(name)) && hashesVisibly(makeWorkflow().executionId({})),
  "its scopes keep finalizers differently, so compensations would be lost or repeated": () =>
    takesFinalizers(1) && takesFinalizers(2)
}

export const checkEffect = /* @__PURE__ */ makeEffectCheck("ClusterDistri.layer", probes)
