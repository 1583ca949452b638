/**
 * Saves the free files whose id a document *mentions*, such as in a URL or as a key, before any is deleted (FI11).
 *
 * A write holds only the files that it has as values. To find the others, the sweeper reads every document. That
 * costs a write nothing, and also finds what an earlier release has stored.
 *
 * **Gotchas**
 *
 * The pages are of different versions, so an id may move to a document that has been passed. Therefore all that is
 * written from the start of the search until the last deletion is searched too.
 */
import * as Array from "effect/Array"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import * as Tree from "@distri/store/tree/Tree"
import { date } from "@distri/store/value/Compare"
import type { Fields } from "@distri/store/value/Value"
import {
  FileRecords,
  freeNow,
  hold,
  Holds,
  updateRecord
} from "@distri/database/node/files/fileRecords"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import type { Documents, Page } from "@distri/database/protocol/Documents"
import { StorageUnavailable } from "@distri/database/protocol/StoredFile"
import { mentionedIds } from "@distri/database/node/files/mentionedIds"

interface Place {
  readonly collection: string
  readonly document: Fields
}

interface Search {
  /** What has been written and not searched yet. */
  readonly written: Array<Place>
  hasMissedWrites: boolean
}

/** The documents of a page, and the ids of one lookup. */
const limit = 250

const isSearched = (collection: string) =>
  collection !== FileRecords.collection && collection !== Holds.collection

export type SaveMentioned = Effect.Success<typeof make>
export type CatchUp = Effect.Success<ReturnType<SaveMentioned>>

/**
 * Returns a function that saves the mentioned files among those that were free before `nowMs`. Its result saves those
 * that were mentioned since, for as long as the scope lasts. One search runs at a time.
 */
export const make = Effect.gen(function* () {
  const { documents, host } = yield* RawDatabase
  let current: Search | undefined
  host!.onChanges({
    push: (_, changes) => {
      if (current === undefined) return
      for (const change of changes)
        if (change.kind !== "dropped" && change.after && isSearched(change.collection))
          current.written.push({ collection: change.collection, document: change.after.document })
    },
    reset: () => {
      if (current !== undefined) current.hasMissedWrites = true
    }
  })

  return Effect.fnUntraced(function* (nowMs: number) {
    const search: Search = { written: [], hasMissedWrites: false }
    yield* Effect.addFinalizer(() => Effect.sync(() => (current = undefined)))
    current = search
    // Under a lock, or a caller would go on while another still saves what both need.
    const catchUp = Semaphore.makeUnsafe(1).withPermit(
      Effect.gen(function* () {
        for (const places of Array.chunksOf(search.written.splice(0), limit))
          yield* Effect.onError(save(documents, places, nowMs), () =>
            Effect.sync(() => (search.hasMissedWrites = true))
          )
        if (search.hasMissedWrites)
          yield* new StorageUnavailable({ message: "the search for their ids has missed writes" })
      })
    )
    for (const [collection] of Tree.entries(host!.current().collections))
      for (let last = isSearched(collection) ? "" : undefined; last !== undefined;) {
        const { found, next }: Pick<Page, "found" | "next"> = yield* pageAfter(
          documents,
          collection,
          last
        )
        const places = found.map(({ document }) => ({ collection, document }))
        yield* Effect.andThen(save(documents, places, nowMs), catchUp)
        last = next === undefined ? undefined : String(found.at(-1)!.document["_id"])
      }
    return catchUp
  })
})

/** One failure among the many pages of a large database does not end the search. */
const pageAfter = (documents: Documents, collection: string, last: string) =>
  documents.read({ collection, filter: { _id: { $gt: last } } }, { limit }).pipe(
    Effect.catchTag("CollectionNotFound", () => Effect.succeed({ found: [] })),
    Effect.retry({ times: 2 })
  )

const save = Effect.fnUntraced(function* (
  documents: Documents,
  places: ReadonlyArray<Place>,
  nowMs: number
) {
  const mentions = new Map<string, Place>()
  for (const place of places)
    for (const fileId of mentionedIds(place.document)) mentions.set(fileId, place)
  for (const $in of Array.chunksOf(mentions.keys(), limit)) {
    const filter = { _id: { $in }, state: "stored", freeAt: { $lt: date(nowMs) } }
    const { found } = yield* documents.read(
      { collection: FileRecords.collection, filter },
      { limit }
    )
    const fileIds = found.map(({ document }) => String(document["_id"]))
    yield* Effect.forEach(fileIds, (fileId) => keep(documents, fileId, mentions.get(fileId)!), {
      concurrency: 16
    })
  }
  yield* Effect.yieldNow
})

/** A job, a run or an event only renews the file's day. With a hold, no user could take a file that it has made (FI4). */
const keep = (documents: Documents, fileId: string, { collection, document }: Place) => {
  const operations = isSystemCollection(collection)
    ? [updateRecord(fileId, { if: { state: "stored", freeAt: { $exists: true } }, ...freeNow })]
    : hold({ fileId }, collection, String(document["_id"]))
  const write = documents.execute({ _tag: "Batch", operations })
  // It has been held or condemned meanwhile.
  return Effect.catchIf(
    write,
    (error) => error._tag === "BatchRefused" && isGone(error.reason),
    () => Effect.void
  )
}

const isGone = ({ _tag }: { readonly _tag: string }) =>
  _tag === "ConditionFailed" || _tag === "DocumentNotFound"
