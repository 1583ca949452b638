/** Deletes requests together with their replies. A request that has changed since it was read stays. */
import { Database } from "@distri/database/node/Database"
import type { Documents, Found } from "@distri/database/protocol/Documents"
import type { SingleOperation } from "@distri/store/command/Command"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Num from "effect/Number"
import * as Stream from "effect/Stream"
import { hasReason, open, Replies, type Request, Requests } from "../storage/collections.ts"
import type { Retention } from "../workflows/retention.ts"

/** The database's limit on the documents that one operation matches. */
export const matchesMax = 10_000
/** A batch has at most 100 operations: one for each request, and one for their replies. */
const requestsPerBatchMax = 99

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

export type Group = ReadonlyArray<Found<Request>>

export const deletionOf = ({ document, rev }: Found<Request>): SingleOperation => ({
  _tag: "DeleteDocument",
  collection: Requests.collection,
  id: document._id,
  ifRev: rev
})

export type Deletion = Effect.Success<ReturnType<typeof make>>

export const make = Effect.fnUntraced(function* (retention: Pick<Retention, "replayTest">) {
  const requests = yield* open(Requests)
  const { documents } = yield* Database
  const deleteRequests = (all: Group) => deleteAll(documents, all)

  return {
    deleteRequests,
    deleteUnneeded: (page: Group) => Effect.flatMap(unneeded(retention, page), deleteRequests),
    /** Deletes all requests to one entity. */
    deleteEntity: (entity: string) =>
      requests.read({ filter: { entity } }, { limit: 1000 }).pipe(
        Effect.tap(({ found }) => deleteRequests(found)),
        Effect.repeat({ until: ({ found }) => found.length === 0 })
      ),
    /** Deletes up to `limit` messages that ended before `beforeMs`, but none that a run may send again. */
    deleteMessages: Effect.fnUntraced(function* (
      entityType: string,
      beforeMs: number,
      limit: number
    ) {
      const filter = { isPending: false, entityType, finishedAt: { $lt: beforeMs } }
      const found = yield* requests
        .stream({ filter, sort: [["finishedAt", 1]] }, { limit: 1000 })
        .pipe(
          Stream.chunks,
          Stream.mapEffect((page) => unneeded(retention, page)),
          Stream.flattenIterable,
          Stream.take(limit),
          Stream.runCollect
        )
      return yield* deleteRequests(found)
    })
  }
})

/** Of ended messages, those that no run may send again. */
const unneeded = Effect.fnUntraced(function* (
  retention: Pick<Retention, "replayTest">,
  page: Group
) {
  const mayBeSentAgain = yield* retention.replayTest
  const isUnneeded = ({ document }: Found<Request>) =>
    Effect.map(mayBeSentAgain(document.run, document.finishedAt!), (may) => !may)
  return yield* Effect.filter(page, isUnneeded, { concurrency: 100 })
})

/** Deletes all of `page` in one batch, or none if one of them has changed. Returns how many. */
const deletePage = Effect.fnUntraced(
  function* (documents: Documents, page: Group) {
    const ids = page.map(({ document }) => document._id)
    const replyDeletion = { ...replyDeletionOf(ids), limit: matchesMax }
    const operations = [...page.map(deletionOf), replyDeletion]
    let written = yield* documents.execute({ _tag: "Batch", operations })
    while (written.matched >= matchesMax) written = yield* documents.execute(replyDeletion)
    return page.length
  },
  Effect.catchIf(hasReason("RevisionMismatch", "DocumentNotFound"), () => Effect.succeed(0))
)

export const deleteAll = (documents: Documents, all: Group) =>
  Effect.forEach(Arr.chunksOf(all, requestsPerBatchMax), (page) => deletePage(documents, page), {
    concurrency: 4
  }).pipe(Effect.map(Num.sumAll))
