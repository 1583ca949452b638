/** Carries the fields that an upgrade's schema does not declare past its function, at any depth (DB67). */
import * as Predicate from "effect/Predicate"
import { own } from "@distri/store/filter/Path"
import { equals, isObject, isPlain } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"

/** A stored value, and the part of it that the schema declares. */
type Origin = readonly [stored: Value | undefined, seen: Value | undefined]

/** A symbol, so that it follows an object through a spread or a sort, and the function does not meet it. */
const originKey = Symbol("origin")

const originOf = (value: unknown) => (value as { [originKey]?: Origin } | undefined)?.[originKey]

const childOf = (origin: Origin, name: string | number) =>
  origin.map((value) =>
    Predicate.isObjectKeyword(value) ? own(value as Fields, String(name)) : undefined
  ) as never as Origin

/** Notes in the objects of a decoded document which stored ones they come from. */
export const markOrigins = (decoded: unknown, origin: Origin): void => {
  if (!Predicate.isObjectKeyword(decoded) || equals(...origin)) return
  for (const [name, value] of Object.entries(decoded)) {
    const child = childOf(origin, name)
    const isNoted = Array.isArray(decoded) || !equals(...child)
    if (isNoted && isObject(value) && isObject(child[0])) Reflect.set(value, originKey, child)
    markOrigins(value, child)
  }
}

/** `written` with the undeclared fields of the stored value at its place, or of the one that was moved there. */
export const withUndeclared = (written: unknown, place: Origin): unknown => {
  if (Array.isArray(written)) {
    const positions = positionsOf(written, place)
    return written.map((item, at) =>
      withUndeclared(item, originOf(item) ?? childOf(place, positions[at] ?? -1))
    )
  }
  if (!isObject(written) || !isPlain(written)) return written
  const origin = isObject(place[0]) ? place : (originOf(written) ?? place)
  const [stored, seen] = origin
  const undeclared =
    isObject(stored) && isObject(seen)
      ? Object.entries(stored).filter(([name]) => !Object.hasOwn(seen, name))
      : []
  return Object.fromEntries([
    ...undeclared,
    ...Object.entries(written).map(([name, value]) => [
      name,
      withUndeclared(value, childOf(origin, name))
    ])
  ])
}

/**
 * Where the items of a list come from, for those that were built anew: by a field whose values identify them,
 * preferably a text, or else by position if the list has kept its length.
 */
const positionsOf = (written: ReadonlyArray<unknown>, [stored, seen]: Origin) => {
  if (!Array.isArray(seen) || equals(stored, seen)) return []
  for (const values of keysOf(written))
    for (const earlier of keysOf(seen)) {
      const positions = new Map(earlier.map((value, at) => [value, at]))
      if (values.every((value) => positions.has(value)))
        return values.map((value) => positions.get(value)!)
    }
  return written.length === seen.length ? [...written.keys()] : []
}

/** The values of each field in which all items differ. */
const keysOf = (items: ReadonlyArray<unknown>): ReadonlyArray<ReadonlyArray<unknown>> => {
  if (!items.every(isObject)) return []
  const keys = Object.keys(items[0] ?? {})
    .map((name) => items.map((item) => item[name]))
    .filter((values) => new Set(values).size === items.length)
  return [Predicate.isString, Predicate.isNumber].flatMap((is) =>
    keys.filter((values) => values.every(is))
  )
}
