/** Shows why the jobs of a queue wait (WF102), and pauses and resumes queues and groups for an operator (WF99). */
import type * as Work from "@distri/features/admin/services/Work"
import type { FindGroup, SteerQueue } from "@distri/features/admin/services/WorkflowServices"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type * as Rpc from "effect/rpc/Rpc"
import * as Stream from "effect/Stream"
import { fromLocalReplica, type Job, jobIndexes, Jobs } from "../storage/collections.ts"
import { dateOf } from "../storage/envelopes.ts"
import * as Controls from "../jobs/controls.ts"
import type { Controller, ControlsView } from "../jobs/controlsView.ts"
import * as Policy from "../jobs/policy.ts"
import { claimedIn, withSlots } from "../jobs/queueView.ts"
import { countByGroup } from "../jobs/pure/Planner.ts"
import { defaultPriority, groupOf, laneOf, priorities, priorityOf } from "../jobs/pure/Lanes.ts"
import { findSimilar, refuse } from "../storage/lookups.ts"

const pausedGroupsMax = 100
const inLaneOrder = jobIndexes.lanes.keys.map((path) => [path, 1] as const)

const describeLimits = ({ rates, running }: Controls.Limits) =>
  [
    ...(running === undefined ? [] : [`${running} running`]),
    ...rates.map(({ jobs, perMs }) => `${jobs} per ${Duration.format(Duration.millis(perMs))}`)
  ].join(", ")

const allStops = (view: ControlsView) => [...view.stops.keys()].flatMap((it) => view.stopsOf(it))

/** The names of the queues that are paused or held back, or have a group that is. They may have no job. */
export const stoppedQueues = ({ view }: Controller) =>
  new Set(allStops(view).map(({ name }) => name))

export const summarize = ({ view }: Controller, queue: string, name: string) => {
  const declared = view.claimsOf(queue)?.document.declared
  const { groupLimits, limits } = declared ?? Policy.none
  const [ofQueue, ofGroups] = [describeLimits(limits), describeLimits(groupLimits)]
  const text = [ofQueue, ofGroups && `each group: ${ofGroups}`].filter(Boolean).join("; ")
  const groups = allStops(view).flatMap((stop) =>
    stop.name === name && stop.expiresAt === undefined ? (stop.group ?? []) : []
  )
  const stoppedMs = view.stoppedMs(queue)
  const isHeld = stoppedMs > 0 && stoppedMs < Infinity
  return {
    ...(stoppedMs === Infinity && { isPaused: true }),
    ...(isHeld && { heldUntil: dateOf(view.clock.now() + stoppedMs) }),
    ...(groups.length > 0 && {
      pausedGroups: { names: groups.toSorted().slice(0, pausedGroupsMax), count: groups.length }
    }),
    ...(declared?.hasGroups === true && { hasGroups: true }),
    ...(text !== "" && { limits: text })
  }
}

export type Describe = (
  job: Job
) => Pick<Work.Job, "group" | "isRunning" | "priority" | "waitsFor" | "waitsUntil">

/** Builds a function that describes the jobs of one queue, as of now. */
export const makeDescribe = Effect.fnUntraced(function* (
  { documents, view }: Controller,
  queue: string
) {
  const declared = { ...Policy.none, ...view.claimsOf(queue)?.document.declared }
  const claimed = Policy.limitsRunning(declared)
    ? withSlots(yield* Stream.runCollect(claimedIn(documents, queue)))
    : []
  const running = countByGroup(claimed)
  const ofQueue = view.roomOf(queue, declared.limits, claimed.length)
  const nowMs = view.clock.now()

  const waitOf = ({ at, claim, lane, state }: Job): ReturnType<Describe> => {
    if (state === "queued") return { waitsFor: "key" }
    if (state !== "pending") return {}
    if (at.getTime() > nowMs) return claim === undefined ? {} : { isRunning: true }
    const group = lane && groupOf(lane)
    const rooms = group
      ? [ofQueue, view.roomOf(group, declared.groupLimits, running.get(group) ?? 0)]
      : [ofQueue]
    const { waitMs, waitsFor = "worker" } =
      rooms.find((room) => room.waitsFor === "paused") ??
      rooms
        .toSorted((one, other) => other.waitMs - one.waitMs)
        .find((it) => it.waitsFor === "rate") ??
      rooms.find((room) => room.waitsFor !== undefined) ??
      ofQueue
    return { waitsFor, ...(waitsFor === "rate" && { waitsUntil: dateOf(nowMs + waitMs) }) }
  }
  const describe: Describe = (job) => {
    const priority = job.lane === undefined ? defaultPriority : priorityOf(job.lane)
    return {
      ...(job.group !== undefined && { group: job.group }),
      ...(priority !== defaultPriority && { priority }),
      ...waitOf(job)
    }
  }
  return describe
})

const hasGroups = (view: ControlsView, name: string) =>
  view.claimsOf(Controls.scopeOf(name))?.document.declared?.hasGroups === true

export const findGroup = Effect.fnUntraced(function* (
  { documents, view }: Controller,
  { group, queue: name }: Rpc.Payload<typeof FindGroup>
) {
  // Without groups, the index of lanes may not exist.
  if (!hasGroups(view, name)) return { hasJobs: false }
  const firstWithJobs = Effect.fnUntraced(function* (groups: ReadonlyArray<string>) {
    const scopes = groups.map((each) => Controls.scopeOf(name, each))
    const lanes = scopes.flatMap((scope) => priorities.map((priority) => laneOf(priority, scope)))
    const filter = { state: { $in: ["pending", "queued"] }, lane: { $in: lanes } }
    const { found } = yield* documents.read(
      { collection: Jobs.collection, filter, sort: inLaneOrder },
      { ...fromLocalReplica, limit: 1 }
    )
    return found[0] && groups[scopes.indexOf(groupOf((found[0].document as Job).lane!))]
  })
  if ((yield* firstWithJobs([group])) !== undefined) return { hasJobs: true }
  const similar = yield* findSimilar(group, firstWithJobs)
  return { hasJobs: false, ...(similar !== undefined && { similar }) }
})

export const steer = Effect.fnUntraced(function* (
  { documents, exists, view }: Controller,
  { action, group, queue: name }: Rpc.Payload<typeof SteerQueue>
) {
  const { collection, id } = Controls.pauseOf(name, group)
  if (action === "resume") {
    if (view.stoppedMs(Controls.scopeOf(name, group)) === 0) return false
    const filter = { _id: { $prefix: id } }
    return (yield* documents.execute({ _tag: "DeleteDocuments", collection, filter })).matched > 0
  }
  if (name.startsWith("#"))
    return yield* refuse(
      `the name of the queue ${name} is unknown; pause it once its consumer runs`
    )
  if (group !== undefined && !hasGroups(view, name))
    return yield* refuse(
      `the queue ${name} has no groups; pause the whole queue, or give Queue.make the option group`
    )
  if (!exists()) yield* Controls.create(documents)
  return (yield* documents.execute(Controls.pauseOf(name, group))).modified > 0
})
