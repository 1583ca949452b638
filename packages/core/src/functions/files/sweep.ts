/**
 * Lets the leader release the holds of documents that no longer have their file, and delete the files that stay free
 * (FI2). Each write names the revisions that it has read, so a former leader does no harm.
 *
 * It never lists the storage. So a cloud that has lost its records, or never had them, deletes nothing (FI5).
 */
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import { date } from "@distri/store/value/Compare"
import { Database } from "../../database/node/Database.ts"
import {
  FileRecords,
  type Hold,
  freeNow,
  Holds,
  KeepFreeMs,
  referencesIn,
  updateRecord
} from "../../database/node/internal/fileRecords.ts"
import type { Documents, Found } from "../../database/protocol/Documents.ts"
import { idLength } from "../../database/protocol/StoredFile.ts"
import { ReplicatedLog } from "../../log/ReplicatedLog.ts"
import { NodeStorage } from "../../storage/NodeStorage.ts"
import { withoutGate } from "../../database/node/internal/gatedDatabase.ts"

export const keyOf = (fileId: string) => `files/${fileId}`

/** A round takes this many holds and files, whatever their number: up to five million of each in a day. */
const limit = 500
const concurrency = 16

/** This document among the holds sorts first. Its `id` is the last hold that was checked, so a new leader goes on. */
const cursor = { collection: Holds.collection, id: "cursor" }

/** Never ends. */
export const sweep = Effect.gen(function* () {
  const [{ leads }, keepMs] = [yield* ReplicatedLog, yield* KeepFreeMs]
  for (let hasMore = true; ;) {
    yield* Effect.sleep(hasMore ? Math.min(8000, keepMs / 24) : keepMs / 24)
    hasMore = !(yield* leads) || (yield* orLater(round(keepMs)))
  }
})

const orLater = Effect.catch(({ message }: { readonly message: string }) =>
  Effect.as(Effect.logWarning(`unused files are deleted later: ${message}`), false)
)

/** Returns whether work is left. */
const round = Effect.fnUntraced(function* (keepMs: number) {
  const { documents } = withoutGate(yield* Database)
  const update = { _tag: "UpdateDocument", ...cursor, upsert: true } as const
  // Only a write tells the time of an idle log.
  const { found } = yield* documents.execute({
    ...update,
    currentDate: { at: true },
    returning: "after"
  })
  const { at: now, id: last = cursor.id } = found![0]!.document as Hold
  const page = yield* documents.read(
    { collection: Holds.collection, filter: { _id: { $gt: last } } },
    { limit }
  )
  const settled = page.found.filter(
    ({ document }) => Number(document["at"]) < Number(now) - keepMs / 2
  )
  const stale = yield* Effect.filter(settled, (hold) => isStale(documents, hold), { concurrency })
  // In turn, since they may be of one file.
  for (const hold of stale) yield* release(documents, hold)
  const id = page.next === undefined ? cursor.id : page.found.at(-1)!.document["_id"]!
  if (id !== last) yield* documents.execute({ ...update, set: { id } })
  return (yield* orLater(deleteFree(Number(now), keepMs))) || page.next !== undefined
})

const fileOf = ({ document }: Found) => String(document["_id"]).slice(0, idLength)

const isStale = Effect.fnUntraced(
  function* (documents: Documents, hold: Found) {
    const { collection, id } = hold.document as Hold
    const found = Option.getOrUndefined(yield* documents.get(collection, id))
    return !referencesIn(found?.document).some(({ fileId }) => fileId === fileOf(hold))
  },
  Effect.catchTag("CollectionNotFound", () => Effect.succeed(true))
)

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

/** A backup that is older than a file's `freeAt` may refer to it (FI6). */
const deleteFree = Effect.fnUntraced(function* (nowMs: number, keepMs: number) {
  const [{ documents }, storage] = [yield* Database, yield* NodeStorage]
  const { collection } = FileRecords
  const filter = { freeAt: { $lt: date(Math.min(nowMs, yield* storage.retainedSinceMs) - keepMs) } }
  const { found, next } = yield* documents.read(
    { collection, filter, sort: [["freeAt", 1]] },
    { limit }
  )
  const remove = Effect.fnUntraced(
    function* (record: Found) {
      const id = fileOf(record)
      const { found: condemned } = yield* documents.execute(
        updateRecord(id, { ifRev: record.rev, set: { state: "condemned" }, returning: "after" })
      )
      yield* storage.delete(keyOf(id))
      yield* documents.execute({
        _tag: "DeleteDocument",
        collection,
        id,
        ifRev: condemned![0]!.rev
      })
    },
    Effect.catchTag(["RevisionMismatch", "DocumentNotFound"], () => Effect.void),
    // One object that cannot be deleted does not hold up the others.
    Effect.result
  )
  yield* Effect.fromResult(Result.all(yield* Effect.forEach(found, remove, { concurrency })))
  return next !== undefined
})
