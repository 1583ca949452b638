/**
 * Stores the defaults for decoding on which a write of a typed client depends, before that write (DB77).
 *
 * A write by id carries the condition that those fields are stored. Unlike a read, it lets increments commit without
 * conflicts.
 */
import * as Effect from "effect/Effect"
import {
  type Read,
  type SingleOperation,
  type UpdateDocument,
  type UpdateDocuments,
  type UserOperation
} from "@distri/store/command/Command"
import { own } from "@distri/store/filter/Path"
import { equals } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Found } from "../protocol/Documents.ts"
import { isDependent } from "./defaults/completeUpdate.ts"
import { schemasAt } from "./schema/schemaDefaults.ts"
import { currentForm } from "./upgrades/currentForm.ts"
import { fieldsIn } from "./upgrades/differences.ts"
import { hasPath, pathsReadBy } from "./upgrades/oldValues.ts"
import { type Any, withMissing } from "./schema/Step.ts"
import { hasDefault, hasDefaultInside, missing, suppliedBy } from "./upgrades/supplied.ts"
import { operationsOf, selectionOf } from "./validators.ts"

type Update = typeof UpdateDocument.Type

/** `paths` must be stored. With `isDeep`, so must the defaults inside them, which no filter can test. */
type Mark = [definition: Any, paths: Array<string>, isDeep: boolean]

/** A symbol, like that of a validator. */
const key = Symbol()
const markOf = (operation: object) => (operation as { [key]?: Mark })[key]

/** Marks `operation` if its effect depends on the old value of a field that has a default. */
export const markDefaults = <O extends UserOperation>(definition: Any, operation: O): O => {
  if (!suppliedBy(definition)?.hasDefaults) return operation
  const update = operation as Update
  const has = (test: typeof hasDefault) => (path: string) =>
    schemasAt(definition.document.ast, path.split(".")).some((field) => test(field))
  const tested = fieldsIn(update.if)
  const paths = [...tested, ...pathsReadBy(update)]
    .flatMap((path) => path.split(".").map((_, at) => path.split(".", at + 1).join(".")))
    .filter(has(hasDefault))
  const whole = Object.keys({
    ...update.push,
    ...update.addToSet,
    ...update.pull,
    ...update.rename
  })
  const isDeep = [...tested, ...whole].some(has(hasDefaultInside))
  return paths.length === 0
    ? operation
    : { ...operation, [key]: [definition, [...new Set(paths)], isDeep] }
}

/** Whether `guarded` notices every default that `operation` needs. */
export const isGuardable = (operation: SingleOperation): boolean =>
  !markOf(operation) || ("id" in operation && !markOf(operation)![2])

/** A dependent update sees the defaults anyway, and an upsert is dependent if they matter. */
const mayMiss = (operation: SingleOperation): operation is typeof UpdateDocuments.Type =>
  operation._tag === "UpdateDocuments" && operation.upsert !== true && !isDependent(operation)

const narrowed = <R extends Read>(read: R, condition: Fields): R => ({
  ...read,
  filter: { ...read.filter, $and: [read.filter["$and"] ?? [], condition].flat() }
})

/** For an update of all matches, the read that must find nothing at its commit. */
export const incompleteMatchesOf = (operation: SingleOperation): Read | undefined => {
  const $or = markOf(operation)?.[1].map(missing)
  return $or && mayMiss(operation) && operation.limit === undefined
    ? narrowed({ ...selectionOf(operation), limit: 1 }, { $or })
    : undefined
}

export const justRemoved = "a field with a default was just removed; use a transaction"

/** Where it would miss a default, a write by id fails with `ConditionFailed`, and a filter with a limit does not match. */
export const guarded = <O extends UserOperation>(write: O): O => {
  if (write._tag === "Batch") return { ...write, operations: write.operations.map(guarded) }
  const $nor = markOf(write)?.[1].map(missing)
  if ($nor === undefined) return write
  if (write._tag !== "UpdateDocuments")
    return { ...write, if: { $and: [(write as Update).if ?? {}, { $nor }] } }
  return mayMiss(write) && write.limit !== undefined ? narrowed(write, { $nor }) : write
}

export const needsDefaults = (write: UserOperation): boolean => operationsOf(write).some(markOf)

/** The updates that have to come before `operation`. Each has the revision that it has read. May unmark `operation`. */
export const findDefaults = Effect.fnUntraced(function* <E>(
  operation: SingleOperation,
  find: (read: Read) => Effect.Effect<ReadonlyArray<Found>, E>
) {
  const [definition, paths, isDeep] = markOf(operation) ?? []
  const updates: Array<Update> = []
  if (definition === undefined) return updates
  const read = selectionOf(operation)
  for (const found of yield* find(narrowed(read, isDeep ? {} : { $or: paths!.map(missing) }))) {
    const { document, rev: ifRev } = found
    const replace = yield* currentForm(definition, found)
    // Reads show no default there either, as in an invalid document, so the condition could never hold.
    if (!paths!.every((path) => hasPath(replace, path))) Reflect.deleteProperty(operation, key)
    if (replace === document) continue
    // A gateway hides fields, which a replacement would remove.
    const changes = equals(withMissing(document, replace), replace)
      ? { set: Object.fromEntries(added(document, replace)) }
      : { replace }
    const id = String(document["_id"])
    updates.push({ _tag: "UpdateDocument", collection: read.collection, id, ifRev, ...changes })
  }
  return updates
})

const added = (stored: Fields, current: Fields, prefix = ""): Array<[string, Value]> =>
  Object.entries(current).flatMap(([name, value]): Array<[string, Value]> => {
    const old = own(stored, name)
    if (old === undefined) return [[prefix + name, value]]
    return equals(old, value) ? [] : added(old as Fields, value as Fields, `${prefix}${name}.`)
  })
