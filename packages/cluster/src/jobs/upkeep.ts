/** The writes that prepare a queue with lanes for a claim. Any node may repeat them at any time. */
import type { Documents, Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import * as Stream from "effect/Stream"
import { idsPerFilterMax, ignoreObsolete, type Job, Jobs } from "../storage/collections.ts"
import { isAbandoned } from "./takeover.ts"
import { defaultPriority, laneOf, priorities, priorityOf } from "./pure/Lanes.ts"
import type { Consumer } from "./consumer.ts"
import { create, scopeOf, updateOfClaims } from "./controls.ts"
import type { Controller } from "./controlsView.ts"
import { readAll } from "./mirror.ts"
import * as Policy from "./policy.ts"
import { shouldReserve } from "./pure/Contention.ts"
import type { LogClock } from "./logClock.ts"
import { type QueueView, unclaimedIn } from "./queueView.ts"
import { earliestFirst } from "./stored.ts"

const { collection } = Jobs
const operationsMax = 100

/** The fields that put a job into its lane. Jobs without a group share the group "". */
export const laneFieldsOf = (name: string, group?: string, priority: number = defaultPriority) => ({
  lane: laneOf(priority, scopeOf(name, group ?? "")),
  ...(group !== undefined && { group })
})

/** The pending jobs that lack a lane or a group, as they were offered by a release with other options. */
const unassignedIn = (documents: Documents, name: string, view: QueueView) => {
  const filters: Array<Fields> = []
  if (view.mayLackLanes) filters.push({ ...unclaimedIn(view.queue), lane: null })
  const waiting = { state: "pending", claim: null, group: null }
  if (view.hasGroups && view.ungrouped === undefined)
    for (const priority of priorities)
      filters.push({ ...waiting, lane: laneFieldsOf(name, undefined, priority).lane })
  // In `$and`, so that the search goes by id.
  for (const $in of Arr.chunksOf(view.ungrouped ?? [], idsPerFilterMax))
    filters.push({ _id: { $in }, $and: [waiting] })
  view.mayLackLanes = false
  view.ungrouped = new Set()
  return Stream.flatMap(Stream.fromArray(filters), (filter) => {
    const order = "group" in filter ? { sort: earliestFirst } : {}
    return readAll<Job>(documents, { collection, filter, ...order })
  })
}

/** Gives each such job the lane and the group that this node's options call for. It keeps its priority (WF101). */
export const assignLanes = (
  { documents }: Controller,
  name: string,
  view: QueueView,
  { groupOfJob = () => Effect.undefined }: Consumer
) => {
  const assign = Effect.fnUntraced(function* (page: ReadonlyArray<Found<Job>>) {
    const moves = new Map<string, { from: string | null; set: Fields; ids: Array<string> }>()
    for (const { document: job } of page) {
      const [from, group] = [job.lane ?? null, yield* groupOfJob(job)]
      if (from !== null && group === undefined) continue
      const set = laneFieldsOf(name, group, from === null ? undefined : priorityOf(from))
      const key = JSON.stringify([from, set])
      if (!moves.has(key)) moves.set(key, { from, set, ids: [] })
      moves.get(key)!.ids.push(job._id)
    }
    const updates = Array.from(moves.values(), ({ from, ids, set }): SingleOperation => {
      const $and = [{ state: "pending" }, { lane: from }, { claim: null }, { group: null }]
      return { _tag: "UpdateDocuments", collection, filter: { _id: { $in: ids }, $and }, set }
    })
    for (const operations of Arr.chunksOf(updates, operationsMax))
      yield* documents.execute({ _tag: "Batch", operations })
  })
  return Stream.suspend(() => unassignedIn(documents, name, view)).pipe(
    Stream.rechunk(idsPerFilterMax),
    Stream.runForEachArray(assign),
    Effect.onError(() =>
      Effect.sync(() => {
        view.mayLackLanes = true
        view.ungrouped = undefined
      })
    )
  )
}

/** Stores the limits of this node's consumer for operators, in the document that orders the claims. */
export const declare = Effect.fnUntraced(function* (
  { documents, exists, view }: Controller,
  name: string,
  policy: Policy.Policy | undefined
) {
  const { groupLimits, limits } = policy ?? Policy.none
  const declared = { limits, groupLimits, hasGroups: policy?.groupOf !== undefined }
  const stored = view.claimsOf(scopeOf(name))?.document.declared
  if (stored !== undefined && (policy === undefined || Equal.equals(stored, declared))) return
  if (!exists()) yield* create(documents)
  yield* documents.execute({
    ...updateOfClaims(scopeOf(name)),
    set: { name, declared },
    upsert: true
  })
})

/** After a lost claim, reserves the next one, if the winner has left work (`pure/Contention.ts`). */
export const reserve = ({ documents, view }: Controller, queue: string, self: string) => {
  const winner = view.claimsOf(queue)
  if (winner === undefined || !shouldReserve(winner.document)) return Effect.void
  const changes = { if: { reservedBy: null }, set: { reservedBy: self } }
  return ignoreObsolete(documents.execute({ ...updateOfClaims(queue), ...changes }))
}

/** The claims whose worker must have stopped its handler, and the time until that holds for the next. */
export const findLapsed = ({ claimed }: QueueView, clock: LogClock, leaseMs: number) => {
  const revocations: Array<SingleOperation> = []
  let nextMs = Infinity
  for (const [id, { document, seenMs }] of claimed.all) {
    const ageMs = clock.ageOf(document.at.getTime() - leaseMs, seenMs)
    // Both clocks round down.
    const leftMs = isAbandoned(document) ? 0 : leaseMs + 2 - ageMs
    if (leftMs > 0) nextMs = Math.min(nextMs, leftMs)
    // This node may have missed a renewal, so the slot is free only once this has committed.
    else
      revocations.push({
        _tag: "UpdateDocument",
        collection,
        id,
        // Not `ifRev`, because debounced offers also change a running job.
        if: { claim: document.claim!, at: document.at },
        unset: ["claim", "worker"]
      })
  }
  return { revocations, nextMs }
}

export const revoke = (documents: Documents, revocations: ReadonlyArray<SingleOperation>) =>
  Effect.forEach(revocations, (each) => ignoreObsolete(documents.execute(each)), {
    concurrency: operationsMax,
    discard: true
  })
