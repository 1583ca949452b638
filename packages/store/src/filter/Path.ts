/**
 * Parses dotted paths and resolves them in documents. Filters, index keys, sorts and projections share
 * these rules, so that they agree on the values at a path.
 *
 * - A numeric segment selects that element of an array, or that field of an object.
 * - Any other segment passes through an array to the objects in it, one level deep, and skips the other
 *   elements.
 * - Only own fields count: `a.length` and `a.constructor` count as missing.
 * - A missing field resolves to `undefined`, and so does a path below a scalar.
 */
import { pathMax } from "../command/Limits.ts"
import { date, isObject } from "../value/Compare.ts"
import type { Fields, Value } from "../value/Value.ts"

/** @category models */
export interface Segment {
  readonly name: string
  /** The array index that the segment selects, or -1 if the segment is not a number. */
  readonly index: number
  /** Whether a built-in prototype has a property of this name, which needs an `Object.hasOwn` check. */
  readonly inherited: boolean
}

/** @category models */
export interface Path {
  readonly _tag: "Path"
  readonly text: string
  /** The parts of `text` between the dots: at least one, at most `pathMax`. */
  readonly segments: ReadonlyArray<Segment>
}

/** @category models */
export interface PathIssue {
  readonly _tag: "Issue"
  readonly issue: string
}

/** @category constructors */
export const parsePath = (text: string): Path | PathIssue => {
  const cached = cache.get(text)
  if (cached !== undefined) return cached
  const path = parse(text)
  if (cache.size >= cacheSizeMax) cache.clear()
  if (text.length <= cachedLengthMax) cache.set(text, path)
  return path
}

/** Recently parsed paths. Queries differ in their values, but repeat the same few paths. */
const cache = new Map<string, Path | PathIssue>()
const cacheSizeMax = 1024
const cachedLengthMax = 128

const parse = (text: string): Path | PathIssue => {
  const names = text.split(".", pathMax + 1)
  if (names.length > pathMax) return pathIssue(`a path has at most ${pathMax} segments`)
  for (const name of names) {
    if (name === "") return pathIssue("a segment of the path is empty")
    if (name === "__proto__") return pathIssue("no field is named __proto__")
    if (name.startsWith("$")) return pathIssue("no field has a name that begins with $")
  }
  if (!text.isWellFormed()) return pathIssue("the path has half of a character")
  const segments = names.map((name) => ({
    name,
    index: parseArrayIndex(name),
    inherited: isInherited(name)
  }))
  return { _tag: "Path", text, segments }
}

/**
 * Returns all values at `path`: none if the path passes through an array without objects. An array at the
 * end of the path counts as one value.
 *
 * @category getters
 */
export const values = (document: Fields, path: Path): ReadonlyArray<Value | undefined> => {
  const found: Array<Value | undefined> = []
  some(document, path.segments, 0, (value) => {
    found.push(value)
    return false
  })
  return found
}

/**
 * Whether `check` is true for any value at `segments`, starting with the segment at `from`.
 *
 * @category predicates
 */
export const some = (
  value: Value | undefined,
  segments: ReadonlyArray<Segment>,
  from: number,
  check: (value: Value | undefined) => boolean
): boolean => {
  let reached = value
  for (let at = from; at < segments.length; at += 1) {
    const segment = segments[at]!
    if (segment.index < 0 && Array.isArray(reached)) {
      const items: ReadonlyArray<Value> = reached
      for (let index = 0; index < items.length; index += 1)
        if (isObject(items[index]) && some(items[index], segments, at, check)) return true
      return false
    }
    reached = step(reached, segment)
  }
  return check(reached)
}

/** Resolves one segment, without descending into the objects of an array. @category getters */
export const step = (value: Value | undefined, segment: Segment): Value | undefined => {
  if (typeof value !== "object" || value === null) return undefined
  if (segment.index < 0) return member(value as Fields, segment)
  if (Array.isArray(value)) return (value as ReadonlyArray<Value>)[segment.index]
  // The indexes of a `Uint8Array` are own properties, but they are not document fields.
  return value instanceof Uint8Array ? undefined : member(value as Fields, segment)
}

/** The field `name` of `fields` itself, never an inherited one. @category getters */
export const own = (fields: Fields, name: string): Value | undefined =>
  Object.hasOwn(fields, name) ? fields[name] : undefined

/** The field that `segment` names, never an inherited one. @category getters */
export const member = (fields: Fields, { inherited, name }: Segment): Value | undefined =>
  inherited ? own(fields, name) : fields[name]

const zeroCharCode = 48

/** Parses an array index. Returns -1 unless `name` is all digits without a leading zero. */
const parseArrayIndex = (name: string) => {
  if (name.length > 1 && name.startsWith("0")) return -1
  let index = 0
  for (let at = 0; at < name.length; at += 1) {
    const digit = name.charCodeAt(at) - zeroCharCode
    if (digit < 0 || digit > 9) return -1
    index = index * 10 + digit
  }
  return index
}

/** Computes `Segment.inherited`, because `Object.hasOwn` on every lookup would double the lookup's cost. */
const isInherited = (name: string) => emptyValues.some((value) => name in value)

/** One of each kind of object that a document can hold. */
const emptyValues: ReadonlyArray<object> = [{}, [], date(0), new Uint8Array()]

const pathIssue = (issue: string): PathIssue => ({ _tag: "Issue", issue })
