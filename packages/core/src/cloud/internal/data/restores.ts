/** Serves `RestoreServices.ts`. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { FieldsSchema } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "../../../database/collection/Collection.ts"
import type { Database } from "../../../database/node/Database.ts"
import {
  isSystemCollection,
  schedulesCollection
} from "../../../database/node/internal/systemCollections.ts"
import { RawDatabase } from "../../../database/node/RawDatabase.ts"
import { DbRead } from "../../../functions/DbRead.ts"
import type { DbError, DbOperation, DbWrite } from "../../../functions/DbWrite.ts"
import type { Returned } from "../../../functions/dbWrites.ts"
import { TriggerWrites } from "../../../functions/transaction/triggers.ts"
import type { EditDocuments, EditRefused } from "../../BulkEditServices.ts"
import {
  changedFields,
  type Mode,
  type Place,
  RestoreDocuments,
  RestoreSchedules
} from "../../RestoreServices.ts"
import { unpackAs } from "./unpack.ts"

type Write = DbWrite["Service"]
type Request = (typeof RestoreDocuments.payloadSchema)["Type"]

export type Edit = (
  request: Pick<Request, "edit" | "follows">,
  mode: Mode
) => Effect.Effect<(typeof EditDocuments.successSchema)["Type"], EditRefused>

export const layer = (edit: Edit): Layer.Layer<never, never, Database> =>
  Layer.merge(
    RestoreSchedules.toLayer(restoreSchedules),
    RestoreDocuments.toLayer(({ mode, spared, ...request }) => {
      const notes: Notes = new Map()
      const wrap = (write: Write) =>
        sparing(spared, mode === "probe" ? noting(notes, write) : write)
      return Effect.result(Effect.provideService(edit(request, mode), TriggerWrites, wrap)).pipe(
        Effect.map((outcome) => ({
          outcome,
          written: Array.from(notes.values(), ({ after, before, ...place }) => ({
            ...place,
            fields: changedFields(before ?? {}, after ?? {}),
            isDeleted: after === undefined
          }))
        }))
      )
    })
  )

/** By collection and id: a document before the first write of a trigger, and after the last. */
type Notes = Map<string, Place & Partial<Record<"before" | "after", Fields | undefined>>>

const pausedBecause = "a restore has not ended; repeat it"
const progress = ["at", "lastAt", "skipped", "history"] as const

const restoreSchedules = Effect.fnUntraced(function* ({
  definition,
  isDryRun,
  replaces,
  schedules
}: (typeof RestoreSchedules.payloadSchema)["Type"]) {
  const [{ documents }, collection] = [yield* RawDatabase, schedulesCollection]
  const restore = Effect.fnUntraced(function* (wanted: Fields) {
    const id = String(wanted["_id"])
    const stored: Fields | undefined = yield* documents.get(collection, id).pipe(
      Effect.map((found) => Option.getOrUndefined(found)?.document),
      Effect.catchTag("CollectionNotFound", () => Effect.undefined)
    )
    if (stored && stored["pausedBecause"] !== pausedBecause) {
      const changed = changedFields(Struct.omit(stored, progress), Struct.omit(wanted, progress))
      if (!replaces || changed.length === 0 || changed.some((it) => it.startsWith("owner")))
        return []
    }
    const pause = wanted["isPaused"] ? {} : { isPaused: true, pausedBecause }
    const replace = { ...wanted, ...Struct.pick(stored ?? {}, progress), ...pause } as Fields
    if (!isDryRun)
      yield* documents.execute({ _tag: "UpdateDocument", collection, id, replace, upsert: true })
    return [wanted]
  })
  if (!isDryRun)
    yield* documents
      .execute({ _tag: "CreateCollection", collection, ...definition })
      .pipe(Effect.catchTag("CollectionExists", () => Effect.void))
  const all = yield* Effect.mapError(
    unpackAs(Schema.Array(FieldsSchema), schedules),
    (issue) => new InvalidCommand({ path: "schedules", issue })
  )
  const changed = (yield* Effect.forEach(all, restore, { concurrency: 32 })).flat()
  const paused = changed.flatMap(({ id, isPaused, name }) =>
    isPaused ? [] : { queue: String(name), id: String(id) }
  )
  return { changed: changed.length, paused }
})

/** The handler of a trigger has `DbRead`. */
const asWrite = (
  write: (definition: Any, operation: DbOperation) => Effect.Effect<Returned, DbError, DbRead>
) => write as Write

/** The stored documents that a write would change, the ids that it names, and whether it would add a document. */
const targetsOf = Effect.fnUntraced(function* (definition: Any, operation: DbOperation) {
  if (operation._tag === "Batch" || operation._tag === "AddDocument") {
    const adds = operation._tag === "Batch" ? operation.operations : [operation]
    return { found: [], ids: adds.map(({ document }) => document["_id"]).filter(isId), adds: true }
  }
  const { find, get } = yield* DbRead
  if ("id" in operation) {
    const stored = yield* get(definition, operation.id)
    return { found: stored ? [stored] : [], ids: [operation.id], adds: false }
  }
  const read = Struct.pick(operation, ["collection", "filter", "sort", "limit"])
  const [found, named] = [yield* find(definition, read), operation.filter["_id"]]
  const ids = isId(named) ? [named] : found.map(({ document }) => document._id)
  return { found, ids, adds: ids.length === 0 && "upsert" in operation && !!operation.upsert }
})

const isId = (value: unknown) => typeof value === "string"

/** A skipped write succeeds, so that its trigger goes on to its other writes. */
const sparing = (spared: ReadonlyArray<Place>, write: Write): Write =>
  asWrite(
    Effect.fnUntraced(function* (definition, operation) {
      const places = spared.filter(({ collection }) => collection === definition.collection)
      if (places.length === 0) return yield* write(definition, operation)
      const isSpared = (id?: string) => places.some((place) => place.id === id)
      const { adds, found, ids } = yield* targetsOf(definition, operation)
      const $in = ids.filter((id) => !isSpared(id))
      if (adds ? isSpared(undefined) : ids.length > 0 && $in.length === 0)
        return { matched: found.length, modified: found.length, id: ids[0] ?? "skipped", found }
      return yield* "filter" in operation && $in.length < ids.length
        ? write(definition, {
            ...operation,
            filter: { $and: [{ _id: { $in } }, operation.filter] }
          })
        : write(definition, operation)
    })
  )

const noting = (notes: Notes, write: Write): Write =>
  asWrite(
    Effect.fnUntraced(function* (definition, operation) {
      const { collection } = definition
      if (isSystemCollection(collection)) return yield* write(definition, operation)
      const { adds, found, ids } = yield* targetsOf(definition, operation)
      const stored = new Map(found.map(({ document }) => [document._id, document]))
      const result = yield* Effect.result(write(definition, operation))
      if (adds) notes.set(collection, { collection })
      for (const id of ids) {
        const key = `${collection}/${id}`
        const after = (yield* (yield* DbRead).get(definition, id))?.document
        notes.set(key, { collection, id, before: stored.get(id), ...notes.get(key), after })
      }
      return yield* Effect.fromResult(result)
    })
  )
