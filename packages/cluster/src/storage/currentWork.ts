/** The job or the run of a workflow in which a fiber works, or for which it waits. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import { WorkflowInstance } from "effect/workflow/WorkflowEngine"
import type { RunCancelled } from "../errors/ClusterError.ts"
import type { Job } from "./collections.ts"
import { entityOfRun } from "./envelopes.ts"

export type Instance = WorkflowInstance["Service"]

export const entityOfInstance = ({ executionId, workflow }: Instance): string =>
  entityOfRun(workflow._tag, executionId)

/** In contrast to the body of the run. */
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

/** The place of a job under a limit on running jobs. */
export interface Slot {
  /** Lets another job start in its place. Repeat it, because it may fail in silence. */
  readonly lend: () => Effect.Effect<void>
  /** Waits until the limits let the job go on, if its slot is lent. */
  readonly regain: () => Effect.Effect<void>
}

/** A job as its claim has left it. Its worker holds it for as long as the stored job has this `claim`. */
export type ClaimedJob = Job & {
  readonly claim: string
  readonly isLeased: Effect.Effect<boolean>
  readonly heldSlot?: Slot | undefined
  /** Whether one of its transactions has tried to. */
  hasReplacedItself?: boolean
  /** After a failure: its decoded value, so that the log can mask its secrets. */
  readonly decoded: { value?: unknown }
}

/** The job whose handler this fiber runs. */
export const CurrentJob = Context.Reference<ClaimedJob | undefined>("@distri/cluster/CurrentJob", {
  defaultValue: () => undefined
})

/** The defect that ends an attempt whose worker no longer has the job. */
export class JobLost extends Error {}
