/** Deletes requests together with their replies. A request that has changed since it was read stays. */
import { Database } from "@distri/core/database/node/Database"
import type { Found } from "@distri/core/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import {
  fromLocalReplica,
  idsPerFilterMax,
  open,
  reasonOf,
  Replies,
  type Request,
  Requests
} from "./collections.ts"
import { hashOf, isRun, timerType } from "./envelopes.ts"
import type { Entry } from "./runTable.ts"
import type { Runs } from "./runs.ts"

/** The database's limit on the documents that one operation matches. */
export const matchesMax = 10_000
/** A batch has at most 100 operations: one for each request, one for their replies, and one check. */
const requestsPerBatchMax = 98
/** A run and its timers are two entities. */
const runsPerRead = idsPerFilterMax / 2

export const replyDeletionOf = (ids: ReadonlyArray<string>) =>
  ({
    _tag: "DeleteDocuments",
    collection: Replies.collection,
    filter: { request: { $in: ids } },
    // In the order of the index, so that the search ends at its limit, however long a stream was.
    sort: [
      ["request", 1],
      ["sequence", 1]
    ]
  }) as const

const { collection } = Requests
type Group = ReadonlyArray<Found<Request>>

export type Deletion = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (runs: Runs) {
  const requests = yield* open(Requests)
  const deleteGroups = yield* makeDeleteGroups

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
      deleted += yield* deleteGroups(groups)
    }
    return deleted
  })

  return {
    requestsOf,
    deleteRuns,
    deleteRequests: (all: Group) => deleteGroups(all.map(Arr.of)),
    /** Deletes all requests to one entity. */
    deleteEntity: (entity: string) =>
      requests.read({ filter: { entity } }, { limit: 1000 }).pipe(
        Effect.tap(({ found }) => deleteGroups(found.map(Arr.of))),
        Effect.repeat({ until: ({ found }) => found.length === 0 })
      ),
    /** Deletes up to `limit` messages that ended before `beforeMs`, but none that a run may send again. */
    deleteMessages: Effect.fnUntraced(function* (
      entityType: string,
      beforeMs: number,
      limit: number
    ) {
      const mayBeSentAgain = (yield* runs.current).replayTest()
      const filter = { isPending: false, entityType, finishedAt: { $lt: beforeMs } }
      const found = yield* requests
        .stream({ filter, sort: [["finishedAt", 1]] }, { limit: 1000 })
        .pipe(
          Stream.filter(({ document }) => !mayBeSentAgain(document.run, document.finishedAt!)),
          Stream.take(limit),
          Stream.runCollect
        )
      return yield* deleteGroups(found.map(Arr.of))
    })
  }
})

/**
 * Builds a function that deletes groups of requests, and counts the groups. A group goes in one batch if it fits.
 * Otherwise its last request goes last, and the batches before it fail if that request has changed.
 */
const makeDeleteGroups = Effect.gen(function* () {
  const { documents } = yield* Database

  const deletePage = Effect.fnUntraced(function* (page: Group, unchanged?: Found<Request>) {
    const operations = page.map(({ document, rev }): SingleOperation => ({
      _tag: "DeleteDocument",
      collection,
      id: document._id,
      ifRev: rev
    }))
    // This update changes nothing, because no `deliverAt` is lower.
    if (unchanged !== undefined)
      operations.push({
        _tag: "UpdateDocument",
        collection,
        id: unchanged.document._id,
        max: { deliverAt: -Number.MAX_VALUE },
        ifRev: unchanged.rev
      })
    const replyDeletion = {
      ...replyDeletionOf(page.map(({ document }) => document._id)),
      limit: matchesMax
    }
    let written = yield* documents.execute({
      _tag: "Batch",
      operations: [...operations, replyDeletion]
    })
    while (written.matched >= matchesMax) written = yield* documents.execute(replyDeletion)
  })

  const deletePack = (pack: ReadonlyArray<Group>) => {
    const all = pack.flat()
    const pages = Arr.chunksOf(all, requestsPerBatchMax)
    return Effect.forEach(pages, (page, at) =>
      deletePage(page, at < pages.length - 1 ? all.at(-1) : undefined)
    ).pipe(
      Effect.as(pack.length),
      Effect.catchIf(
        (error) => ["RevisionMismatch", "DocumentNotFound"].includes(reasonOf(error)._tag),
        () => Effect.succeed(0)
      )
    )
  }

  return (groups: ReadonlyArray<Group>) =>
    Effect.map(Effect.forEach(packed(groups), deletePack, { concurrency: 4 }), (counts) =>
      counts.reduce((sum, count) => sum + count, 0)
    )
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
