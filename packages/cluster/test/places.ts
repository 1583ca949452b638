/** The kinds of background work, each with a way to run a piece of code once as such work. */
import { Effect, type Layer, Schedule, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity } from "effect/workflow"
import { CronJob, Queue } from "../src/index.ts"
import { Flow } from "./runners.ts"
import type { Tag } from "../../harness/tags.ts"

export type Work = Effect.Effect<unknown, unknown, any>

export interface Place {
  readonly name: string
  readonly tags?: ReadonlyArray<Tag>
  readonly layer: (work: Work) => Layer.Layer<never>
  readonly start: Effect.Effect<unknown, unknown>
}

export class Tasks extends Queue.make("tasks", Schema.String, {
  retrySchedule: Schedule.spaced("100 millis")
}) {}

const Desk = Entity.make("Desk", [Rpc.make("Work")]).annotateRpcs(ClusterSchema.Persisted, true)

const handlerOf = (work: Work) => () => Effect.orDie(Effect.asVoid(work)) as Effect.Effect<void>

export const inWorkflow = {
  name: "a workflow",
  layer: (work: Work) => Flow.toLayer(handlerOf(work)),
  start: Flow.execute({ id: "a" }, { discard: true })
} as unknown as Place

export const inJob = {
  name: "a job",
  layer: (work: Work) => Tasks.consume(handlerOf(work)),
  start: Tasks.offer("a")
} as unknown as Place

export const inMessage = {
  name: "a message",
  tags: ["long"],
  layer: (work: Work) => Desk.toLayer({ Work: handlerOf(work) }),
  start: Effect.flatMap(Desk.client, (desk) => desk("a").Work(undefined, { discard: true }))
} as unknown as Place

/** The time of the first run of each piece of work. Later runs do nothing. */
const firstTimes = new WeakMap<Work, number>()

export const inCronRun = {
  name: "a cron run",
  layer: (work: Work) =>
    CronJob.make("report", "* * * * * *", { zone: "UTC" }, ({ epochMilliseconds: at }) => {
      if (!firstTimes.has(work)) firstTimes.set(work, at)
      return firstTimes.get(work) === at ? handlerOf(work)() : Effect.void
    }),
  start: Effect.void
} as unknown as Place

export const places = [inWorkflow, inJob, inCronRun, inMessage]

export const inActivityOf = (place: Place): Place => ({
  ...place,
  name: `an activity of ${place.name}`,
  layer: (work) =>
    place.layer(Activity.make({ name: "long", execute: Effect.orDie(Effect.asVoid(work)) }))
})
