/** Finds the `$in` and `$nin` lists of an unparsed filter, which have size limits of their own. */
import * as Limits from "../command/Limits.ts"
import * as Canonical from "../value/Canonical.ts"
import { isObject } from "../value/Compare.ts"
import * as Issue from "../value/Issue.ts"

/** Accepts any input. True also if it is too deep to tell, as a cyclic one is. @category predicates */
export const mayHaveList = (filter: unknown, depth = 0): boolean => {
  if (typeof filter !== "object" || filter === null || filter instanceof Uint8Array) return false
  if (depth > Limits.depthMax) return true
  if (Array.isArray(filter)) return filter.some((item) => mayHaveList(item, depth + 1))
  for (const name in filter) {
    const part: unknown = filter[name as keyof typeof filter]
    if (isList(name, part) || mayHaveList(part, depth + 1)) return true
  }
  return false
}

/** Checks a filter that has passed `Canonical.ofFilter`, which measured `bytes`. @category predicates */
export const checkLongFilter = (filter: unknown, bytes: number): Issue.Issue | undefined => {
  if (bytes > Limits.longFilterMaxBytes)
    return Issue.make(
      `a filter has at most ${Limits.longFilterMaxBytes} bytes with its $in and $nin lists; split the list into several queries`
    )
  let values = 0
  const withoutLists = (part: unknown): unknown => {
    if (Array.isArray(part)) return part.map(withoutLists)
    if (!isObject(part)) return part
    const fields = Object.entries(part).map(([name, member]) => {
      if (!isList(name, member)) return [name, withoutLists(member)]
      // A list that is too long by itself is reported later, with its path.
      values += Math.min(member.length, Limits.longListMax)
      return [name, []]
    })
    return Object.fromEntries(fields)
  }
  const rest = Canonical.ofFilter(withoutLists(filter)) as Canonical.Canonical
  if (rest.bytes > Limits.filterMaxBytes)
    return Issue.make(
      `a filter has at most ${Limits.filterMaxBytes} bytes, apart from its $in and $nin lists`
    )
  return values > Limits.longListsMax
    ? Issue.make(
        `the $in and $nin lists of a filter have at most ${Limits.longListsMax} values together`
      )
    : undefined
}

const isList = (name: string, operand: unknown): operand is ReadonlyArray<unknown> =>
  (name === "$in" || name === "$nin") && Array.isArray(operand)
