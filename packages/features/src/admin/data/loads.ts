/** One batch of an import or a restore, as a block of a mutation. */
import * as Effect from "effect/Effect"
import * as SchemaAST from "effect/SchemaAST"
import * as Tree from "@distri/store/tree/Tree"
import type { Value } from "@distri/store/value/Value"
import type * as Collection from "@distri/database/collection/Collection"
import { idsAt } from "@distri/database/collection/checkedReferences"
import { defaultOf, schemasAt } from "@distri/database/collection/schema/schemaDefaults"
import type { FunctionHost } from "@distri/database/node/FunctionHost"
import { DbRead } from "@distri/functions/DbRead"
import { DbWrite } from "@distri/functions/DbWrite"
import { IsAwaited } from "@distri/functions/references/awaited"
import { preload } from "@distri/functions/stored/preload"
import { sourceOf } from "@distri/functions/stored/scan"
import { GivesWay } from "@distri/functions/transaction/triggers"
import type { Absent, Clash, Load } from "../services/BulkEditServices.ts"
import type { Edit } from "../services/EditServices.ts"
import { editOne, toAdd } from "./operatorWrites.ts"

/** What the last run of a block has met. The stored outcome has no room for it. */
export interface Trace {
  place: { readonly position?: number }
  absent: Array<Absent>
  clashes: Array<Clash>
}

/** Lets an engine load together the documents that `writeEach` reads one by one: those of the batch, and their parents. */
export const preloadFor = Effect.fnUntraced(
  function* (host: FunctionHost, collection: string, { operations }: Load) {
    const source = sourceOf(host)
    yield* preload(
      source,
      collection,
      operations.flatMap((each) => ("id" in each ? each.id : []))
    )
    const given = operations.flatMap((each) => {
      if (each._tag === "AddDocument") return [each.document]
      return each._tag === "UpdateDocument" ? [each.replace ?? each.set ?? {}] : []
    })
    for (const { path, to } of host.references.from(collection))
      yield* preload(
        source,
        to.collection,
        given.flatMap((each) => idsAt(each, path))
      )
  },
  // The mutation reports an engine that is unavailable.
  Effect.catchDefect(() => Effect.void)
)

/**
 * Adds all documents with one write, which needs far fewer reads of an engine. Returns false, and has changed nothing,
 * if one of them exists or is refused.
 */
export const addTogether = Effect.fnUntraced(
  function* (host: FunctionHost, definition: Collection.Any, load: Load, trace: Trace) {
    const { collection } = definition
    const documents = load.operations.flatMap((each) => {
      if (each._tag === "AddDocument") return [each.document]
      return each._tag === "UpdateDocument" && each.upsert && each.replace
        ? [{ _id: each.id, ...each.replace }]
        : []
    })
    if (documents.length === 0 || documents.length < load.operations.length) return false
    const { _id } = documents[0]!
    if (typeof _id === "string" && (yield* (yield* DbRead).get(definition, _id))) return false
    const operations = yield* Effect.forEach(documents, (it) => toAdd(definition, it, load.origin))
    trace.absent = []
    const isAwaited = (target: string, id: string) => {
      const edges = host.references.from(collection).filter(({ to }) => to.collection === target)
      const position = operations.findIndex(({ document }) =>
        edges.some(({ path }) => idsAt(document, path).includes(id))
      )
      // A trigger's write may refer to another document than those of the batch.
      trace.absent.push({ collection: target, id, position: Math.max(position, 0) })
      return load.awaited.includes(target)
    }
    const writing = (yield* DbWrite)(definition, { _tag: "Batch", operations })
    return yield* Effect.as(Effect.provideService(writing, IsAwaited, isAwaited), true)
  },
  Effect.orElseSucceed(() => false)
)

export const writeEach = Effect.fnUntraced(function* (
  host: FunctionHost,
  definition: Collection.Any,
  { awaited, onConflict, operations, origin, resets }: Load,
  isDryRun: boolean,
  trace: Trace
) {
  const counts = { matched: 0, modified: 0 }
  trace.absent = []
  for (const [position, operation] of operations.entries()) {
    trace.place = { position }
    if (operation._tag === "DeleteDocument") {
      yield* giveWay(host, definition, operation.id)
      continue
    }
    const edit = resets ? yield* withResets(definition, operation) : operation
    const { matched, modified } = yield* editOne(definition, edit, origin).pipe(
      Effect.provideService(IsAwaited, (collection, id) => {
        trace.absent.push({ collection, id, position })
        return awaited.includes(collection)
      }),
      Effect.catchTag("DuplicateKey", (error) => {
        const { id, index } = error
        // `bulkLoad` skips such a document, or looks for an order in which its key is free.
        const mayPass = onConflict === "replace" || (onConflict === "keep" && index === "_id")
        if (!isDryRun || !mayPass) return Effect.fail(error)
        if (index !== "_id") trace.clashes.push({ id, index, position })
        return Effect.succeed({ matched: 0, modified: 0 })
      })
    )
    counts.matched += matched
    counts.modified += modified
  }
  trace.place = {}
  return counts
})

/** A required field cannot be removed, so an empty cell gives it the value that a new row would get (CM30). */
export const resetValueOf = (field: SchemaAST.AST) =>
  defaultOf(field, !SchemaAST.isOptional(SchemaAST.toEncoded(field)))

const withResets = Effect.fnUntraced(function* (definition: Collection.Any, edit: Edit) {
  if (edit._tag !== "UpdateDocument" || edit.unset === undefined) return edit
  const stored = yield* (yield* DbRead).get(definition, edit.id)
  const set = { ...edit.set }
  for (const path of edit.unset) {
    const [field] = schemasAt(definition.document.ast, path.split("."), stored?.document)
    const value = field && (yield* resetValueOf(field))
    if (value !== undefined) set[path] = value
  }
  return { ...edit, set, unset: edit.unset.filter((path) => !Object.hasOwn(set, path)) }
})

/**
 * Frees the unique keys and the bytes of a document that the load will write again. A delete would cascade, so a
 * document that others may refer to stays, with keys that no other has.
 */
const giveWay = (host: FunctionHost, definition: Collection.Any, id: string) => {
  const { collection } = definition
  const own = new TextEncoder().encode(id)
  const replace: Record<string, Value> = {}
  const indexes = Tree.get(host.current().collections, collection)?.indexes ?? []
  for (const path of indexes.flatMap(({ keys, unique }) => (unique ? keys : []))) {
    const names = path.split(".")
    const last = names.pop()!
    names.reduce((inner, name) => (inner[name] ??= {}) as typeof replace, replace)[last] = own
  }
  return DbWrite.use((write) =>
    write(
      definition,
      host.references.to(collection).length === 0
        ? { _tag: "DeleteDocument", collection, id }
        : { _tag: "UpdateDocument", collection, id, replace: { ...replace, _id: id } }
    )
  ).pipe(
    Effect.provideService(GivesWay, true),
    Effect.catchTag("DocumentNotFound", () => Effect.void)
  )
}
