/**
 * Applies a query's projection: keeps only the `include` paths, or removes the `exclude` paths.
 *
 * Paths pass through arrays to the objects in them. `include` drops the array's non-object elements, and
 * `exclude` keeps them.
 *
 * **Gotchas**
 *
 * A numeric segment always names a field, never an array index, because projection can shift elements.
 */
import { parsePath, type Path } from "../filter/Path.ts"
import { isObject } from "../value/Compare.ts"
import type { Fields, Value } from "../value/Value.ts"
import { invalidQuery, type QueryRefused } from "./invalidQuery.ts"
import type { Query } from "./Query.ts"

/** @category models */
export interface Projection {
  readonly _tag: "Projection"
  readonly project: (document: Fields) => Fields
}

/** The projected paths as a tree of field names. `undefined` marks the end of a path: the whole field. */
type FieldTree = Map<string, FieldTree | undefined>

const pathsMax = 200

/** @category constructors */
export const parse = (projection: NonNullable<Query["projection"]>): Projection | QueryRefused => {
  const isInclude = "include" in projection
  const errorPath = isInclude ? "projection.include" : "projection.exclude"
  const paths = isInclude ? projection.include : projection.exclude
  if (paths.length > pathsMax)
    return invalidQuery(errorPath, `a projection has at most ${pathsMax} paths`)
  const names: FieldTree = new Map()
  for (const [position, text] of paths.entries()) {
    const path = parsePath(text)
    const issue = path._tag === "Issue" ? path.issue : addPath(names, path, isInclude)
    if (issue !== undefined) return invalidQuery(`${errorPath}[${position}]`, issue)
  }
  if (isInclude) names.set("_id", undefined)
  const walk = isInclude ? include : exclude
  return { _tag: "Projection", project: (document) => walk(document, names) }
}

/** Adds the path to `names`. Returns an error message if the path is not allowed. */
const addPath = (names: FieldTree, { segments }: Path, isInclude: boolean): string | undefined => {
  if (segments[0]!.name === "_id" && !isInclude) return "_id cannot be excluded"
  let level = names
  for (const { name } of segments.slice(0, -1)) {
    let below = level.get(name)
    if (below === undefined) {
      if (level.has(name)) return "an earlier path already covers this path"
      below = new Map()
      level.set(name, below)
    }
    level = below
  }
  const last = segments.at(-1)!.name
  if (level.has(last)) return "this path covers an earlier path"
  level.set(last, undefined)
  return undefined
}

const include = (fields: Fields, names: FieldTree): Fields => {
  const out: Record<string, Value> = {}
  for (const name of Object.keys(fields)) {
    if (!names.has(name)) continue
    const below = names.get(name)
    const value = fields[name]!
    if (below === undefined) out[name] = value
    else if (isObject(value)) out[name] = include(value, below)
    else if (Array.isArray(value))
      out[name] = value.filter(isObject).map((item) => include(item, below))
  }
  return out
}

const exclude = (fields: Fields, names: FieldTree): Fields => {
  const out: Record<string, Value> = {}
  for (const name of Object.keys(fields)) {
    const value = fields[name]!
    const below = names.get(name)
    if (below === undefined) {
      if (!names.has(name)) out[name] = value
    } else if (isObject(value)) out[name] = exclude(value, below)
    else if (Array.isArray(value))
      out[name] = value.map((item: Value) => (isObject(item) ? exclude(item, below) : item))
    else out[name] = value
  }
  return out
}
