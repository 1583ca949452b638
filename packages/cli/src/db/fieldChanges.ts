/** Computes the update that copies some fields of one document to another, and leaves all other fields alone. */
import { own } from "@distri/store/filter/Path"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"
import { groupBy } from "effect/Array"

export type Path = ReadonlyArray<string>

/** An undefined `value` removes the field. */
export interface Change {
  readonly path: Path
  readonly value: Value | undefined
}

const member = (value: Value | undefined, name: string) =>
  isObject(value) ? own(value, name) : undefined

/** Does not look into lists. */
export const valueAt = (document: Fields, path: Path) =>
  path.reduce<Value | undefined>(member, document)

export const startsWith = (path: Path, prefix: Path) =>
  prefix.every((name, at) => path[at] === name)

/** Lists and empty objects are leaves. */
export const leavesOf = (fields: Fields, prefix: Path = []): Array<Path> =>
  Object.entries(fields).flatMap(([name, value]) =>
    isObject(value) && Object.keys(value).length > 0
      ? leavesOf(value, [...prefix, name])
      : [[...prefix, name]]
  )

/** The changes after which `current` equals `source` at `paths`. No change is inside another. */
export const changesAt = (
  current: Value | undefined,
  source: Value | undefined,
  paths: ReadonlyArray<Path>,
  prefix: Path = []
): Array<Change> => {
  const depth = prefix.length
  // To `equals`, null is the same as a missing field.
  if (typeof current === typeof source && equals(current, source)) return []
  if (paths.some(({ length }) => length === depth)) return [{ path: prefix, value: source }]
  const changes = Object.entries(groupBy(paths, (path) => path[depth]!)).flatMap(([name, inner]) =>
    changesAt(member(current, name), member(source, name), inner, [...prefix, name])
  )
  if (changes.length === 0 || current === undefined) return changes
  const relative = changes.map(({ path, value }) => ({ path: path.slice(depth), value }))
  // An update cannot set a field inside null.
  if (!isObject(current)) return [{ path: prefix, value: applied({}, relative) }]
  // An optional object is removed with its last field.
  return !isObject(source) && Object.keys(applied(current, relative)).length === 0
    ? [{ path: prefix, value: source }]
    : changes
}

export const applied = (document: Fields, changes: ReadonlyArray<Change>): Fields =>
  changes.reduce((fields, { path: [name = "", ...path], value }) => {
    const { [name]: inner, ...others } = fields
    const next =
      path.length === 0 ? value : applied(isObject(inner) ? inner : {}, [{ path, value }])
    return next === undefined ? others : { ...others, [name]: next }
  }, document)

export const toUpdate = (collection: string, id: string, changes: ReadonlyArray<Change>) => {
  const set = changes.flatMap(({ path, value }) =>
    value === undefined ? [] : [[path.join("."), value] as const]
  )
  const unset = changes.flatMap(({ path, value }) => (value === undefined ? path.join(".") : []))
  return {
    _tag: "UpdateDocument",
    collection,
    id,
    ...(set.length > 0 && { set: Object.fromEntries(set) }),
    ...(unset.length > 0 && { unset })
  } as const
}
