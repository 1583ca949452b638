/** Reads the groups of a bounded collection: the documents that share a value of `per`, or else all. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { countMatches } from "@distri/store/apply/conflicts"
import { pageMax } from "@distri/store/command/Limits"
import * as Tree from "@distri/store/tree/Tree"
import { equals, isDate, isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type { Any } from "@distri/database/collection/schema/Definition"
import { type Bound, isIndexed, pathsOf } from "@distri/database/collection/schema/keep"
import { type Correction, noCorrection, scan, type Source } from "@distri/functions/stored/scan"
import { upgradesFor } from "@distri/functions/stored/upgraded"
import { lowestAt } from "@distri/database/collection/schema/schemaFields"

export const valueAt = (document: Fields, path: string | undefined): Value =>
  path
    ?.split(".")
    .reduce<Value>(
      (at, name) => (isObject(at) && at[name] !== undefined ? at[name] : null),
      document
    ) ?? null

/** Whether two revisions of a document have the same group, and the same place in it. */
export const hasSamePosition = (bound: Bound, one: Fields, other: Fields): boolean =>
  pathsOf(bound).every((path) => equals(valueAt(one, path), valueAt(other, path)))

/** A document with any other value at `per` is invalid, and belongs to no group. */
export const isKey = (value: Value): boolean =>
  typeof value === "string" || typeof value === "number" || isDate(value)

/** A range has one type. So a document without a valid `by`, as from another release, is never taken for the oldest. */
export const makeFilterOf = ({ declaredBound, document }: Any) => {
  const { by, per } = declaredBound!
  const dated = { [by]: { $gte: lowestAt(document.ast, by)! } }
  return (key: Value): Fields => (per === undefined ? dated : { [per]: key, ...dated })
}

/** Why the groups cannot be read by their index now. */
export const findObstacle = Effect.fnUntraced(function* (source: Source, definition: Any) {
  const [bound, stored] = [
    definition.declaredBound!,
    Tree.get(source.state.collections, definition.collection)
  ]
  const paths = pathsOf(bound)
  if (stored !== undefined && !isIndexed(bound, stored.indexes))
    return `its index on ${paths.join(", ")} is missing; run "distri db keep ${definition.collection}" to build it`
  return yield* findPendingUpgrade(source, definition)
})

export const findPendingUpgrade = Effect.fnUntraced(function* (source: Source, definition: Any) {
  const paths = pathsOf(definition.declaredBound!)
  return (yield* upgradesFor(source, definition, { filter: {}, paths }))
    ? `documents may get their ${paths.join(" or ")} only from an upgrade or a default; run "distri migrate"`
    : undefined
})

/**
 * One step of a pass over all groups. Returns those after `after` that may be too large, and the key to go on from.
 * A page covers many small groups, and the rest of a large one is skipped.
 */
export const nextGroups = Effect.fnUntraced(function* (
  source: Source,
  { collection, declaredBound, document }: Any,
  after: Value | undefined
): Effect.fn.Return<{ readonly keys: ReadonlyArray<Value>; readonly last?: Value }> {
  const bound = declaredBound!
  const { newest, per } = bound
  if (per === undefined) return { keys: [null] }
  const range = after === undefined ? { $gte: lowestAt(document.ast, per)! } : { $gt: after }
  const sort = pathsOf(bound).map((path) => [path, 1] as const)
  const read = { collection, filter: { [per]: range }, sort, limit: Math.ceil(pageMax / newest) }
  const page: Array<Value> = []
  yield* scan(source, withoutLists(per), read, (stored) => page.push(valueAt(stored.document, per)))
  const last = page.at(-1)
  if (last === undefined) return { keys: [] }
  const large = page.filter((key, at) => at >= newest && equals(key, page[at - newest]!))
  return { keys: Arr.dedupeAdjacentWith([...large, last], equals), last }
})

/** A range also matches the elements of a list, which an untyped write may have stored. */
const withoutLists = (per: string): Correction => ({
  ...noCorrection,
  apply: (stored) => Effect.succeed(isKey(valueAt(stored.document, per)) ? stored : undefined)
})

/** How many documents of a collection that exists are beyond its declared bound. */
export const countExcess = Effect.fnUntraced(function* (source: Source, definition: Any) {
  const { collection, declaredBound } = definition
  const filterOf = makeFilterOf(definition)
  let [excess, after] = [0, undefined as Value | undefined]
  do {
    const { keys, last } = yield* nextGroups(source, definition, after)
    for (const key of keys) {
      const read = { collection, filter: filterOf(key) }
      const count = yield* source.run(() => Work.fn(countMatches)(source.state, read))
      excess += Math.max(0, count - declaredBound!.newest)
    }
    after = last
  } while (after !== undefined)
  return excess
})
