/** Defines an access path, which is an index and the key ranges to scan in it, and measures those ranges. */
import * as Base from "../state/Base.ts"
import { beginsWith } from "../state/Indexes.ts"
import * as KeyText from "../state/KeyText.ts"
import * as Postings from "../state/Postings.ts"
import type { Collection, Index, Stored } from "../state/State.ts"
import * as Rank from "../tree/Rank.ts"
import type { RangeComparator, Tree } from "../tree/Tree.ts"
import type { Value } from "../value/Value.ts"
import type { Near } from "../vector/Near.ts"
import * as Work from "../Work.ts"
import * as Clauses from "./Clauses.ts"
import { rangeOf } from "./keyRanges.ts"
import type { Plan } from "./Query.ts"

/** @category models */
export interface AccessPath {
  /** Undefined for the primary index, which is keyed by id. */
  readonly index: Index | undefined
  /**
   * For each leading field path of the index (`index.keys`), the sorted values to look up: as `KeyText`, or in
   * the primary index as ids. `[]` restricts nothing, whereas `[[]]` matches nothing.
   */
  readonly points: ReadonlyArray<ReadonlyArray<string>>
  /** The bounds on the first field path that has no points. */
  readonly bounds: ReadonlyArray<Clauses.Interval>
  /** Whether documents come in the order of the sort. */
  readonly ordered: boolean
  /** Whether the index is scanned backwards. Implies `ordered`. */
  readonly reverse: boolean
  /** Whether the ranges are merged by the rest of their keys, instead of being read one after the other. */
  readonly merged: boolean
  /** Whether every document in the ranges matches the filter. */
  readonly exact: boolean
  /**
   * Where a document with an array may come more than once: `adjacent` if only in different ranges, which are
   * then `merged`.
   */
  readonly repeats: "never" | "adjacent" | "anywhere"
  /** In an index on `$words`: the points of the paths before the words, and the word that the ranges have. */
  readonly word?: Pick<AccessPath, "points"> & Omit<Postings.Range, "group">
  /** For `$search`, whose rarest word these ranges have (`wordAccess.ts`). */
  readonly words?: { readonly lookup: Lookup; readonly overflow: AccessPath }
  /** In an index on `$vector`: the search that scores the ranges (`vectorAccess.ts`). */
  readonly near?: Near
}

/** The documents of a word's ranges, of all parts with the rarer first, or of any part. @category models */
export type Lookup =
  | { readonly _tag: "Ranges"; readonly access: AccessPath }
  | {
      readonly _tag: "All"
      readonly parts: ReadonlyArray<{ readonly lookup: Lookup; readonly cost: number }>
    }
  | { readonly _tag: "Any"; readonly lookups: ReadonlyArray<Lookup> }

/** The cost of one descent of a tree (see `Work.ts`). @category configuration */
export const seekCost = 4 * Work.entryCost

/** @category predicates */
export const isLookupById = ({ index, points }: AccessPath): boolean =>
  index === undefined && points.length > 0

/** Whether the ranges hold one entry for each match, expired or not, and no other. @category predicates */
export const isCountable = (access: AccessPath): boolean =>
  access.exact && access.repeats === "never" && !isLookupById(access)

/** @category getters */
export const treeOf = ({ documents }: Collection, { index }: AccessPath): Tree<string, Stored> =>
  index?.entries ?? documents

/** The part of `treeOf` that an engine keeps, if any. @category getters */
export const baseOf = ({ base }: Collection, { index }: AccessPath): Base.Base | undefined =>
  index === undefined ? base : index.base

/** The number of key ranges to scan: one per combination of points. @category getters */
export const rangeCount = ({ points }: AccessPath): number =>
  points.reduce((product, values) => product * values.length, 1)

/** What all keys of range number `at`, counted in index order, begin with. @category getters */
export const rangePrefix = ({ points }: Pick<AccessPath, "points">, at: number): string => {
  let prefix = ""
  let rest = at
  for (let position = points.length - 1; position >= 0; position -= 1) {
    const choices = points[position]!
    prefix = choices[rest % choices.length]! + prefix
    rest = Math.floor(rest / choices.length)
  }
  return prefix
}

/** Range number `at` of an access path that has a `word`. @category getters */
export const wordRange = ({ word }: AccessPath, at: number): Postings.Range => ({
  group: rangePrefix(word!, at),
  word: word!.word,
  isPrefix: word!.isPrefix
})

/** The range of keys that begin with `prefix`, and whose next value is inside the bounds. @category getters */
export const within = ({ bounds, index }: AccessPath, prefix: string): RangeComparator<string> => {
  if (index === undefined) return (id) => compareToBounds(bounds, id)
  const compareToPrefix = beginsWith(prefix)
  if (bounds.length === 0) return compareToPrefix
  return (key) =>
    compareToPrefix(key) || compareToBounds(bounds, KeyText.shallowValueAt(key, prefix.length))
}

/**
 * The number of entries in range number `at`. Not for a lookup by id. An engine has to visit them, so it may stop
 * at `max`. For a common word it is an estimate.
 *
 * @category getters
 */
export const countRange = (
  collection: Collection,
  access: AccessPath,
  at: number,
  max = Infinity
): number => {
  Work.spend(2 * seekCost)
  const postings = access.index?.postings
  if (postings !== undefined) return Postings.estimate(postings, wordRange(access, at))
  const tree = treeOf(collection, access)
  const base = baseOf(collection, access)
  const prefix = rangePrefix(access, at)
  return base === undefined
    ? Rank.count(tree, within(access, prefix))
    : Base.orGuess(base, Base.count(tree, base, rangeOf(access, prefix), max), 0)
}

/** The number of entries in all ranges, as `countRange` counts them. @category getters */
export function* countEntries(
  collection: Collection,
  access: AccessPath,
  max = Infinity
): Work.Steps<number> {
  let entries = 0
  for (let at = rangeCount(access) - 1; at >= 0; at -= 1) {
    entries += countRange(collection, access, at, max)
    if (Work.shouldYield()) yield
  }
  return entries
}

const sampledRangesMax = 4

/** The number of ranges plus their entries. A plan cannot pause, so this counts only a few of the ranges. */
export const estimateCost = (collection: Collection, access: AccessPath, max: number): number => {
  const ranges = rangeCount(access)
  const sampled = Math.min(ranges, sampledRangesMax)
  let entries = 0
  for (let at = 0; at < sampled; at += 1)
    entries += countRange(collection, access, Math.floor((at * ranges) / sampled), max)
  return ranges + (entries * ranges) / sampled
}

/** Formats an access path as the `Plan` that `explain` reports. @category getters */
export const describe = (access: AccessPath): Plan => {
  const { bounds, index, ordered: sorted, points } = access
  const count = rangeCount(access)
  if (count === 0) return { _tag: "Nothing", bounds: [], sorted }
  const paths = index === undefined ? ["_id"] : index.columns
  if (index === undefined && points.length + bounds.length === 0)
    return { _tag: "Scan", bounds: [], sorted }
  const boundTexts = bounds.map((bound) => Clauses.describe(paths[points.length]!, bound))
  const rangeTexts: Array<string> = []
  for (let at = 0, length = 0; at < count && length < describedLengthMax; at += 1) {
    const prefix = rangePrefix(access, at)
    const values = index === undefined ? [prefix] : KeyText.read(prefix, points.length).values
    const pointTexts = points.map(
      (_, position) => `${paths[position]} = ${Clauses.show(values[position]!)}`
    )
    rangeTexts.push([...pointTexts, ...boundTexts].join(", ") || "all")
    length += rangeTexts[at]!.length
  }
  if (rangeTexts.length < count) rangeTexts.push(`and ${count - rangeTexts.length} more`)
  return index === undefined
    ? { _tag: "Primary", index: "_id", bounds: rangeTexts, sorted }
    : { _tag: "Index", index: index.name, bounds: rangeTexts, sorted }
}

/** `describe` lists ranges until their texts have this many characters. */
const describedLengthMax = 4096

/**
 * Returns 0 if `value` is inside all bounds, -1 if it is below one, and otherwise 1. Stays monotonic, as
 * scans require, even if the bounds are disjoint.
 */
const compareToBounds = (bounds: AccessPath["bounds"], value: Value): number => {
  let isAbove = false
  for (let at = 0; at < bounds.length; at += 1) {
    const side = bounds[at]!.order(value)
    if (side < 0) return -1
    if (side > 0) isAbove = true
  }
  return isAbove ? 1 : 0
}
