/**
 * Walks the entries of a tree in order, from either end, within a range.
 *
 * A range is a function of the key, so it can describe a prefix or a part of a compound key. The scan calls
 * it a few times per leaf, not once per entry.
 */
import type { Inner, Leaf, Node } from "./Node.ts"

/**
 * Returns a negative number for keys before the range, 0 inside it and a positive number after it. Must be
 * monotonic, and may be called with the keys of removed entries.
 *
 * @category models
 */
export type RangeComparator<K> = (key: K) => number

/** @category models */
export interface ScanOptions<K> {
  /** Default: everything. */
  readonly within?: RangeComparator<K> | undefined
  /** From the greatest key to the least. Default: false. */
  readonly reverse?: boolean | undefined
}

/** An iterator. Call `next` before reading the first entry. @category models */
export class Scan<K, V> {
  /** The key of the current entry. */
  key!: K
  /** The value of the current entry. */
  value!: V

  private readonly compareToRange: RangeComparator<K> | undefined
  private readonly reverse: boolean
  /** The inner nodes from the root down to the current leaf. */
  private readonly path: Array<Inner<K, V>> = []
  /** For each node of `path`, the child that the scan is in. */
  private readonly childIndexes: Array<number> = []
  private leaf: Leaf<K, V> | undefined
  /** The leaf's remaining entries are `[at, end)`. In reverse they are `[end, at)`, and `at` counts down. */
  private at = 0
  private end = 0
  /** Whether the scan has found the end of the range in this leaf. */
  private isLastLeaf = false

  constructor(root: Node<K, V> | undefined, { reverse, within }: ScanOptions<K>) {
    this.compareToRange = within
    this.reverse = reverse === true
    if (root !== undefined) this.descend(root, true)
  }

  /** Moves to the next entry. At the end, returns false and does not set `key` and `value`. */
  next(): boolean {
    if (this.at === this.end && !this.nextLeaf()) return false
    const leaf = this.leaf!
    const at = this.reverse ? --this.at : this.at++
    this.key = leaf.keys[at] as K
    this.value = leaf.values[at] as V
    return true
  }

  /** Takes the next values that share a leaf, or undefined at the end. Does not set `key` and `value`. */
  nextValues(): ReadonlyArray<V> | undefined {
    if (this.at === this.end && !this.nextLeaf()) return undefined
    const { at, end } = this
    const { values } = this.leaf!
    this.at = end
    if (this.reverse) return values.slice(end, at).toReversed()
    return end - at === values.length ? values : values.slice(at, end)
  }

  /** Moves to the next leaf. Returns false if the range has no more entries. */
  private nextLeaf(): boolean {
    if (this.isLastLeaf) return false
    for (let level = this.path.length - 1; level >= 0; level -= 1) {
      const { children } = this.path[level]!
      const childIndex = this.childIndexes[level]! + (this.reverse ? -1 : 1)
      if (childIndex >= 0 && childIndex < children.length) {
        // `pop` is much faster than assigning to `length`.
        while (this.path.length > level + 1) this.path.pop()
        this.childIndexes[level] = childIndex
        this.descend(children[childIndex]!, false)
        return this.at !== this.end
      }
    }
    return false
  }

  /** With `seek`, descends to the leaf where the range begins, otherwise to the first leaf in scan order. */
  private descend(from: Node<K, V>, seek: boolean): void {
    const { compareToRange, reverse } = this
    let node = from
    while (node.children !== undefined) {
      const firstInScanOrder = reverse ? node.children.length - 1 : 0
      const childIndex =
        seek && compareToRange !== undefined
          ? findBoundary(node.keys, compareToRange, reverse)
          : firstInScanOrder
      this.path.push(node)
      this.childIndexes[this.path.length - 1] = childIndex
      node = node.children[childIndex]!
    }
    this.leaf = node
    const { keys } = node
    let low = 0
    let high = keys.length
    if (compareToRange !== undefined) {
      // The scan enters the range in its first leaf, so in later leaves it checks only the far bound.
      if ((seek || reverse) && compareToRange(keys[0] as K) < 0)
        low = findBoundary(keys, compareToRange, false)
      if ((seek || !reverse) && compareToRange(keys[high - 1] as K) > 0)
        high = findBoundary(keys, compareToRange, true)
    }
    this.at = reverse ? high : low
    this.end = reverse ? low : high
    this.isLastLeaf = reverse ? low > 0 : high < keys.length
  }
}

/** The position of the first key that is not before the range or, with `upper`, that is past the range. */
export const findBoundary = <K>(
  keys: ReadonlyArray<K>,
  compareToRange: RangeComparator<K>,
  upper: boolean
): number => {
  let low = 0
  let high = keys.length
  while (low < high) {
    const middle = (low + high) >>> 1
    const order = compareToRange(keys[middle] as K)
    if (order > 0 || (order === 0 && !upper)) high = middle
    else low = middle + 1
  }
  return low
}
