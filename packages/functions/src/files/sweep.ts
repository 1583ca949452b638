/**
 * Lets the leader release the holds of documents that no longer have their file, and delete the files that stay free
 * (FI2). Each write names the revisions that it has read, so a former leader does no harm.
 *
 * Twice a day, if a file is free, it searches all documents for the ids of the free files (`mentions.ts`), and then
 * deletes. So it looks for each file before its day is over.
 *
 * It never lists the storage. So a cloud that has lost its records, or never had them, deletes nothing (FI5).
 *
 * Log time leaps ahead if a sole voter starts with a wrong clock. So the sweeper notes the time every three hours,
 * and also wants to have seen a hold or a free file in several of those notes (FI13).
 */
import * as Array from "effect/Array"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { date } from "@distri/store/value/Compare"
import { Database } from "@distri/database/node/Database"
import {
  FileRecords,
  type Hold,
  freeNow,
  Holds,
  KeepFreeMs,
  updateRecord
} from "@distri/database/node/files/fileRecords"
import type { Documents, Found } from "@distri/database/protocol/Documents"
import { idLength } from "@distri/database/protocol/StoredFile"
import { isLogFault, leaderTask } from "@distri/log/leaderTask"
import { NodeStorage } from "@distri/database/protocol/storage/NodeStorage"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { mentionedIds } from "@distri/database/node/files/mentionedIds"
import * as Mentions from "./mentions.ts"

export const keyOf = (fileId: string) => `files/${fileId}`

/** A round takes this many holds and files, whatever their number: up to five million of each in a day. */
const limit = 500
const concurrency = 16

/** This document among the holds sorts first. Its `id` is the last hold that was checked, so a new leader goes on. */
const cursor = { collection: Holds.collection, id: "cursor" }

/** `noted` has log times, the latest first. */
type Cursor = Hold & { readonly noted?: ReadonlyArray<number> }

/** With one leap among them, four notes span at least six hours, and six notes twelve. */
const notesOfHold = 4
const notesOfFile = 6

/** Never ends. */
export const sweep = Effect.gen(function* () {
  const keepMs = yield* KeepFreeMs
  const collect = collector(keepMs, yield* Mentions.make)
  const [soonMs, laterMs] = [pauseMs(keepMs), keepMs / 24]
  yield* Effect.sleep(soonMs)
  return yield* leaderTask({
    name: "the deletion of unused files",
    step: () =>
      Effect.map(round(keepMs, collect), (hasMore) => ({ afterMs: hasMore ? soonMs : laterMs })),
    backoff: { firstMs: soonMs, maxMs: laterMs }
  })
})

const pauseMs = (keepMs: number) => Math.min(8000, keepMs / 24)

/** A part of a round that fails does not hold up the rest. The next pass repeats it. */
const orLater = Effect.catch(({ message }: { readonly message: string }) =>
  Effect.logWarning(`unused files are deleted later: ${message}`)
)

/** An unavailable log would fail all other holds too, each after its timeout. */
const resultOrFault = <A, E extends { readonly _tag: string }>(work: Effect.Effect<A, E>) =>
  Effect.tap(Effect.result(work), (result) =>
    Result.isFailure(result) && isLogFault(result.failure)
      ? Effect.fail(result.failure)
      : Effect.void
  )

/** Returns whether work is left. */
const round = Effect.fnUntraced(function* (keepMs: number, collect: ReturnType<typeof collector>) {
  const { documents } = yield* RawDatabase
  const update = { _tag: "UpdateDocument", ...cursor, upsert: true } as const
  // Only a write tells the time of an idle log.
  const { found } = yield* documents.execute({
    ...update,
    currentDate: { at: true },
    returning: "after"
  })
  const { at, id: last = cursor.id, noted: before = [] } = found![0]!.document as Cursor
  const nowMs = Number(at)
  const isNoteDue = nowMs - (before[0] ?? 0) >= keepMs / 8
  const noted = isNoteDue ? [nowMs, ...before].slice(0, notesOfFile) : before
  const settledMs = Math.min(nowMs - keepMs / 2, noted[notesOfHold - 1] ?? 0)
  const freeMs = Math.min(nowMs - keepMs, noted[notesOfFile - 1] ?? 0)
  const page = yield* documents.read(
    { collection: Holds.collection, filter: { _id: { $gt: last } } },
    { limit }
  )
  const settled = page.found.filter(({ document }) => Number(document["at"]) < settledMs)
  // A document with many files is read once.
  const byDocument = Array.groupBy(settled, ({ document }) =>
    String(document["_id"]).slice(idLength)
  )
  const stale = yield* Effect.forEach(
    Object.values(byDocument),
    (holds) => resultOrFault(staleOf(documents, holds)),
    { concurrency }
  )
  // In turn, since they may be of one file.
  const released = yield* Effect.forEach(
    stale.flatMap((result) => (Result.isSuccess(result) ? result.success : [])),
    (hold) => resultOrFault(release(documents, hold))
  )
  yield* orLater(Effect.fromResult(Result.all(stale)))
  yield* orLater(Effect.fromResult(Result.all(released)))
  const id = page.next === undefined ? cursor.id : page.found.at(-1)!.document["_id"]!
  if (id !== last || isNoteDue) yield* documents.execute({ ...update, set: { id, noted } })
  yield* orLater(collect(nowMs, freeMs))
  return page.next !== undefined
})

const fileOf = ({ document }: Found) => String(document["_id"]).slice(0, idLength)

/** `holds` are those of one document. */
const staleOf = Effect.fnUntraced(function* (documents: Documents, holds: ReadonlyArray<Found>) {
  const { collection, id } = holds[0]!.document as Hold
  const found = yield* Effect.catchTag(
    documents.get(collection, id),
    "CollectionNotFound",
    () => Effect.succeedNone
  )
  const fileIds = mentionedIds(Option.getOrUndefined(found)?.document)
  return holds.filter((hold) => !fileIds.has(fileOf(hold)))
})

const release = Effect.fnUntraced(
  function* (documents: Documents, hold: Found) {
    const [{ collection }, fileId] = [Holds, fileOf(hold)]
    const record = yield* documents.get(FileRecords.collection, fileId)
    if (Option.isNone(record)) return
    const filter = { _id: { $gt: `${fileId}/`, $lt: `${fileId}0` } }
    const { found: holds } = yield* documents.read({ collection, filter }, { limit: 2 })
    yield* documents.execute({
      _tag: "Batch",
      operations: [
        { _tag: "DeleteDocument", collection, id: String(hold.document["_id"]), ifRev: hold.rev },
        updateRecord(fileId, {
          ifRev: record.value.rev,
          inc: { changes: 1 },
          ...(holds.length === 1 && freeNow)
        })
      ]
    })
  },
  Effect.catchTag("BatchRefused", () => Effect.void)
)

const freeBefore = (documents: Documents, timeMs: number, count: number) =>
  documents.read(
    {
      collection: FileRecords.collection,
      filter: { freeAt: { $lt: date(timeMs) } },
      sort: [["freeAt", 1]]
    },
    { limit: count }
  )

/** Returns a function that searches, and deletes what was free before `freeMs`, if it is time for that. */
const collector = (keepMs: number, saveMentioned: Mentions.SaveMentioned) => {
  let searchedMs = -Infinity
  return Effect.fnUntraced(function* (nowMs: number, freeMs: number) {
    if (nowMs < searchedMs + keepMs / 2) return
    const [{ documents }, storage] = [yield* Database, yield* NodeStorage]
    // Most uploads are free only for a moment, and need no search.
    if ((yield* freeBefore(documents, nowMs - keepMs / 4, 1)).found.length === 0) return
    const catchUp = yield* saveMentioned(nowMs)
    searchedMs = nowMs
    // A backup that is older than a file's `freeAt` may refer to it (FI6).
    const dueMs = Math.min(freeMs, (yield* storage.retainedSinceMs) - keepMs)
    while (yield* deleteFree(dueMs, catchUp)) yield* Effect.sleep(pauseMs(keepMs))
  }, Effect.scoped)
}

/** Returns whether work is left. */
const deleteFree = Effect.fnUntraced(function* (dueMs: number, catchUp: Mentions.CatchUp) {
  const [{ documents }, storage] = [yield* Database, yield* NodeStorage]
  const { found, next } = yield* freeBefore(documents, dueMs, limit)
  const remove = Effect.fnUntraced(
    function* (record: Found) {
      const id = fileOf(record)
      // If this saves the file, its record gets another revision.
      yield* catchUp
      const { found: condemned } = yield* documents.execute(
        updateRecord(id, { ifRev: record.rev, set: { state: "condemned" }, returning: "after" })
      )
      yield* storage.delete(keyOf(id))
      yield* documents.execute({
        _tag: "DeleteDocument",
        collection: FileRecords.collection,
        id,
        ifRev: condemned![0]!.rev
      })
    },
    Effect.catchTag(["RevisionMismatch", "DocumentNotFound"], () => Effect.void),
    // One object that cannot be deleted does not hold up the others.
    Effect.result
  )
  const results = yield* Effect.forEach(found, remove, { concurrency })
  // The next page begins with those that have failed, until only such are left.
  if (!results.some(Result.isSuccess)) yield* Effect.fromResult(Result.all(results))
  return next !== undefined || results.some(Result.isFailure)
})
