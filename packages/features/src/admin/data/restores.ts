/** Serves `RestoreServices.ts`. */
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import type * as Types from "effect/Types"
import { FieldsSchema, operatorNames } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { isDate } from "@distri/store/value/Compare"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import type { Any } from "@distri/database/collection/schema/Definition"
import { idsAt } from "@distri/database/collection/checkedReferences"
import { fieldOf } from "@distri/database/collection/upgrades/differences"
import { Database } from "@distri/database/node/Database"
import {
  isSystemCollection,
  outputsCollection,
  schedulesCollection
} from "@distri/database/node/replica/systemCollections"
import type { Trigger } from "@distri/database/node/triggers/triggers"
import { RawDatabase } from "@distri/database/node/RawDatabase"
import { DbRead } from "@distri/functions/DbRead"
import type { DbError, DbOperation, DbWrite } from "@distri/functions/DbWrite"
import type { Returned } from "@distri/functions/dbWrites"
import { Cascades } from "@distri/functions/references/storage"
import { allIn } from "@distri/functions/stored/records"
import { noCorrection, scan, sourceOf } from "@distri/functions/stored/scan"
import type { Applied } from "@distri/functions/transaction/apply"
import { CurrentTransaction, type Transaction } from "@distri/functions/transaction/Transaction"
import * as Outputs from "@distri/functions/transaction/triggerOutputs"
import { TriggerWrites } from "@distri/functions/transaction/triggers"
import type { EditByFilter, EditDocuments, EditRefused } from "../services/BulkEditServices.ts"
import {
  MeasureRoom,
  MergeOutputs,
  type Mode,
  OwnsSchedules,
  type Place,
  type Replay,
  RestoreDocuments,
  RestoreSchedules,
  type Rows
} from "../services/RestoreServices.ts"
import { unpackAs } from "./unpack.ts"

type Write = DbWrite["Service"]
type Request = (typeof RestoreDocuments.payloadSchema)["Type"]

export interface How extends Pick<Request, "follows" | "mode" | "skipped"> {
  /** Wraps the writes of the edit. */
  readonly repeating?: <A, E, R>(
    definition: Any,
    writing: Effect.Effect<A, E, R>
  ) => Effect.Effect<A, E, R | Transaction>
}

export type Edit = (
  request: How & Pick<Request, "edit">
) => Effect.Effect<(typeof EditDocuments.successSchema)["Type"], EditRefused>

export const layer = (edit: Edit): Layer.Layer<never, never, Database> =>
  Layer.mergeAll(
    MeasureRoom.toLayer(() => Database.useSync(({ fullness }) => fullness!().room)),
    OwnsSchedules.toLayer(ownsSchedules),
    MergeOutputs.toLayer(mergeOutputs),
    RestoreSchedules.toLayer(restoreSchedules),
    RestoreDocuments.toLayer((request) => restoreDocuments(edit, request))
  )

export const nameOf = ({ name, source }: Trigger) => `${source.collection}.${name}`

const restoreDocuments = Effect.fnUntraced(function* (
  edit: Edit,
  { filter, spared, ...request }: Request
) {
  const { mode } = request
  const parsed = filter && Filter.parse(yield* Effect.orDie(unpackAs(FieldsSchema, filter)))
  const clock = yield* Clock.clockWith(Effect.succeed)
  const seen: Seen = {
    notes: new Map(),
    rows: new Map(),
    writers: new Map(),
    changes: new Set(),
    repeated: [],
    matches: parsed?._tag === "Filter" ? compile(parsed.node) : () => true,
    clock,
    startMs: clock.currentTimeMillisUnsafe()
  }
  const wrap = (write: Write, trigger: Trigger) =>
    sparing(spared, mode === "real" || mode === "dry" ? write : noting(seen, mode, write, trigger))
  const editing = edit({ ...request, ...(mode === "repeat" && { repeating: repeating(seen) }) })
  const outcome = yield* Effect.result(Effect.provideService(editing, TriggerWrites, wrap))
  const written = Array.from(seen.notes.values(), ({ after, before, stamps, sums, ...note }) => ({
    ...note,
    fields: Outputs.changedFields(before ?? {}, after ?? {}).filter(
      (it) => sums.has(it) || !stamps.has(it)
    ),
    named: [...sums.keys()].filter((field) => sums.get(field) !== 0),
    stamps: [...stamps],
    isDeleted: after === undefined
  }))
  return { outcome, written, rows: [...seen.rows.values()], repeated: seen.repeated }
})

/** A document before the first write of a trigger, and after the last. */
interface Note extends Required<Place>, Partial<Record<"before" | "after", Fields | undefined>> {
  /** By field: the sum of its increments, or NaN after any other write. */
  readonly sums: Map<string, number>
  readonly stamps: Set<string>
  readonly steps: Record<string, number>
}

/** What the triggers of one request have written. */
interface Seen {
  /** The run of the edit that has made these writes. A conflict leads to another. */
  tx?: Transaction
  /** By collection and id. */
  readonly notes: Map<string, Note>
  readonly rows: Map<string, Types.DeepMutable<Rows>>
  /** The last trigger, by collection and field. That of `_id` has added or deleted a document. */
  readonly writers: Map<string, string>
  readonly changes: Set<unknown>
  repeated: Array<Place & { readonly trigger: string }>
  readonly matches: (document: Document) => boolean
  readonly clock: Clock.Clock
  readonly startMs: number
}

/** Makes a load, takes it back as the change since the backup has, and makes it again. Both must end alike (BK39). */
const repeating = (seen: Seen): NonNullable<How["repeating"]> =>
  Effect.fnUntraced(function* (definition, writing) {
    const tx = yield* CurrentTransaction
    yield* writing
    const first = tx.changes.slice() as Array<Change>
    // A real delete would also cascade to the documents of earlier batches, which the load does not add again.
    const own: Array<Change> = []
    const added = new Set<string>()
    for (const change of first) {
      const { after, before, collection, id } = change
      const follows =
        !before &&
        parentsOf(tx, collection, after!.document).some((it) =>
          added.has(`${it.collection}/${it.id}`)
        )
      if (seen.changes.has(change) ? !follows : collection !== definition.collection) continue
      own.push(change)
      if (!before) added.add(`${collection}/${id}`)
    }
    for (const { after, before, collection, id } of own.toReversed()) {
      const undo: DbOperation = before
        ? { _tag: "UpdateDocument", collection, id, replace: before.document, upsert: true }
        : { _tag: "DeleteDocuments", collection, filter: { _id: id } }
      const parents = parentsOf(tx, collection, after?.document ?? {}, before ? "clear" : "cascade")
      const lost = yield* Effect.findFirst(parents, (it) => isLost(tx, it))
      const source = tx.host.references.listed.get(collection) ?? definition
      yield* tx.storeUnchecked(source, undo, lost._tag === "Some").pipe(Effect.catch(tx.abort))
    }
    yield* tx.triggerQueue.after(Effect.void)
    const result = yield* writing
    seen.repeated = differencesIn(tx.changes.slice(first.length) as Array<Change>).flatMap(
      ({ field, ...place }) => {
        const trigger = seen.writers.get(`${place.collection}/${field}`)
        return trigger === undefined ? [] : { ...place, trigger }
      }
    )
    return result
  })

const parentsOf = ({ host }: Transaction, from: string, document: Fields, action = "cascade") =>
  host.references
    .from(from)
    .flatMap(({ key, onDelete, path, to: { collection } }) =>
      onDelete === action && key === "_id"
        ? idsAt(document, path).map((id) => ({ collection, id }))
        : []
    )

/** Whether the cloud lacks it, although the dry run may have added it. */
const isLost = Effect.fnUntraced(function* (
  { host }: Transaction,
  { collection, id }: Required<Place>
) {
  const { examined } = yield* scan(
    sourceOf(host),
    noCorrection,
    { collection, filter: { _id: id } },
    () => {}
  )
  return examined === 0
})

/** The net effect of `changes`. A new id differs each time, so only the number of documents counts for those. */
const differencesIn = (changes: ReadonlyArray<Change>): Array<Place & { field: string }> =>
  Object.entries(Arr.groupBy(changes, (it) => it.collection)).flatMap(([collection, all]) => {
    let growth = 0
    const updates = Object.entries(Arr.groupBy(all, ({ id }) => `/${id}`)).flatMap(([, steps]) => {
      const [{ before, id }, { after }] = [steps[0], steps.at(-1)!]
      growth += Number(!!after) - Number(!!before)
      const fields = before && after ? Outputs.changedFields(before.document, after.document) : []
      return fields.map((field) => ({ collection, id, field }))
    })
    return growth === 0 ? updates : [...updates, { collection, field: "_id" }]
  })

export const checkAtomic = (edit: EditByFilter) =>
  Effect.flatMap(CurrentTransaction, ({ changes, host }) => {
    const { collection } = edit
    if (!("isAtomic" in edit && edit.isAtomic && host.triggers.isReachedFrom(collection)))
      return Effect.void
    if (!changes.some((each) => each.collection === Cascades.collection)) return Effect.void
    const issue = `documents to be deleted refer to each other in a circle that is too large for one transaction; first run "distri db delete ${collection} ${(changes[0] as Change).id}", and let its cascade and its triggers end`
    return Effect.fail(new InvalidCommand({ path: "", issue }))
  })

/** Triggers read no more of a stored document. */
const asStored = (document: Fields | undefined) => document && { document, bytes: 0 }

export const replay = Effect.fnUntraced(function* (definition: Any, edit: Replay) {
  const [{ host, triggerQueue }, { collection }] = [yield* CurrentTransaction, definition]
  for (const { after, before, id } of host.triggers.of(collection) ? edit.changes : []) {
    const states = [before, after ?? (yield* (yield* DbRead).get(definition, id))?.document]
    const changes = [{ collection, id, before: asStored(states[0]), after: asStored(states[1]) }]
    triggerQueue.add({ changes, operation: {} } as unknown as Applied, false, false)
    // The queue would join the changes of one document.
    yield* triggerQueue.after(Effect.void)
  }
  return { matched: 0, modified: 0 }
})

const ownsSchedules = ({ collection, ids }: (typeof OwnsSchedules.payloadSchema)["Type"]) =>
  Effect.flatMap(RawDatabase, ({ documents }) => {
    const filter = { ownerCollection: collection, ...(ids && { ownerId: { $in: ids } }) }
    return documents.read({ collection: schedulesCollection, filter }, { limit: 1 })
  }).pipe(
    Effect.map(({ found }) => found.length > 0),
    Effect.catchTag("CollectionNotFound", () => Effect.succeed(false))
  )

const mergeOutputs = Effect.fnUntraced(function* ({
  isDryRun,
  outputs
}: (typeof MergeOutputs.payloadSchema)["Type"]) {
  const { barrier, documents, host } = yield* RawDatabase
  yield* barrier
  const stored = yield* allIn<Outputs.Output>(sourceOf(host!), outputsCollection)
  const added = outputs.filter((each) => !stored.some((it) => Outputs.covers(it, each)))
  if (!isDryRun) yield* Outputs.store(documents, added)
  return [...stored, ...added]
})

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
      const changed = Outputs.changedFields(
        Struct.omit(stored, progress),
        Struct.omit(wanted, progress)
      )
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

/** The handler of a trigger has these services. */
const asWrite = (
  write: (
    definition: Any,
    operation: DbOperation
  ) => Effect.Effect<Returned, DbError, DbRead | Transaction>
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

/** The top-level fields that a write names, each with its operator and operand. */
const namedBy = (operation: DbOperation, stored: Fields = {}): Array<[string, string, unknown]> => {
  if (operation._tag === "Batch" || operation._tag === "AddDocument") return [["_id", "add", null]]
  if ("replace" in operation)
    return Outputs.changedFields(
      Struct.omit(stored, ["_id"]),
      Struct.omit(operation.replace!, ["_id"])
    ).map((it) => [it, "set", operation.replace![it]])
  return operatorNames.flatMap((name) => {
    const operands = name === "setOnInsert" ? {} : (Object(operation)[name] ?? {})
    return Object.entries<any>(operands).map(([path, operand]): [string, string, unknown] => [
      fieldOf(name === "unset" ? operand : path),
      name === "inc" && path !== fieldOf(path) ? "other" : name,
      operand
    ])
  })
}

const differenceOf = (after: unknown, before: unknown) =>
  typeof after === "number" && typeof before === "number" ? after - before : NaN

/** In ms since 1970, if it is a time in one of the usual encodings. */
const timeOf = (value: unknown) => {
  if (typeof value === "string")
    return value.endsWith("Z")
      ? (Option.getOrUndefined(DateTime.make(value))?.epochMilliseconds ?? NaN)
      : NaN
  return typeof value === "number" || isDate(value as Value) ? Number(value) : NaN
}

/** Added documents with other parents are listed apart. */
const rowsOf = ({ rows }: Seen, collection: string, parents: Array<Required<Place>> = []) => {
  const key = JSON.stringify([collection, parents])
  if (!rows.has(key))
    rows.set(key, { collection, adds: false, deletes: false, isMatch: false, parents })
  return rows.get(key)!
}

/** A replay skips each write, which would often collide with its own earlier result. */
const noting = (seen: Seen, mode: Mode, write: Write, trigger: Trigger): Write =>
  asWrite(
    Effect.fnUntraced(function* (definition, operation) {
      const [{ collection }, { notes, writers }] = [definition, seen]
      const tx = yield* CurrentTransaction
      if (seen.tx !== tx) for (const each of [notes, writers, seen.changes, seen.rows]) each.clear()
      seen.tx = tx
      if (isSystemCollection(collection)) {
        // A job or an event matters only in that a repeated restore may add it again.
        const start = tx.changes.length
        const result = yield* write(definition, operation)
        for (const change of tx.changes.slice(start))
          if (change.kind === "added") {
            writers.set(`${change.collection}/_id`, nameOf(trigger))
            rowsOf(seen, change.collection)
          }
        return result
      }
      const { adds, found, ids } = yield* targetsOf(definition, operation)
      const stored = new Map(found.map(({ document }) => [document._id, document]))
      const start = tx.changes.length
      const result = yield* Effect.result(
        mode === "replay"
          ? Effect.succeed(skipped({ adds, found, ids }))
          : write(definition, operation)
      )
      for (const change of tx.changes.slice(start)) {
        seen.changes.add(change)
        if (change.kind !== "updated") writers.set(`${change.collection}/_id`, nameOf(trigger))
      }
      rowsOf(seen, collection).deletes ||= operation._tag.startsWith("Delete")
      const all = operation._tag === "Batch" ? operation.operations : [operation]
      for (const each of adds ? all : []) {
        const document = "document" in each ? (each.document as Document) : undefined
        const rows = rowsOf(seen, collection, parentsOf(tx, collection, document ?? {}))
        rows.adds = true
        rows.isMatch ||= !document || seen.matches(document)
      }
      const times = [seen.startMs, tx.draft.nowMs, seen.clock.currentTimeMillisUnsafe()]
      const isNow = (ms: number) => ms >= Math.min(...times) && ms <= Math.max(...times)
      for (const id of ids) {
        const [key, before] = [`${collection}/${id}`, stored.get(id)]
        const note: Note = notes.get(key) ?? {
          collection,
          id,
          before,
          sums: new Map(),
          stamps: new Set(),
          steps: {}
        }
        for (const [field, operator, operand] of namedBy(operation, before)) {
          if (operator === "currentDate" || isNow(timeOf(operand))) note.stamps.add(field)
          else {
            const step = operator === "inc" ? Number(operand) : NaN
            note.sums.set(field, (note.sums.get(field) ?? 0) + step)
            writers.set(`${collection}/${field}`, nameOf(trigger))
            const amount = operator === "set" ? differenceOf(operand, before?.[field]) : step
            if (amount) note.steps[field] = (note.steps[field] ?? 0) + amount
          }
        }
        const isDelete = mode === "replay" && operation._tag.startsWith("Delete")
        const after = isDelete ? undefined : yield* (yield* DbRead).get(definition, id)
        notes.set(key, { ...note, after: after?.document })
      }
      return yield* Effect.fromResult(result)
    })
  )
