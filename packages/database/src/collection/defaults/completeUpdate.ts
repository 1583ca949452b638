/**
 * Makes an update store all defaults (DB82).
 *
 * Most updates need no document for that. The others are marked as *dependent*: their writer reads the matches, calls
 * `resolveAll`, and validates that read at the commit.
 */
import * as Effect from "effect/Effect"
import * as SchemaAST from "effect/SchemaAST"
import { operatorNames, type Update } from "@distri/store/command/Command"
import { pathsOf } from "@distri/store/update/Changes"
import { ofFilter } from "@distri/store/value/Canonical"
import { equals } from "@distri/store/value/Compare"
import type { Document, Fields, Value } from "@distri/store/value/Value"
import { pickDefined } from "../../protocol/pickDefined.ts"
import { computedIn, resolve, withCompleteOperands } from "./resolve.ts"
import {
  childOf,
  containersOf,
  defaultOf,
  fieldsOf,
  hasDecodingDefault,
  hasDefaultInside,
  schemasAt
} from "../schema/schemaDefaults.ts"

type AST = SchemaAST.AST

export interface Completion {
  readonly ast: AST
  /** The update without its defaults. Unlike those, it is the same in each retry. */
  readonly given: Update
  readonly isDependent: boolean
  /** If the document of an update by id exists and matches this, the update is right as it is. */
  readonly guard: Fields | undefined
}

/** A symbol, like that of a validator. */
const key = Symbol()

/** Undefined if the defaults do not concern the operation. */
export const completionOf = (operation: object) => (operation as { [key]?: Completion })[key]

export const isDependent = (operation: object): boolean =>
  completionOf(operation)?.isDependent === true

/** `update` must have passed `checkFields`. */
export const completeUpdate = (ast: AST, update: Update): Effect.Effect<Update> => {
  const given = update.upsert === true ? withTags(ast, update) : update
  return hasDefaultInside(ast) && given.replace === undefined
    ? withDefaults(ast, given)
    : Effect.succeed(given)
}

/** A guard is a filter, whose size is limited. */
const guardedMax = 32

const withDefaults = Effect.fnUntraced(function* (ast: AST, given: Update) {
  const completing = withCompleteOperands(ast, given)
  let update = yield* completing
  let needsDocument = update !== given && "filter" in given && (yield* isRandom(completing))
  needsDocument ||= Object.entries(given.addToSet ?? {}).some(([path, operand]) =>
    schemasAt(ast, path.split(".")).some((list) => computedIn(list, operand).length > 0)
  )
  if (needsDocument) update = given
  const renamed = Object.entries(given.rename ?? {}).flat()
  const parents = new Set<string>()
  for (const path of pathsOf(given)) {
    const names = path.split(".")
    const { isAmbiguous, mayCreate } = describePath(ast, names)
    const [field] = schemasAt(ast, names)
    needsDocument ||= isAmbiguous
    if (field && renamed.includes(path))
      needsDocument ||= hasDecodingDefault(field) || hasDefaultInside(field)
    if (!given.unset?.includes(path)) {
      if (mayCreate) parents.add(names.slice(0, -1).join("."))
    } else if (field && hasDecodingDefault(field) && given.set?.[path] === undefined) {
      const value = yield* defaultOf(field, false)
      if (
        isAmbiguous ||
        mayCreate ||
        ("filter" in given && (yield* isRandom(defaultOf(field, false))))
      )
        needsDocument = true
      else if (value !== undefined) {
        const unset = update.unset!.filter((each) => each !== path)
        update = { ...update, unset, set: { ...update.set, [path]: value } }
      }
    }
  }
  let isDependent = needsDocument || parents.size > 0
  if (given.upsert === true && !isDependent) {
    const inserting = yield* resolve(ast, update, undefined)
    if (inserting.isGeneral) update = inserting.update
    else isDependent = true
  }
  if (update === given && !isDependent) return given
  const guard =
    needsDocument || "filter" in given || parents.size > guardedMax
      ? undefined
      : Object.fromEntries([...parents].map((path) => [path, { $exists: true }]))
  return { ...update, [key]: { ast, given, isDependent, guard } satisfies Completion }
})

/** Each document needs its own value of such a default. A clock may differ between two of the samples. */
const isRandom = (sample: Effect.Effect<unknown>) =>
  Effect.map(
    Effect.replicateEffect(sample as Effect.Effect<Value>, 3),
    ([first, second, third]) => !equals(first, second) && !equals(second, third)
  )

/**
 * - `mayCreate`: a complete document may lack an object on the path, and that object has defaults.
 * - `isAmbiguous`: the path leads through a union with defaults, whose members disagree about it.
 */
const describePath = (root: AST, names: ReadonlyArray<string>) => {
  let ast: AST | undefined = root
  let [mayBeMissing, mayCreate] = [false, false]
  for (const name of names) {
    if (ast === undefined || !hasDefaultInside(ast)) break
    mayCreate ||= mayBeMissing
    const containers = containersOf(ast)
    const children: Array<AST | undefined> = containers.map((each) => childOf(each, name))
    if (new Set(children).size > 1) return { isAmbiguous: true, mayCreate }
    ast = children[0]
    mayBeMissing =
      !fieldsOf(containers[0]).some((field) => field.name === name) ||
      (SchemaAST.isOptional(SchemaAST.toEncoded(ast!)) && !hasDecodingDefault(ast!))
  }
  return { isAmbiguous: false, mayCreate }
}

/** Gives the document that an upsert adds the fields that can have only one value, as `version` (DB69). */
const withTags = (ast: AST, update: Update): Update => {
  const encoded = SchemaAST.toEncoded(ast)
  if (encoded._tag !== "Objects") return update
  const named = [
    ...operatorNames.flatMap((name) =>
      name === "unset" ? update[name] : Object.keys(update[name] ?? {})
    ),
    ...Object.keys("filter" in update ? update.filter : {}),
    "_id"
  ]
  const tags = encoded.propertySignatures.flatMap(({ name, type }) =>
    type._tag === "Literal" && !SchemaAST.isOptional(type) && !named.includes(name as string)
      ? [[name, type.literal]]
      : []
  )
  return tags.length === 0
    ? update
    : { ...update, setOnInsert: { ...Object.fromEntries(tags), ...update.setOnInsert } }
}

/**
 * The operations that replace a dependent update, given its `matches`. There are several only if the matches need
 * different ones. With `mayStopEarly`, the update instead ends before the first match that differs.
 */
export const resolveAll = Effect.fnUntraced(function* (
  update: Update,
  matches: ReadonlyArray<{ readonly document: Fields }>,
  mayStopEarly = false
): Effect.fn.Return<ReadonlyArray<Update>> {
  const { ast } = completionOf(update)!
  if (matches.length === 0)
    return [update.upsert === true ? (yield* resolve(ast, update, undefined)).update : update]
  const groups = new Map<string, { readonly resolved: Update; readonly $in: Array<string> }>()
  for (const [at, match] of matches.entries()) {
    const document = match.document as Document
    const { update: resolved } = yield* resolve(ast, update, document)
    const canonical = ofFilter(resolved === update ? {} : pickDefined(resolved, operatorNames))
    const name = canonical._tag === "Canonical" ? canonical.text : String(at)
    if (!groups.has(name)) {
      const [first] = groups.values()
      if (first && mayStopEarly) return [{ ...first.resolved, limit: at } as Update]
      groups.set(name, { resolved, $in: [] })
    }
    groups.get(name)!.$in.push(document._id)
  }
  return [...groups.values()].map(({ $in, resolved }): Update => {
    if (groups.size === 1 || "id" in resolved) return resolved
    const changes: Record<string, unknown> = { ...resolved }
    for (const name of selecting) delete changes[name]
    const place =
      $in.length === 1 ? { _tag: "UpdateDocument", id: $in[0] } : { filter: { _id: { $in } } }
    return { ...changes, ...place } as Update
  })
})

const selecting = ["filter", "sort", "limit", "due", "cursor", "upsert", "newId"]
