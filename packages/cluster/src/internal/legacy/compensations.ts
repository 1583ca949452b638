/**
 * Lets a run on Effect's engine stop while a compensation awaits an entity (WF107). The run is an entity too, and
 * its shard cannot move until its handler ends. The handler runs compensations uninterruptibly.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import { isClosed } from "../storage/effectInternals.ts"

/** Only a stop interrupts these fibers. A timeout in a compensation interrupts a fiber of its own. */
const handlerFibers = new WeakSet<object>()

export const asHandlerOfRun = <A, E, R>(handler: Effect.Effect<A, E, R>) =>
  Effect.withFiber<A, E, R>((fiber) => {
    handlerFibers.add(fiber)
    return handler
  })

export const interruptibleInCompensation = <A, E, R>(call: Effect.Effect<A, E, R>) =>
  Effect.withFiber<A, E, R>((fiber) => {
    if (!handlerFibers.has(fiber)) return call
    const run = Context.getOrUndefined(fiber.context, WorkflowInstance)
    if (run === undefined || run.abandoned || !isClosed(run.scope)) return call
    // The remaining compensations are left to the next owner.
    const abandon = Effect.sync(() => void (run.abandoned = true))
    return Effect.onInterrupt(Effect.interruptible(call), () => abandon)
  })
