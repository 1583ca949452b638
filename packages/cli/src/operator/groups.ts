/** Tells the operator if the group of `queues pause` or `queues resume` matches nothing (WF108). */
import { Client, type Work } from "@distri/core"
import { FindGroup } from "@distri/features/admin/WorkflowServices"
import { nearNames } from "@distri/rpc/base/nearNames"
import * as Effect from "effect/Effect"
import { note } from "../terminal/Output.ts"

/** The pause stays, because an operator may pause a group before its first job. A failed lookup only omits the note. */
export const noteIfUnused = Effect.fnUntraced(
  function* (queue: string, group: string) {
    const { call } = yield* Client
    const { hasJobs, similar } = yield* call(FindGroup, { queue, group }, { timeout: "5 seconds" })
    if (hasJobs) return
    const hint = similar === undefined ? "the pause applies to later jobs" : didYouMean(similar)
    yield* note(`no pending job of ${queue} has the group ${JSON.stringify(group)}; ${hint}`)
  },
  (noting) => Effect.ignore(noting)
)

/** For a group that was not paused. */
export const noteSimilarPaused = (queue: Work.WorkSummary["queues"][number], group: string) => {
  const paused = new Set(queue.pausedGroups?.names)
  const similar = nearNames(group).find((near) => paused.has(near))
  return similar === undefined ? Effect.void : note(didYouMean(similar))
}

const didYouMean = (name: string) => `did you mean ${JSON.stringify(name)}?`
