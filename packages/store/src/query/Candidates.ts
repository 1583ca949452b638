/**
 * Iterates over the documents of an access path (an index and the key ranges to scan in it; see `plan.ts`),
 * before the filter is applied.
 *
 * If the access path is in sort order, the next page seeks to the cursor's position. The position consists
 * of sort values, so it also works in an index that was created after the previous page.
 */
import { beginsWith } from "../state/Indexes.ts"
import * as KeyText from "../state/KeyText.ts"
import type { Collection, Index, IndexKey, Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { compare } from "../value/Compare.ts"
import type { Value } from "../value/Value.ts"
import { rangePrefix, rangeCount, type AccessPath } from "./plan.ts"
import type { Position } from "./Query.ts"
import type { Sort } from "./Sort.ts"

/** Returns the next non-empty batch of documents, or undefined at the end. @category models */
export type Candidates = () => ReadonlyArray<Stored> | undefined

/**
 * Opens the iterator. `after` resumes past a cursor position, and requires an ordered access path.
 *
 * @category constructors
 */
export const open = (
  { documents }: Collection,
  access: AccessPath,
  sort: Sort,
  after?: Position
): Candidates => {
  const { index, points, reverse } = access
  if (index !== undefined) {
    const isAtOrBeforeCursor =
      after === undefined ? undefined : makeIsAtOrBeforeCursor(index, sort, after)
    return scanIndex(index, access, isAtOrBeforeCursor)
  }
  // Without `index`, the access path is the primary index, and `points[0]` lists the ids to fetch, if any.
  const ids = points[0] as ReadonlyArray<string> | undefined
  if (ids !== undefined) return lookUpIds(documents, ids, reverse, after?.id)
  const scan = Tree.scan(documents, { within: withinIds(access, after?.id), reverse })
  return () => scan.nextValues()
}

const lookUpIds = (
  documents: Collection["documents"],
  ids: ReadonlyArray<string>,
  reverse: boolean,
  afterId: string | undefined
): Candidates => {
  let at = 0
  return () => {
    while (at < ids.length) {
      const id = ids[reverse ? ids.length - 1 - at : at]!
      at += 1
      if (afterId !== undefined && (reverse ? id >= afterId : id <= afterId)) continue
      const stored = Tree.get(documents, id)
      if (stored !== undefined) return [stored]
    }
    return undefined
  }
}

const scanIndex = (
  { entries }: Index,
  access: AccessPath,
  isAtOrBeforeCursor: ((key: IndexKey) => boolean) | undefined
): Candidates => {
  const { reverse } = access
  const count = rangeCount(access)
  let rangesOpened = 0
  let scan: Tree.Scan<IndexKey, Stored> | undefined
  return () => {
    for (;;) {
      const batch = scan?.nextValues()
      if (batch !== undefined) return batch
      if (rangesOpened === count) return undefined
      const prefixValues = rangePrefix(access, reverse ? count - 1 - rangesOpened : rangesOpened)
      const within = withinKeys(prefixValues, access, isAtOrBeforeCursor)
      scan = Tree.scan(entries, { within, reverse })
      rangesOpened += 1
    }
  }
}

/**
 * Locates a key below (negative), inside (0) or above (positive) the range of keys that begin with
 * `prefixValues` and whose next value is inside `bounds`. Keys that the cursor has passed count as below the
 * range, or above it in a reverse scan.
 */
const withinKeys = (
  prefixValues: ReadonlyArray<Value>,
  { bounds, reverse }: AccessPath,
  isAtOrBeforeCursor: ((key: IndexKey) => boolean) | undefined
): Tree.RangeComparator<IndexKey> => {
  const passedSide = reverse ? 1 : -1
  const prefix = prefixValues.map(KeyText.of).join("")
  const compareToPrefix = beginsWith(prefix)
  return (key) => {
    const prefixSide = compareToPrefix(key)
    if (prefixSide !== 0) return prefixSide
    const side =
      bounds.length === 0 ? 0 : compareToBounds(bounds, KeyText.shallowValueAt(key, prefix.length))
    return side === 0 && isAtOrBeforeCursor !== undefined && isAtOrBeforeCursor(key)
      ? passedSide
      : side
  }
}

const withinIds = (
  { bounds, reverse }: AccessPath,
  afterId: string | undefined
): Tree.RangeComparator<string> | undefined => {
  if (bounds.length === 0 && afterId === undefined) return undefined
  return (id) => {
    const side = compareToBounds(bounds, id)
    if (side !== 0 || afterId === undefined) return side
    if (reverse) return id >= afterId ? 1 : 0
    return id <= afterId ? -1 : 0
  }
}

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

/** Returns a test for whether an index key is at or before the position `after`, in sort order. */
const makeIsAtOrBeforeCursor = (
  index: Index,
  { idSign, keys: sortKeys }: Sort,
  after: Position
) => {
  const indexColumns = sortKeys.map(({ path }) => index.keys.indexOf(path.text))
  return (key: IndexKey): boolean => {
    const { rest: id, values } = KeyText.read(key, index.keys.length)
    for (let at = 0; at < sortKeys.length; at += 1) {
      const order = compare(values[indexColumns[at]!], after.values[at]) * sortKeys[at]!.sign
      if (order !== 0) return order < 0
    }
    return idSign > 0 ? id <= after.id : id >= after.id
  }
}
