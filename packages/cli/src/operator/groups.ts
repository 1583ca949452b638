/** Tells the operator if the group of `queues pause` or `queues resume` matches nothing (WF108). */
import { Client, ListJobs, type Work } from "@distri/core"
import { FindGroup } from "@distri/core/cloud/workflows/WorkflowServices"
import { nearNames } from "@distri/core/nearNames"
import * as Effect from "effect/Effect"
import { formatNumber, note } from "../Output.ts"

const sampleMax = 1000

const nearestOf = (group: string, known: Iterable<string | undefined>) => {
  const names = new Set(known)
  return nearNames(group).find((near) => names.has(near))
}

/** Nodes up to 0.5.0 cannot look a group up, so this searches their first page of jobs. */
const findInSample = Effect.fnUntraced(function* (queue: string, group: string) {
  const { call } = yield* Client
  const { jobs, next } = yield* call(ListJobs, { queue, state: "pending", limit: sampleMax })
  const groups = jobs.map((job) => job.group)
  const searched = next === undefined ? undefined : jobs.length
  return { hasJobs: groups.includes(group), similar: nearestOf(group, groups), searched }
})

/** The pause stays, because an operator may pause a group before its first job. */
export const noteIfUnused = Effect.fnUntraced(function* (queue: string, group: string) {
  const { call } = yield* Client
  const { hasJobs, searched, similar } = yield* call(
    FindGroup,
    { queue, group },
    { timeout: "5 seconds" }
  ).pipe(
    Effect.map((found) => ({ ...found, searched: undefined })),
    Effect.catch(() => findInSample(queue, group))
  )
  if (hasJobs) return
  const jobs =
    searched === undefined
      ? "no pending job"
      : `none of the ${formatNumber(searched)} oldest pending jobs`
  const hint = similar === undefined ? "the pause applies to later jobs" : didYouMean(similar)
  yield* note(`${jobs} of ${queue} has the group ${JSON.stringify(group)}; ${hint}`)
})

/** For a group that was not paused. */
export const noteSimilarPaused = (queue: Work.WorkSummary["queues"][number], group: string) => {
  const similar = nearestOf(group, queue.pausedGroups?.names ?? [])
  return similar === undefined ? Effect.void : note(didYouMean(similar))
}

const didYouMean = (name: string) => `did you mean ${JSON.stringify(name)}?`
