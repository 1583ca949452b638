/** Compares and merges the versions of a document, as the page has them in JSON. */
import { isObject } from "./form.ts"

export type Fields = Readonly<Record<string, unknown>>

const isSame = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b)

export const changesBetween = (before: Fields, after: Fields) => ({
  set: Object.fromEntries(
    Object.entries(after).filter(([name, value]) => !isSame(value, before[name]))
  ),
  unset: Object.keys(before).filter((name) => !Object.hasOwn(after, name))
})

/** Has the changes of both, also inside objects. Where both have changed one value, `mine` counts. */
export const merge = (base: unknown, mine: unknown, theirs: unknown): unknown => {
  if (isSame(base, mine)) return theirs
  if (!isObject(base) || !isObject(mine) || !isObject(theirs)) return mine
  const merged = Object.keys({ ...theirs, ...mine }).map((name) => [
    name,
    merge(base[name], mine[name], theirs[name])
  ])
  return Object.fromEntries(merged.filter(([, value]) => value !== undefined))
}

/** Words what another has done, as in `status is now "closed"`. */
export const describeChanges = (before: Fields, after: Fields) => {
  const { set, unset } = changesBetween(before, after)
  return [
    ...Object.entries(set).map(
      ([name, value]) => `${name} is now ${JSON.stringify(value).slice(0, 200)}`
    ),
    ...unset.map((name) => `${name} was removed`)
  ].join(", ")
}
