/**
 * Tells whether a read of the stored documents finds what it would find once they are migrated (DB70).
 *
 * A document is *outdated* if reads show it otherwise than it is stored, by an upgrade or a default for decoding.
 */
import type { Read } from "@distri/store/command/Command"
import { filterDepthMax } from "@distri/store/command/Limits"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import { own } from "@distri/store/filter/Path"
import { equals, isObject } from "@distri/store/value/Compare"
import type { Fields, Value } from "@distri/store/value/Value"

export const varies = Symbol("varies")

/** How outdated documents differ in one field. A value says that all of those lack the field, and get this value. */
export type Difference = Value | typeof varies

/** By top-level field. Undefined if every document stores it as reads show it. */
export type Differences = (field: string) => Difference | undefined

/** What a read or a write by filter looks at. `paths` are those besides its filter: of its sort and its groups. */
export interface Tested {
  readonly filter: Fields
  readonly paths: ReadonlyArray<string>
}

export const fieldOf = (path: string): string =>
  path.includes(".") ? path.split(".", 1)[0]! : path

/** The top-level fields that a filter, or a list of filters, names. */
export const fieldsIn = (filter: unknown): ReadonlyArray<string> =>
  Array.isArray(filter)
    ? filter.flatMap(fieldsIn)
    : Object.entries(isObject(filter) ? filter : {}).flatMap(([path, operand]) => {
        if (path === "$search" && isObject(operand))
          return [operand["fields"] ?? []].flat().map((field) => fieldOf(String(field)))
        if (path === "$near" && isObject(operand)) return fieldOf(String(operand["field"]))
        return path.startsWith("$") ? fieldsIn(operand) : fieldOf(path)
      })

/** The fields on which `$score` depends, if the read sorts by it. With `$near`, that is the default sort. */
export const scoredFieldsOf = (read: Pick<Read, "filter" | "sort">): ReadonlyArray<string> => {
  const { filter, sort = [] } = read
  if (sort.length > 0 && !sort.some(([path]) => path === "$score")) return []
  const near = nearFieldsIn(filter)
  return near.length > 0 || sort.length === 0 ? near : fieldsIn(filter)
}

/** The fields of each `$near` that is not under `$or` or `$nor`. */
export const nearFieldsIn = (filter: unknown, depth = 0): ReadonlyArray<string> => {
  if (!isObject(filter) || depth > filterDepthMax) return none
  const { $and: parts, $near } = filter
  const own = $near === undefined ? none : fieldsIn({ $near })
  return Array.isArray(parts)
    ? [...own, ...parts.flatMap((part) => nearFieldsIn(part, depth + 1))]
    : own
}

const none: ReadonlyArray<string> = []

/** Adds the differences of one document to `seen`. */
export const note = (seen: Map<string, Difference>, stored: Fields, current: Fields): void => {
  for (const field of Object.keys({ ...stored, ...current })) {
    const [before, after] = [own(stored, field), own(current, field)]
    if (equals(before, after)) continue
    const known = seen.get(field)
    const isAsKnown = known === undefined || (known !== varies && equals(known, after))
    seen.set(field, before === undefined && isAsKnown ? after! : varies)
  }
}

/** The fields for which the stored documents may give another result. */
export const misread = ({ filter, paths }: Tested, differences: Differences): Array<string> => {
  const fields = loosen(filter, differences) === filter ? [] : fieldsIn(filter)
  return [...new Set([...fields, ...paths.map(fieldOf)])].filter(
    (field) => differences(field) !== undefined
  )
}

/**
 * Widens or omits the conditions for which it matters whether a document is migrated. So the result matches each stored
 * document that `filter` matches in either form. It is `filter` itself if none is affected.
 */
export const loosen = (filter: Fields, differences: Differences, mayWiden = true): Fields => {
  if (!isObject(filter)) return filter
  let isLooser = false
  const widened: Array<Fields> = []
  const kept = Object.entries(filter).flatMap(([key, operand]): Array<[string, Value]> => {
    if ((key === "$and" || key === "$or") && Array.isArray(operand)) {
      // The number of conditions in a filter is limited, and an `$or` may have many.
      const parts = operand.map((part) => loosen(part, differences, mayWiden && key === "$and"))
      isLooser ||= parts.some((part, at) => part !== operand[at])
      return [[key, parts]]
    }
    if (isUnaffected({ [key]: operand }, differences)) return [[key, operand]]
    isLooser = true
    // The outdated documents are among those without the field, which an index lists under null.
    if (mayWiden && !key.startsWith("$") && differences(fieldOf(key)) !== varies)
      widened.push({ $or: [{ [key]: operand }, { [fieldOf(key)]: null }] })
    return []
  })
  if (!isLooser) return filter
  const loose = Object.fromEntries(kept)
  return widened.length === 0 ? loose : { ...loose, $and: [loose["$and"] ?? [], widened].flat() }
}

/** `archived: true` does not care whether the other documents store `false` or nothing. */
const isUnaffected = (condition: Fields, differences: Differences): boolean => {
  const fields = new Set(fieldsIn(condition))
  const field = [...fields].find((each) => differences(each) !== undefined)
  if (field === undefined) return true
  const value = differences(field)!
  if (fields.size > 1 || value === varies) return false
  const parsed = Filter.parse(condition)
  if (parsed._tag !== "Filter") return false
  const matches = compile(parsed.node)
  return matches({ _id: "" }) === matches({ _id: "", [field]: value })
}
