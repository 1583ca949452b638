/**
 * Counts the entries of a range, and finds an entry by its rank: the number of entries before it.
 *
 * Each function descends the tree once or twice and adds up the sizes of the nodes that it passes, so its cost
 * does not depend on how many entries it counts.
 */
import { sizeBetween, type Node } from "./Node.ts"
import { findBoundary, type RangeComparator } from "./Scan.ts"
import type { Tree } from "./Tree.ts"

/** The number of entries in the range. @category getters */
export const count = <K, V>({ root }: Tree<K, V>, within: RangeComparator<K>): number => {
  if (root === undefined) return 0
  for (let node = root; ;) {
    const low = findBoundary(node.keys, within, false)
    // On most levels the whole range is in one child, which the next key shows.
    const isInOneChild = low === node.keys.length || within(node.keys[low] as K) > 0
    const high = isInOneChild ? low : findBoundary(node.keys, within, true)
    const { children } = node
    if (children === undefined) return high - low
    if (!isInOneChild)
      return (
        sizeBetween(children, low, high) -
        rankIn(children[low], within, false) +
        rankIn(children[high], within, true)
      )
    node = children[low]!
  }
}

/** The number of entries before the range. @category getters */
export const start = <K, V>({ root }: Tree<K, V>, within: RangeComparator<K>): number =>
  rankIn(root, within, false)

/** The number of entries before the range or in it. @category getters */
export const end = <K, V>({ root }: Tree<K, V>, within: RangeComparator<K>): number =>
  rankIn(root, within, true)

/** The entry with this rank, which must be below the size of the tree. @category getters */
export const entryAt = <K, V>({ root }: Tree<K, V>, rank: number): readonly [K, V] => {
  let node = root!
  let rest = rank
  while (node.children !== undefined) {
    let at = 0
    for (; rest >= node.children[at]!.size; at += 1) rest -= node.children[at]!.size
    node = node.children[at]!
  }
  return [node.keys[rest] as K, node.values[rest] as V]
}

const rankIn = <K, V>(
  from: Node<K, V> | undefined,
  within: RangeComparator<K>,
  upper: boolean
): number => {
  let rank = 0
  for (let node = from; node !== undefined;) {
    const at = findBoundary(node.keys, within, upper)
    const { children } = node
    if (children === undefined) return rank + at
    // Each size is a read of another node, so add up the shorter side.
    rank +=
      2 * at <= children.length
        ? sizeBetween(children, 0, at)
        : node.size - sizeBetween(children, at, children.length)
    node = children[at]
  }
  return rank
}
