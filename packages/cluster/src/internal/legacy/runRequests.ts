/** Reads and deletes the requests that make up a run: its own, and those of its steps, signals and timers. */
import { Database } from "@distri/core/database/node/Database"
import type { Found } from "@distri/core/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  idsPerFilterMax,
  open,
  type Request,
  Requests
} from "../storage/collections.ts"
import { hashOf } from "../storage/envelopes.ts"
import { deleteAll, deletePage, type Group, requestsPerBatchMax } from "../entities/deletion.ts"
import { timerType } from "../storage/effectInternals.ts"
import { isRun } from "./envelopes.ts"
import type { Entry } from "./runTable.ts"

/** A run and its timers are two entities. */
const runsPerRead = idsPerFilterMax / 2

export type RunRequests = Effect.Success<typeof make>

export const make = Effect.gen(function* () {
  const requests = yield* open(Requests)
  const { documents } = yield* Database

  /**
   * Returns how many runs it has deleted. A run goes in one batch if it fits. Otherwise its last request goes last,
   * and the batches before it fail if that request has changed.
   */
  const deletePack = Effect.fnUntraced(function* (pack: ReadonlyArray<Group>) {
    const all = pack.flat()
    const pages = Arr.chunksOf(all, requestsPerBatchMax)
    for (const page of pages) {
      const checks = page === pages.at(-1) ? [] : [unchanged(all.at(-1)!)]
      if ((yield* deletePage(documents, page, checks)) === 0) return 0
    }
    return pack.length
  })

  /** The requests of the runs and of their timers, by the entity of the run. */
  const requestsOf = Effect.fnUntraced(function* (entries: ReadonlyArray<Entry>) {
    const ownerOf = new Map<string, string>()
    for (const { entity, executionId } of entries)
      ownerOf.set(entity, entity).set(hashOf(timerType, executionId), entity)
    const found = yield* Stream.runCollect(
      requests.stream(
        { filter: { entity: { $in: [...ownerOf.keys()] } }, sort: [["entity", 1]] },
        { ...fromLocalReplica, limit: 1000 }
      )
    )
    return new Map(
      Object.entries(Arr.groupBy(found, ({ document }) => ownerOf.get(document.entity)!))
    )
  })

  /** Deletes each run whole, unless it has changed since `entries` was read. Returns how many it deleted. */
  const deleteRuns = Effect.fnUntraced(function* (entries: ReadonlyArray<Entry>) {
    let deleted = 0
    // A copy, because the table goes on changing its entries.
    for (const page of Arr.chunksOf(
      entries.map((entry) => ({ ...entry })),
      runsPerRead
    )) {
      const byEntity = yield* requestsOf(page)
      const groups = page.flatMap(({ entity, run }): Array<Group> => {
        const all: Group = byEntity.get(entity) ?? []
        if (run === undefined) return all.some(({ document }) => isRun(document)) ? [] : [all]
        const own = all.find(({ document }) => document._id === run.requestId)
        if (own === undefined || own.document.lastReply !== run.lastReply) return []
        return [[...all.filter((each) => each !== own), own]]
      })
      deleted += Num.sumAll(yield* Effect.forEach(packed(groups), deletePack, { concurrency: 4 }))
    }
    return deleted
  })

  return { of: requestsOf, deleteRuns, deleteRequests: (all: Group) => deleteAll(documents, all) }
})

/** Refuses its batch if the request has changed. It changes nothing itself, because no `deliverAt` is lower. */
export const unchanged = ({ document, rev }: Found<Request>): SingleOperation => ({
  _tag: "UpdateDocument",
  collection: Requests.collection,
  id: document._id,
  max: { deliverAt: -Number.MAX_VALUE },
  ifRev: rev
})

/** Puts as many whole groups together as one batch can delete. */
const packed = (groups: ReadonlyArray<Group>): Array<Array<Group>> => {
  const packs: Array<Array<Group>> = []
  let room = -1
  for (const group of groups) {
    if (group.length > room) {
      packs.push([])
      room = requestsPerBatchMax
    }
    packs.at(-1)!.push(group)
    room -= group.length
  }
  return packs
}
