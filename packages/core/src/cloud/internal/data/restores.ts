/** Serves `RestoreServices.ts`. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { FieldsSchema, operatorNames } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { Fields } from "@distri/store/value/Value"
import type { Any } from "../../../database/collection/Collection.ts"
import { fieldOf } from "../../../database/collection/internal/upgrades/differences.ts"
import type { Database } from "../../../database/node/Database.ts"
import {
  isSystemCollection,
  schedulesCollection
} from "../../../database/node/internal/systemCollections.ts"
import { RawDatabase } from "../../../database/node/RawDatabase.ts"
import { DbRead } from "../../../functions/DbRead.ts"
import type { DbError, DbOperation, DbWrite } from "../../../functions/DbWrite.ts"
import type { Returned } from "../../../functions/dbWrites.ts"
import type { Applied } from "../../../functions/transaction/apply.ts"
import { CurrentTransaction } from "../../../functions/transaction/Transaction.ts"
import { TriggerWrites } from "../../../functions/transaction/triggers.ts"
import type { EditDocuments, EditRefused } from "../../BulkEditServices.ts"
import {
  changedFields,
  type Mode,
  OwnsSchedules,
  type Place,
  type Replay,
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
  Layer.mergeAll(
    OwnsSchedules.toLayer(ownsSchedules),
    RestoreSchedules.toLayer(restoreSchedules),
    RestoreDocuments.toLayer(({ mode, spared, ...request }) => {
      const notes: Notes = new Map()
      const wrap = (write: Write) =>
        sparing(spared, mode === "probe" || mode === "replay" ? noting(notes, mode, write) : write)
      return Effect.result(Effect.provideService(edit(request, mode), TriggerWrites, wrap)).pipe(
        Effect.map((outcome) => ({
          outcome,
          written: Array.from(notes.values(), ({ after, before, sums, ...place }) => ({
            ...place,
            fields: changedFields(before ?? {}, after ?? {}),
            named: [...sums.keys()].filter((field) => sums.get(field) !== 0),
            isDeleted: after === undefined
          }))
        }))
      )
    })
  )

/** A document before the first write of a trigger, and after the last. */
interface Note extends Place, Partial<Record<"before" | "after", Fields | undefined>> {
  /** By field: the sum of its increments, or NaN after any other write. */
  readonly sums: Map<string, number>
}

/** By collection and id. */
type Notes = Map<string, Note>

/** Triggers read no more of a stored document. */
const asStored = (document: Fields | undefined) => document && { document, bytes: 0 }

export const replay = Effect.fnUntraced(function* (definition: Any, edit: Replay) {
  const [{ host, triggerQueue }, { collection }] = [yield* CurrentTransaction, definition]
  for (const { after, before, id } of host.triggers.of(collection) ? edit.changes : []) {
    const now = after ?? (yield* (yield* DbRead).get(definition, id))?.document
    const changes = [{ collection, id, before: asStored(before), after: asStored(now) }]
    triggerQueue.add({ changes, operation: {} } as unknown as Applied, false, false)
  }
  return yield* triggerQueue.after(Effect.succeed({ matched: 0, modified: 0 }))
})

const ownsSchedules = ({ collection, ids }: (typeof OwnsSchedules.payloadSchema)["Type"]) =>
  Effect.flatMap(RawDatabase, ({ documents }) => {
    const filter = { ownerCollection: collection, ...(ids && { ownerId: { $in: ids } }) }
    return documents.read({ collection: schedulesCollection, filter }, { limit: 1 })
  }).pipe(
    Effect.map(({ found }) => found.length > 0),
    Effect.catchTag("CollectionNotFound", () => Effect.succeed(false))
  )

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
const skipped = ({ found, ids }: Effect.Success<ReturnType<typeof targetsOf>>) => ({
  matched: found.length,
  modified: found.length,
  id: ids[0] ?? "skipped",
  found
})

const sparing = (spared: ReadonlyArray<Place>, write: Write): Write =>
  asWrite(
    Effect.fnUntraced(function* (definition, operation) {
      const places = spared.filter(({ collection }) => collection === definition.collection)
      if (places.length === 0) return yield* write(definition, operation)
      const isSpared = (id?: string) => places.some((place) => place.id === id)
      const { adds, found, ids } = yield* targetsOf(definition, operation)
      const $in = ids.filter((id) => !isSpared(id))
      if (adds ? isSpared(undefined) : ids.length > 0 && $in.length === 0)
        return skipped({ adds, found, ids })
      return yield* "filter" in operation && $in.length < ids.length
        ? write(definition, {
            ...operation,
            filter: { $and: [{ _id: { $in } }, operation.filter] }
          })
        : write(definition, operation)
    })
  )

/** The top-level fields that a write names, each with its increment or NaN. */
const namedBy = (operation: DbOperation, stored: Fields = {}): Array<[string, number]> => {
  if (operation._tag === "Batch" || operation._tag === "AddDocument") return [["_id", NaN]]
  if ("replace" in operation)
    return changedFields(
      Struct.omit(stored, ["_id"]),
      Struct.omit(operation.replace!, ["_id"])
    ).map((it) => [it, NaN])
  return operatorNames.flatMap((name) => {
    const operands = name === "setOnInsert" ? {} : (Object(operation)[name] ?? {})
    return Object.entries<any>(operands).map(([path, operand]): [string, number] => [
      fieldOf(name === "unset" ? operand : path),
      name === "inc" && path === fieldOf(path) ? operand : NaN
    ])
  })
}

/** A replay skips each write, which would often collide with its own earlier result. */
const noting = (notes: Notes, mode: "probe" | "replay", write: Write): Write =>
  asWrite(
    Effect.fnUntraced(function* (definition, operation) {
      const { collection } = definition
      if (isSystemCollection(collection)) return yield* write(definition, operation)
      const { adds, found, ids } = yield* targetsOf(definition, operation)
      const stored = new Map(found.map(({ document }) => [document._id, document]))
      const result = yield* Effect.result(
        mode === "probe"
          ? write(definition, operation)
          : Effect.succeed(skipped({ adds, found, ids }))
      )
      if (adds) notes.set(collection, { collection, sums: new Map() })
      for (const id of ids) {
        const [key, before] = [`${collection}/${id}`, stored.get(id)]
        const note: Note = notes.get(key) ?? { collection, id, before, sums: new Map() }
        for (const [field, step] of namedBy(operation, before))
          note.sums.set(field, (note.sums.get(field) ?? 0) + step)
        const isDelete = mode === "replay" && operation._tag.startsWith("Delete")
        const after = isDelete ? undefined : yield* (yield* DbRead).get(definition, id)
        notes.set(key, { ...note, after: after?.document })
      }
      return yield* Effect.fromResult(result)
    })
  )
