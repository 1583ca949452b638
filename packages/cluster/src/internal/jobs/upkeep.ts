/** The writes that prepare a queue with lanes for a claim. Any node may repeat them at any time. */
import type { Documents } from "@distri/core/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Equal from "effect/Equal"
import {
  fromLocalReplica,
  idsPerFilterMax,
  ignoreObsolete,
  type Job,
  Jobs
} from "../storage/collections.ts"
import { isAbandoned } from "./takeover.ts"
import { defaultPriority, laneOf } from "./pure/Lanes.ts"
import type { Consumer } from "./consumer.ts"
import { create, scopeOf, updateOfClaims } from "./controls.ts"
import type { Controller } from "./controlsView.ts"
import * as Policy from "./policy.ts"
import { shouldReserve } from "./pure/Contention.ts"
import type { LogClock } from "./logClock.ts"
import { type QueueView, unclaimedIn } from "./queueView.ts"

const { collection } = Jobs
const operationsMax = 100

/** The fields that put a job into its lane. Jobs without a group share the group "". */
export const laneFieldsOf = (name: string, group?: string, priority: number = defaultPriority) => ({
  lane: laneOf(priority, scopeOf(name, group ?? "")),
  ...(group !== undefined && { group })
})

/** Gives a lane to each pending job that was offered without one, as by a release whose queue had no options (WF101). */
export const assignLanes = Effect.fnUntraced(
  function* (
    { documents }: Controller,
    name: string,
    view: QueueView,
    { groupOfJob = () => Effect.undefined }: Consumer
  ) {
    view.mayLackLanes = false
    const query = { collection, filter: { ...unclaimedIn(view.queue), lane: null } }
    while (true) {
      const { found, next } = yield* documents.read(query, {
        ...fromLocalReplica,
        limit: idsPerFilterMax
      })
      const idsByGroup = new Map<string | undefined, Array<string>>()
      for (const { document } of found) {
        const group = yield* groupOfJob(document as Job)
        idsByGroup.set(group, [...(idsByGroup.get(group) ?? []), (document as Job)._id])
      }
      const updates = Array.from(idsByGroup, ([group, ids]): SingleOperation => {
        // In `$and`, so that the search goes by id.
        const filter = { _id: { $in: ids }, $and: [{ state: "pending" }, { lane: null }] }
        return { _tag: "UpdateDocuments", collection, filter, set: laneFieldsOf(name, group) }
      })
      for (const operations of Arr.chunksOf(updates, operationsMax))
        yield* documents.execute({ _tag: "Batch", operations })
      if (next === undefined) return
    }
  },
  (assigning, _, __, view) =>
    Effect.onError(assigning, () => Effect.sync(() => void (view.mayLackLanes = true)))
)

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
  for (const [id, { document, rev, seenMs }] of claimed.all) {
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
        ifRev: rev,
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
