/**
 * Refuses a client's write that names a missing document (RF2). It looks before it writes, so unlike `db` it may miss
 * a delete in between.
 */
import * as Effect from "effect/Effect"
import type { UserOperation } from "@distri/store/command/Command"
import { DocumentNotFound } from "@distri/store/command/Refusal"
import { type Path, parsePath, values } from "@distri/store/filter/Path"
import { isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Documents } from "../protocol/Documents.ts"
import type { Any } from "./schema/Step.ts"

/** The texts that a document has at `path`. */
export const idsAt = (document: Fields, path: string): Array<string> => {
  const field = document[path]
  if (typeof field === "string" && !path.includes(".")) return [field]
  return values(document, parsePath(path) as Path)
    .flat()
    .filter((value) => typeof value === "string")
}

/** `{ "a.b": 1 }` as `{ a: { b: 1 } }`, without positions in lists. */
const nested = (path: string, value: Value): Fields =>
  path
    .split(".")
    .filter((name) => !/^\d+$/.test(name))
    .reduceRight<Value>(
      (inner, name) => ({ [name]: inner }),
      (isObject(value) && value["$each"]) || value
    ) as Fields

/** The documents, and the parts of documents, that an operation stores. */
const writtenBy = (operation: UserOperation): Array<Fields> => {
  if (operation._tag === "Batch") return operation.operations.flatMap(writtenBy)
  const { addToSet, document, id, push, replace, set, setOnInsert, upsert } = Object(operation)
  const changes = Object.entries<Value>({ ...setOnInsert, ...set, ...push, ...addToSet })
  const parts = changes.map(([path, value]) => nested(path, value))
  return [document, replace, upsert && { _id: id }, ...parts].filter(isObject)
}

/** Fails at the first id in `operation` of which `exists` says no. */
export const requireTargets = Effect.fnUntraced(function* <E>(
  { collection: own, declaredReferences = [] }: Any,
  operation: UserOperation,
  exists: (collection: string, id: string) => Effect.Effect<boolean, E>
) {
  const written = writtenBy(operation)
  for (const { path, to } of declaredReferences.filter(({ isUnchecked }) => !isUnchecked)) {
    const collection = typeof to === "string" ? to : to.collection
    const ids = new Set(written.flatMap((each) => idsAt(each, path)))
    if (collection === own) for (const { _id } of written) ids.delete(_id as string)
    const [id] = yield* Effect.filter(
      ids,
      (each) => Effect.map(exists(collection, each), (is) => !is),
      {
        concurrency: "unbounded"
      }
    )
    if (id !== undefined) return yield* new DocumentNotFound({ collection, id })
  }
})

export const checkingReferences = <E>(documents: Documents<E>, definition: Any): Documents<E> => {
  if (!definition.declaredReferences?.length) return documents
  const exists = (collection: string, id: string) =>
    Effect.map(documents.get(collection, id), ({ _tag }) => _tag === "Some")
  return {
    ...documents,
    execute: (operation, options) =>
      Effect.andThen(
        // What a read can fail with here, a write can too.
        requireTargets(definition, operation, exists) as Effect.Effect<void>,
        documents.execute(operation, options)
      )
  }
}
