/** Finds out by dry runs what triggers write for a change, and for its undo. A program does not declare that. */
import { Client } from "@distri/core"
import type { BulkEdit, Load } from "@distri/features/admin/services/BulkEditServices"
import { type Replay, RestoreDocuments } from "@distri/features/admin/services/RestoreServices"
import { upsertOf } from "@distri/database/caller/replacePlan"
import { batchMax } from "@distri/store/command/Limits"
import * as Packed from "@distri/store/value/Packed"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { Checked } from "../db/dataPath.ts"
import { ofAll, type Plan, type Source } from "../loading/plan.ts"
import type { Upgrade } from "../loading/upgrading.ts"

export type Writes = Pick<(typeof RestoreDocuments.successSchema)["Type"], "rows" | "written">

/** For each batch of changes since the backup, visits what triggers write when it is undone, and when it is replayed. */
export const trace = Effect.fnUntraced(function* <E>(
  { checked, filter }: { readonly checked: Checked; readonly filter?: Fields },
  collection: string,
  newer: Iterable<string>,
  earlier: Stream.Stream<Document, E>,
  visit: (undone: Writes, replayed: Writes) => void
) {
  for (const ids of Arr.chunksOf(newer, batchMax))
    visit(
      yield* probe(ids, ($in) => ({
        _tag: "DeleteDocuments",
        collection,
        filter: { _id: { $in } },
        isOfRestore: true
      })),
      yield* replay(
        collection,
        ids.map((id) => ({ id })),
        filter
      )
    )
  const toLoad = (documents: ReadonlyArray<Document>): BulkEdit => ({
    _tag: "Load",
    collection,
    operations: documents.map((each) => upsertOf(collection, each) as Load["operations"][number]),
    origin: "backup",
    onConflict: "replace",
    awaited: [...checked]
  })
  yield* Stream.runForEach(Stream.grouped(earlier, batchMax), (batch) => {
    const changes = batch.map((before) => ({ id: before._id, before }))
    return Effect.zipWith(probe(batch, toLoad, filter), replay(collection, changes, filter), visit)
  })
})

export const replay = (collection: string, all: Replay["changes"], filter?: Fields) =>
  probe(all, (changes) => ({ _tag: "Replay", collection, changes }), filter)

/** Compares a collection with the backup, which may lack it. */
export const compareWhole = (
  {
    backup,
    checked,
    upgrade
  }: { backup: ReadonlyArray<Source>; checked: Checked; upgrade: Upgrade },
  name: string
) => {
  const absent = { name, definition: {}, count: 0, documents: Stream.empty }
  return ofAll(checked, upgrade, backup.find((each) => each.name === name) ?? absent)
}

/** Each document that differs from the backup, with its version there. */
export const changesIn = ({ newer, same, source }: Plan) =>
  Stream.concat(
    Stream.map(Stream.fromIterable(newer), (id) => ({ id })),
    source.documents.pipe(
      Stream.filter(({ _id }) => !same.has(_id)),
      Stream.map((before) => ({ id: before._id, before }))
    )
  )

const requestMaxBytes = 600 * 1024

/** A refusal hides what the rest of its batch would write, so that batch is halved. */
const probe = Effect.fnUntraced(function* <A>(
  items: ReadonlyArray<A>,
  toEdit: (batch: ReadonlyArray<A>) => BulkEdit | Replay,
  filter: Fields = {}
) {
  const { call } = yield* Client
  const [batches, all] = [[items], [] as Array<Writes>]
  for (const batch of batches) {
    const given = toEdit(batch)
    const edit = Packed.encode(given as Value)
    if (batch.length <= 1 || edit.length < requestMaxBytes) {
      const request = {
        edit,
        mode: given._tag === "Replay" ? "replay" : "probe",
        spared: [],
        filter: Packed.encode(filter)
      } as const
      const { outcome, ...writes } = yield* call(RestoreDocuments, request, { timeout: "1 minute" })
      if (batch.length <= 1 || Result.isSuccess(outcome)) {
        all.push(writes)
        continue
      }
      // The halves make these steps again.
      all.push({ ...writes, written: writes.written.map((each) => ({ ...each, steps: {} })) })
    }
    batches.push(...Arr.split(batch, 2))
  }
  return { rows: all.flatMap(({ rows }) => rows), written: all.flatMap(({ written }) => written) }
})
