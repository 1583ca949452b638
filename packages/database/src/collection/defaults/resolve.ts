/**
 * Rewrites an update for one document, so that the store, which knows no schema, stores a complete result (DB82).
 *
 * It runs the update twice: as the store would, and with the defaults. The differences become `set` operators.
 */
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import type { AST } from "effect/SchemaAST"
import { operatorNames, type Operators, type Update } from "@distri/store/command/Command"
import * as Filter from "@distri/store/filter/Filter"
import { elementsOf } from "@distri/store/update/arrayOperators"
import { pathsOf } from "@distri/store/update/Changes"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import { tryUpdate } from "../upgrades/oldValues.ts"
import { withMissing } from "../schema/Step.ts"
import {
  complete,
  containerFor,
  defaultOf,
  fieldsOf,
  gapsOf,
  isComputed,
  type Path,
  schemasAt,
  valueAt,
  withValueAt
} from "../schema/schemaDefaults.ts"

/**
 * Completes the values that `update` stores in `before`. Without a `document` that shows the members of unions, it
 * skips the values whose schema depends on those.
 */
export const withCompleteOperands = Effect.fnUntraced(function* (
  ast: AST,
  update: Update,
  document?: Fields,
  before?: Fields
) {
  let result = update
  for (const name of ["set", "setOnInsert", "min", "max", "push", "addToSet"] as const)
    for (const [path, operand] of Object.entries(update[name] ?? {})) {
      if (typeof operand !== "object") continue
      const [field, other] = schemasAt(ast, path.split("."), document)
      if (field === undefined || other !== undefined) continue
      const adds = name === "push" || name === "addToSet"
      const given = adds ? elementsOf(operand) : operand
      let value = yield* complete(field, given, true)
      if (value === given) continue
      if (name === "addToSet" && Array.isArray(value))
        value = withoutPresent(value, computedIn(field, operand), valueAt(before, path.split(".")))
      const modifiers = isObject(operand) && "$each" in operand ? operand : {}
      const completed = adds ? { ...modifiers, $each: value } : value
      result = { ...result, [name]: { ...result[name], [path]: completed } }
    }
  return result
})

/** The computed defaults that the elements of `operand` omit. Each path begins with its element's index. */
export const computedIn = (list: AST, operand: Value): ReadonlyArray<Path> =>
  gapsOf(list, elementsOf(operand), true).flatMap(([path, field]) =>
    isComputed(field) ? [path] : []
  )

/** A new time or random value must not make an element differ from those that the set has. */
const withoutPresent = (
  added: ReadonlyArray<Value>,
  computed: ReadonlyArray<Path>,
  stored: Value = []
) =>
  added.filter((element, at) => {
    const paths = computed.filter(([index]) => index === String(at))
    const isSame = (other: Value) =>
      equals(
        element,
        paths.reduce((each, [, ...path]) => withValueAt(each, path, valueAt(element, path)!), other)
      )
    return paths.length === 0 || ![stored, added.slice(0, at)].flat().some(isSame)
  })

export interface Resolved {
  readonly update: Update
  /** Undefined if the store will refuse the update. */
  readonly result: Document | undefined
  /** Whether `update` still has its original effect on a document that exists. */
  readonly isGeneral: boolean
}

/** `stored` is undefined for the document that an upsert inserts. */
export const resolve = Effect.fnUntraced(function* (
  ast: AST,
  given: Update,
  stored: Document | undefined
): Effect.fn.Return<Resolved> {
  const isInsert = stored === undefined
  const environment = { nowMs: yield* Clock.currentTimeMillis, isInsert }
  const { _id, ...set } = isInsert ? initialFieldsOf(given) : {}
  const run = (start: Document, operators: Operators) => {
    const initial = tryUpdate(start, { set })
    return initial && tryUpdate(initial, operators, environment)
  }
  const before = stored ?? { _id: String(_id ?? "0".repeat(26)) }
  const plain = run(before, given)
  if (plain === undefined) return { update: given, result: undefined, isGeneral: true }
  const paths = ["_id", ...Object.keys(set), ...pathsOf(given)]
  const start = yield* withDefaultsAlong(ast, before, plain, paths, isInsert)
  const updated = run(
    start,
    yield* withCompleteOperands(ast, given, withMissing(plain, start), start)
  )
  const result = yield* complete(ast, updated ?? plain, isInsert && updated === undefined)

  let [update, isGeneral] = [given, isInsert]
  for (const path of differences(plain, result)) {
    const overlapping = pathsOf(update).filter((it) => isWithin(it, path) || isWithin(path, it))
    // In another match of the filter, a nested path may lead through an array.
    const isFree = overlapping.length === 0 && ("id" in given || !path.includes("."))
    isGeneral &&= isFree
    const outermost = overlapping.find((each) => isWithin(path, each)) ?? path
    update = assigning(update, outermost, result, isInsert && isFree ? "setOnInsert" : "set")
  }
  return { update, result, isGeneral }
})

export const insertedIdOf = (upsert: Update & { readonly newId?: string }) =>
  (initialFieldsOf(upsert)["_id"] ?? upsert.newId) as string

/** The id of an upsert, or the equality conditions of its filter. */
const initialFieldsOf = (update: Update): Fields => {
  if ("id" in update) return { _id: update.id }
  const filter = Filter.parse(update.filter)
  if (filter._tag !== "Filter") return {}
  return Object.fromEntries(
    (filter.node._tag === "And" ? filter.node.nodes : [filter.node]).flatMap((node) =>
      node._tag === "Field" && node.test._tag === "Eq" ? [[node.path.text, node.test.value]] : []
    )
  )
}

/** Adds the defaults of the objects that `paths` lead through. `plain` shows which ones the update creates. */
const withDefaultsAlong = Effect.fnUntraced(function* (
  ast: AST,
  before: Document,
  plain: Document,
  paths: ReadonlyArray<string>,
  isInsert: boolean
) {
  let document = before
  const parents = paths.flatMap((path) =>
    path.split(".").map((_, depth) => path.split(".", depth).join("."))
  )
  // Outer objects come first, and elements in the order of their indexes.
  for (const parent of new Set(parents.toSorted().toSorted((a, b) => a.length - b.length))) {
    const path = parent === "" ? [] : parent.split(".")
    const present = valueAt(document, path)
    if (!isObject(valueAt(plain, path)) || !isObject(present ?? {})) continue
    const shown = withMissing(plain, document)
    const [schema] = schemasAt(ast, path, shown)
    const isNew = path.length === 0 ? isInsert : present === undefined
    for (const { name, type } of fieldsOf(schema && containerFor(schema, valueAt(shown, path)))) {
      const place = [...path, String(name)]
      if (valueAt(document, place) !== undefined) continue
      const value = yield* defaultOf(type, isNew)
      // No operator can build on null, so in a new object it gives way.
      const givesWay = isNew && value === null && valueAt(plain, place) !== undefined
      if (value !== undefined && !givesWay) document = withValueAt(document, place, value)
    }
  }
  return document
})

const isWithin = (path: string, outer: string) => path === outer || path.startsWith(`${outer}.`)

/** The innermost paths at which two documents differ. */
const differences = (a: Value | undefined, b: Value | undefined, path = ""): Array<string> => {
  if (equals(a, b)) return []
  const areLists = Array.isArray(a) && Array.isArray(b) && a.length === b.length
  if (!areLists && !(isObject(a) && isObject(b))) return [path]
  const names = Object.keys({ ...(a as Fields), ...(b as Fields) })
  const addressable = names.filter((name) => name !== "" && !name.includes("."))
  if (path !== "" && addressable.length < names.length) return [path]
  return addressable.flatMap((name) =>
    differences(valueAt(a, [name]), valueAt(b, [name]), path === "" ? name : `${path}.${name}`)
  )
}

/** Replaces the changes at and below `path` with the value that `result` has there. */
const assigning = (
  update: Update,
  path: string,
  result: Document,
  operator: "set" | "setOnInsert"
): Update => {
  const next: Record<string, any> = { ...update }
  const renames = Object.entries(update.rename ?? {}) as Array<[string, string]>
  const otherEnds = renames
    .filter((ends) => ends.some((end) => isWithin(end, path)))
    .flatMap((ends) => ends.filter((end) => !isWithin(end, path)))
  for (const place of [path, ...otherEnds]) {
    const stays = (each: string) => !isWithin(each, place)
    for (const name of operatorNames)
      if (next[name] !== undefined)
        next[name] =
          name === "unset"
            ? next[name].filter(stays)
            : Record.filter(next[name], (_, each) => stays(each))
    const value = valueAt(result, place.split("."))
    if (value === undefined) next["unset"] = [...(next["unset"] ?? []), place]
    else next[operator] = { ...next[operator], [place]: value }
  }
  return next as Update
}
