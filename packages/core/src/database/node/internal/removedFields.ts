/**
 * Handles a stored index or expiry on a field that no schema of the definition has (DB78).
 *
 * The field was removed without an upgrade, or a later release has added it. Nothing that is stored tells which, so a
 * node drops nothing. It only makes a unique index `$sparse` if that frees no stored document from it.
 */
import * as Effect from "effect/Effect"
import { isSparse } from "@distri/store/state/IndexKeys"
import type { State } from "@distri/store/state/State"
import { equals } from "@distri/store/value/Compare"
import type { Any } from "../../collection/Collection.ts"
import type { Documents } from "../../protocol/Documents.ts"
import { alter } from "./createDeclared.ts"
import {
  type Index,
  isRetired,
  isUnknown,
  pathOf,
  prefix,
  sparse,
  storedIn
} from "./transitions.ts"

const unknownKeysOf = (definition: Any, { keys, name }: Index) =>
  name.startsWith(prefix) ? [] : keys.filter((key) => isUnknown(definition, key) && !isSparse(key))

/** Names the cause and the command, if the stored index `name` is on such a field. */
const explainIndex = (state: State, definition: Any, name: string): string | undefined => {
  const { collection } = definition
  const index = storedIn(state, definition)?.indexes.find((each) => each.name === name)
  const key = index && unknownKeysOf(definition, index)[0]
  return (
    key &&
    `the index "${name}" of "${collection}" is on "${pathOf(key)}", which the schema lacks. Unless another release needs it, run "distri db index ${collection} --drop ${name}"`
  )
}

export const migrationAdvice = `that index belongs to an earlier schema, and "distri migrate" removes it`

/** An upgrade that spreads its input keeps a removed field. Its index holds until the migration, for a rollback. */
export const explainDuplicate = (state: State, definition: Any, name: string) =>
  storedIn(state, definition)
    ?.indexes.find((each) => each.name === name)
    ?.keys.some((key) => isRetired(definition, key))
    ? migrationAdvice
    : explainIndex(state, definition, name)

export const handleRemovedFields = Effect.fnUntraced(function* (
  documents: Documents,
  current: () => State,
  definition: Any
) {
  const { collection } = definition
  const { expires, indexes = [] } = storedIn(current(), definition) ?? {}
  if (expires !== undefined && isUnknown(definition, expires))
    yield* Effect.logWarning(
      `"${collection}" still deletes documents by "${expires}", which the schema lacks. Unless another release needs that, run "distri db index ${collection} --expires ${definition.expires ?? "''"}"`
    )
  for (const index of indexes) {
    const advice = explainIndex(current(), definition, index.name)
    if (advice === undefined) continue
    const admits = yield* Effect.orElseSucceed(
      relax(documents, current, definition, index),
      () => false
    )
    yield* Effect.logWarning(
      admits
        ? advice
        : `${advice}. Until then, new documents that agree in its other fields fail with DuplicateKey`
    )
  }
})

/** Returns whether the index now ignores the documents of this schema. */
const relax = Effect.fnUntraced(function* (
  documents: Documents,
  current: () => State,
  definition: Any,
  index: Index
) {
  const { collection } = definition
  const unknown = unknownKeysOf(definition, index)
  if (!index.unique || unknown.length === index.keys.length) return true
  // An index such as (email, deletedAt) is meant for the documents without the field.
  const lacking = { $or: unknown.map((key) => ({ [pathOf(key)]: null })) }
  if (
    (yield* documents.count(collection)) === 0 ||
    (yield* documents.count(collection, lacking)) > 0
  )
    return false
  const stored = storedIn(current(), definition)
  // `alter` would cancel it.
  const isBuilding = current().builds.some(
    (build) => build._tag === "Running" && build.collection === collection
  )
  if (stored === undefined || isBuilding) return false
  const indexes = stored.indexes.map((each) =>
    equals(each.keys, index.keys) ? sparse(each, (key) => unknown.includes(key)) : each
  )
  yield* alter(documents, definition, { ...stored, indexes })
  return true
})
