/**
 * Applies a query's projection: keeps only `_id` and the `include` paths, or removes the `exclude` paths.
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
  const tree: FieldTree = new Map()
  for (const [position, text] of paths.entries()) {
    const path = parsePath(text)
    const issue = path._tag === "Issue" ? path.issue : addPath(tree, path, isInclude)
    if (issue !== undefined) return invalidQuery(`${errorPath}[${position}]`, issue)
  }
  if (isInclude) tree.set("_id", undefined)
  const walk = isInclude ? include : exclude
  return { _tag: "Projection", project: (document) => walk(document, tree) }
}

/** Adds the path to `tree`. Returns an error message if the path is not allowed. */
const addPath = (tree: FieldTree, { segments }: Path, isInclude: boolean): string | undefined => {
  if (segments[0]!.name === "_id" && !isInclude) return "_id cannot be excluded"
  let level = tree
  for (const { name } of segments.slice(0, -1)) {
    let subtree = level.get(name)
    if (subtree === undefined) {
      if (level.has(name)) return "an earlier path already covers this path"
      subtree = new Map()
      level.set(name, subtree)
    }
    level = subtree
  }
  const last = segments.at(-1)!.name
  if (level.has(last)) return "this path covers an earlier path"
  level.set(last, undefined)
  return undefined
}

const include = (fields: Fields, tree: FieldTree): Fields => {
  const out: Record<string, Value> = {}
  for (const name of Object.keys(fields)) {
    if (!tree.has(name)) continue
    const subtree = tree.get(name)
    const value = fields[name]!
    if (subtree === undefined) out[name] = value
    else if (isObject(value)) out[name] = include(value, subtree)
    else if (Array.isArray(value))
      out[name] = value.filter(isObject).map((item) => include(item, subtree))
  }
  return out
}

const exclude = (fields: Fields, tree: FieldTree): Fields => {
  const out: Record<string, Value> = {}
  for (const name of Object.keys(fields)) {
    const value = fields[name]!
    const subtree = tree.get(name)
    if (subtree === undefined) {
      const isExcluded = tree.has(name)
      if (!isExcluded) out[name] = value
    } else if (isObject(value)) out[name] = exclude(value, subtree)
    else if (Array.isArray(value))
      out[name] = value.map((item: Value) => (isObject(item) ? exclude(item, subtree) : item))
    else out[name] = value
  }
  return out
}
