/** The run of a workflow in which a fiber works, or for which it waits. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import type { RunCancelled } from "../../ClusterError.ts"
import { entityOfRun } from "./envelopes.ts"

export type Instance = WorkflowInstance["Service"]

export const entityOfInstance = ({ executionId, workflow }: Instance): string =>
  entityOfRun(workflow._tag, executionId)

/** On either engine, in contrast to the body of the run. */
export const IsInActivity = Context.Reference<boolean>("@distri/cluster/IsInActivity", {
  defaultValue: () => false
})

/** Annotates the activity that stands for a block of `transact`. */
export const IsBlock = Context.Reference<boolean>("@distri/cluster/IsBlock", {
  defaultValue: () => false
})

export const currentInstance = Effect.map(
  Effect.serviceOption(WorkflowInstance),
  Option.getOrUndefined
)

/** Annotates the interruption with which a cancelled run ends its caller (WF17). */
export class Cancellation extends Context.Service<Cancellation, RunCancelled>()(
  "@distri/cluster/Cancellation"
) {}
