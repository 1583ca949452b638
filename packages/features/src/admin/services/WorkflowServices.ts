/**
 * The services with which an operator sees and steers workflows, entities, queues and cron. Callers need the
 * cloud key.
 *
 * A node's services are fixed when it starts, so every node offers these. `@distri/cluster` then gives them
 * their handlers with `serve`. Until it has, they fail with `NoRunner`.
 */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { Database } from "@distri/database/node/Database"
import { systemPrefix } from "@distri/database/node/replica/systemCollections"
import { redirect } from "@distri/rpc/request/RequestContext"
import * as Service from "@distri/rpc/service/Service"
import { requireCloudKey } from "@distri/rpc/request/Access"
import { Job, JobSchedule, JobState, Run, RunDetail, RunState, WorkSummary } from "./Work.ts"
import { ActionRefused, WorkNotFound } from "../../node/OperatorError.ts"

/** No node of the cloud is a runner. @category errors */
export class NoRunner extends Schema.TaggedError<NoRunner>()("NoRunner", {}) {
  override get message() {
    return "this cloud runs no workflows or queues; its nodes need ClusterDistri.layer(), which an App has once it lists workers"
  }
}

const optional = Schema.optionalKey
const reads = { callers: requireCloudKey, repeat: "read" } as const
const readError = Schema.Union([NoRunner, WorkNotFound])
const steers = {
  callers: requireCloudKey,
  error: Schema.Union([NoRunner, WorkNotFound, ActionRefused])
} as const

/** `limit`: default 50. `cursor`: the `next` of the previous page. */
const page = {
  limit: optional(Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 1000 }))),
  cursor: optional(Schema.String)
}

/** `id`: the execution id, or the idempotency key of the run. */
const runReference = { workflow: Schema.String, id: Schema.String }

/** @category protocols */
export class SummarizeWork extends Service.make("distri/SummarizeWork", {
  ...reads,
  success: WorkSummary,
  error: NoRunner
}) {}

/** Lists the runs that match all given fields, newest first. `total` counts all pages. @category protocols */
export class ListRuns extends Service.make("distri/ListRuns", {
  ...reads,
  payload: Schema.Struct({
    workflow: optional(Schema.String),
    states: optional(Schema.Array(RunState)),
    startedBefore: optional(Schema.Date),
    startedAfter: optional(Schema.Date),
    ...page
  }),
  success: Schema.Struct({
    runs: Schema.Array(Run),
    total: Schema.Int,
    next: optional(Schema.String)
  }),
  error: readError
}) {}

/** @category protocols */
export class DescribeRun extends Service.make("distri/DescribeRun", {
  ...reads,
  payload: Schema.Struct(runReference),
  success: RunDetail,
  error: readError
}) {}

/**
 * - `cancel` interrupts a run that has not ended. Its compensations run.
 * - `retry` delivers a held run again, resumes a suspended one, or repeats the last step of a failed one.
 * - `delete` removes an ended or held run with its steps and ended children. Its key can then start a new run.
 *
 * @category protocols
 */
export class SteerRun extends Service.make("distri/SteerRun", {
  ...steers,
  payload: Schema.Struct({
    ...runReference,
    action: Schema.Literals(["cancel", "retry", "delete"])
  })
}) {}

/**
 * Delivers a held message again, or deletes it. Its caller then gets a defect. The `id` `ClusterCron/NAME` means all
 * failed runs of that cron job, and `Workflow/NAME` all signals to missing runs of that workflow.
 *
 * @category protocols
 */
export class SteerMessage extends Service.make("distri/SteerMessage", {
  ...steers,
  payload: Schema.Struct({ id: Schema.String, action: Schema.Literals(["retry", "delete"]) })
}) {}

/** Lists the jobs of a queue that are in one state, by default `failed`, oldest first. @category protocols */
export class ListJobs extends Service.make("distri/ListJobs", {
  ...reads,
  payload: Schema.Struct({ queue: Schema.String, state: optional(JobState), ...page }),
  success: Schema.Struct({ jobs: Schema.Array(Job), next: optional(Schema.String) }),
  error: readError
}) {}

/**
 * Acts on the job `id`, or without it on all failed jobs of the queue, and returns their number.
 *
 * - `cancel` makes a pending or waiting job a failed one. That stops a running attempt as a withdrawal does.
 * - `retry` makes a failed or waiting job due, with all its attempts. A pending job that waits for its next attempt
 *   becomes due too, and keeps its count.
 * - `delete` removes a job that is not pending. Its id can then be offered again.
 *
 * @category protocols
 */
export class SteerJobs extends Service.make("distri/SteerJobs", {
  ...steers,
  payload: Schema.Struct({
    queue: Schema.String,
    id: optional(Schema.String),
    action: Schema.Literals(["cancel", "retry", "delete"])
  }),
  success: Schema.Int
}) {}

/**
 * Pauses or resumes a queue, or only its `group`. `resume` also ends the hold of a `RetryAfterError`. Returns false if
 * there was nothing to change.
 *
 * @category protocols
 */
export class SteerQueue extends Service.make("distri/SteerQueue", {
  ...steers,
  payload: Schema.Struct({
    queue: Schema.String,
    group: optional(Schema.String),
    action: Schema.Literals(["pause", "resume"])
  }),
  success: Schema.Boolean
}) {}

/**
 * Tells whether a pending job of the queue has `group`. If none has, `similar` may name a group that differs by a typo.
 *
 * @category protocols
 */
export class FindGroup extends Service.make("distri/FindGroup", {
  ...reads,
  payload: Schema.Struct({ queue: Schema.String, group: Schema.String }),
  success: Schema.Struct({ hasJobs: Schema.Boolean, similar: optional(Schema.String) }),
  error: readError
}) {}

/** Lists the schedules of a queue in the order of their ids. `total` counts all pages. @category protocols */
export class ListSchedules extends Service.make("distri/ListSchedules", {
  ...reads,
  payload: Schema.Struct({ queue: Schema.String, group: optional(Schema.String), ...page }),
  success: Schema.Struct({
    schedules: Schema.Array(JobSchedule),
    total: Schema.Int,
    next: optional(Schema.String)
  }),
  error: readError
}) {}

/** Pauses, resumes or deletes a schedule. Returns false if there was nothing to change. @category protocols */
export class SteerSchedule extends Service.make("distri/SteerSchedule", {
  ...steers,
  payload: Schema.Struct({
    queue: Schema.String,
    id: Schema.String,
    action: Schema.Literals(["pause", "resume", "delete"])
  }),
  success: Schema.Boolean
}) {}

/** @category protocols */
export class WorkflowServices extends RpcGroup.make(
  SummarizeWork,
  ListRuns,
  DescribeRun,
  SteerRun,
  SteerMessage,
  ListJobs,
  SteerJobs,
  SteerQueue,
  FindGroup,
  ListSchedules,
  SteerSchedule
) {}

type Services = RpcGroup.Rpcs<typeof WorkflowServices>

type HandlersOf<All extends Services> = {
  readonly [Each in All as Each["_tag"]]: (
    payload: Rpc.Payload<Each>
  ) => Effect.Effect<Rpc.Success<Each>, Rpc.Error<Each>>
}

type Optional = typeof SteerQueue | typeof FindGroup | typeof ListSchedules | typeof SteerSchedule

/** A node without one of the optional handlers sends its callers to another. @category models */
export type Handlers = HandlersOf<Exclude<Services, Optional>> & Partial<HandlersOf<Optional>>

/** The `Database` stands for its node. */
const handlersByNode = new WeakMap<Database["Service"], Handlers>()

/** Makes this node answer with `handlers`, until the scope closes. @category layers */
export const serve = (handlers: Handlers) =>
  Effect.flatMap(Database, (database) =>
    Effect.acquireRelease(
      Effect.sync(() => void handlersByNode.set(database, handlers)),
      () => Effect.sync(() => handlersByNode.delete(database))
    )
  )

/** Runners exist while this collection has documents. Part of the stored format of `@distri/cluster`. */
const leases = `${systemPrefix}cluster-leases`

/** Passes each call to the handlers of `serve`. Without them, the caller tries a node that is a runner. */
export const layer = Layer.unwrap(
  Effect.map(Database, (database) => {
    const elsewhere = Effect.flatMap(database.collections, (all) =>
      all.some(({ documents, name }) => name === leases && documents > 0)
        ? redirect("not a runner: it is starting, stopping, or lacks ClusterDistri.layer()")
        : Effect.fail(new NoRunner())
    )
    const forward = (name: keyof Handlers) => (payload: never) =>
      handlersByNode.get(database)?.[name]?.(payload) ?? elsewhere
    const names = Array.from(WorkflowServices.requests.keys()) as Array<keyof Handlers>
    return WorkflowServices.toLayer(
      Object.fromEntries(
        names.map((name) => [name, forward(name)])
      ) as unknown as HandlersOf<Services>
    )
  })
)
