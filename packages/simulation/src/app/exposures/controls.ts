/** Finds calls that withdraw, replace, pause, signal or cancel the background work of another tenant (SIM78). */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { State } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import { find, type Leaf, leavesIn, seatsIn } from "./documents.ts"
import type { Breach, Case } from "./Exposure.ts"

export interface Control {
  /** The name of a queue or a workflow. */
  readonly target: string
  /** The values that tell whose work it is. Absent for a whole queue, which has the work of all tenants. */
  readonly leaves?: ReadonlyArray<Leaf>
}

const [jobs, schedules] = ["distri--cluster-jobs", "distri--cluster-schedules"]

/** Without such work, only its id tells whose it would have been. An id is often joined from others. */
const ofId = (queue: string, id: unknown): Control => {
  const parts = [/[^\w-]/, /[^\dA-Za-z]/].map((separator) => String(id).split(separator))
  return { target: queue, leaves: leavesIn([id, parts]) }
}

const ofJob = (state: State, queue: string, id: unknown): Control => {
  const stored = Tree.get(state.collections, jobs)
  for (const [, { document }] of stored ? Tree.entries(stored.documents) : []) {
    if (document["name"] !== queue || document["state"] === "completed") continue
    const item = JSON.parse(document["item"] as string)
    if (item.id === id) return { target: queue, leaves: leavesIn([item, document["group"]]) }
  }
  return ofId(queue, id)
}

const ofSchedule = (state: State, queue: string, id: unknown): Control => {
  const stored = Tree.get(state.collections, schedules)
  for (const [, { document }] of stored ? Tree.entries(stored.documents) : []) {
    if (document["name"] !== queue || document["id"] !== id) continue
    const element = JSON.parse(document["element"] as string)
    return {
      target: queue,
      leaves: leavesIn([id, element, document["group"], document["ownerId"]])
    }
  }
  return ofId(queue, id)
}

/** The schedules that a successful call has read. No rules protect them, so reading one counts as controlling it. */
export const schedulesRead = (name: string, result: any, state: State): ReadonlyArray<Control> => {
  const [, queue = "", method] = /^(.*)\.(getSchedule|listSchedules)$/s.exec(name) ?? []
  if (method === undefined) return []
  const all: ReadonlyArray<{ id: string }> =
    method === "getSchedule" ? Option.toArray(result) : result
  return all.map(({ id }) => ofSchedule(state, queue, id))
}

/**
 * What a successful call has controlled, if anything. `state` is from before the call. A call without an effect counts
 * too: a stranger's call often repeats that of the owner, who has already paused or withdrawn the work.
 */
export const controlOf = (
  name: string,
  [first, second]: ReadonlyArray<any>,
  state: State,
  runs: ReadonlyMap<unknown, Control>
): Control | undefined => {
  if (name === "WorkflowEngine.interrupt") return runs.get(second)
  if (name === "WorkflowEngine.deferredDone") return runs.get(second.executionId)
  const [, target = "", method = ""] = /^(.*)\.(\w+)$/s.exec(name) ?? []
  if (method === "offer")
    return second?.ifExists === "replace" || second?.debounce
      ? ofJob(state, target, second.id)
      : undefined
  if (method === "withdraw") return ofJob(state, target, first)
  if (/^((un)?schedule|(pause|resume)Schedule)$/.test(method))
    return ofSchedule(state, target, first)
  if (/^((pause|resume)Group|isGroupPaused)$/.test(method))
    return { target, leaves: leavesIn(first) }
  return /^(pause|resume)$/.test(method) ? { target } : undefined
}

/** The work is another's if it names documents, and the caller is a stranger to them all, and may write none. */
export const findControlled = Effect.fnUntraced(function* (of: Case, { leaves, target }: Control) {
  const { before, request } = of.trace
  const { links } = of.before
  const audienceOf = (document: Breach["document"]) => links.audienceOf(request.user, document)
  const breachOf = (document: Breach["document"] | undefined): ReadonlyArray<Breach> =>
    document ? [{ verb: "controls", target, document }] : []
  if (leaves === undefined)
    return breachOf(seatsIn(before).find((seat) => links.isForeign(audienceOf(seat), seat)))
  const named = leaves.flatMap(({ value }) => links.withId(value))
  // The call may have created its own document with the id of one in another collection.
  for (const located of leaves.flatMap(({ value }) => of.after.links.withId(value))) {
    const isNamesake = named.some(
      ({ collection, document }) =>
        document._id === located.document._id && collection !== located.collection
    )
    const isNew = find(before, located.collection, located.document._id) === undefined
    if (isNamesake && isNew && (yield* of.after.allow("write", located))) return []
  }
  for (const located of named) {
    const isOutside = links.isOutsider(request.user, located.document)
    if (!isOutside || (yield* of.before.allow("write", located))) return []
  }
  return breachOf(named[0]?.document)
})
