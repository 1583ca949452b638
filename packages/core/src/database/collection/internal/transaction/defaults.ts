/**
 * Stores the defaults for decoding on which a write of a typed client depends, before that write (DB77).
 *
 * It reads only the matches that lack such a field. So the write stays as it is, and increments do not conflict.
 */
import * as Effect from "effect/Effect"
import {
  operatorNames,
  type Read,
  type SingleOperation,
  type UpdateDocument,
  type UserOperation
} from "@distri/store/command/Command"
import { own } from "@distri/store/filter/Path"
import { equals } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import type { Found } from "../../../protocol/Documents.ts"
import { schemaAt } from "../schemaFields.ts"
import { currentForm } from "../upgrades/currentForm.ts"
import { fieldOf, fieldsIn } from "../upgrades/differences.ts"
import { type Any, withMissing } from "../upgrades/Step.ts"
import { hasDefault, hasDefaultInside, missing, suppliedBy } from "../upgrades/supplied.ts"
import { operationsOf, selectionOf } from "./validators.ts"

type Update = typeof UpdateDocument.Type

/** A symbol, like that of a validator. Its value is the definition, and a filter for the documents to complete. */
const key = Symbol()
const markOf = (operation: object) => (operation as { [key]?: [Any, Fields] })[key]

/** Marks `operation` if its effect depends on the old value of a field that has a default. */
export const markDefaults = <O extends UserOperation>(definition: Any, operation: O): O => {
  if (!suppliedBy(definition)?.hasDefaults) return operation
  const update = operation as Update
  const has = (test: typeof hasDefault, path: string) => {
    const field = schemaAt(definition.document.ast, path)
    return field !== undefined && test(field.ast)
  }
  const lacking = (path: string, isShallow?: boolean) => {
    if (!path || !has(hasDefault, fieldOf(path))) return []
    return !isShallow && has(hasDefaultInside, path) ? {} : missing(path)
  }
  const $or = [...operatorNames, "if" as const].flatMap((name) =>
    (name === "if" ? fieldsIn : name === "unset" ? Object.values : Object.keys)(
      update[name] ?? {}
    ).flatMap((path) =>
      // `set`, `unset` and `setOnInsert` depend only on the object around their field.
      name.includes("set") ? lacking(String(path).replace(/\.?[^.]*$/, ""), true) : lacking(path)
    )
  )
  return $or.length === 0 ? operation : { ...operation, [key]: [definition, { $or }] }
}

export const needsDefaults = (write: UserOperation): boolean => operationsOf(write).some(markOf)

/** The updates that have to come before `operation`. Each has the revision that it has read. */
export const findDefaults = Effect.fnUntraced(function* <E>(
  operation: SingleOperation,
  find: (read: Read) => Effect.Effect<ReadonlyArray<Found>, E>
) {
  const [definition, lacking] = markOf(operation) ?? []
  const updates: Array<Update> = []
  if (definition === undefined) return updates
  const read = selectionOf(operation)
  const $and = [read.filter["$and"] ?? [], lacking!].flat()
  for (const found of yield* find({ ...read, filter: { ...read.filter, $and } })) {
    const { document, rev: ifRev } = found
    const replace = yield* currentForm(definition, found)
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
