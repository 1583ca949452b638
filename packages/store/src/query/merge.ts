/**
 * Merges key ranges of an index by the rest of their keys, after the prefix that sets each range apart.
 *
 * A binary heap holds the next entry of every range. So the first page of 700 authors by date costs 700 seeks
 * and 20 steps, however many documents they have.
 */
import type { IndexKey, Stored } from "../state/State.ts"
import type { Scan } from "../tree/Tree.ts"
import * as Work from "../Work.ts"

/** @category models */
export interface OpenedRange<V = Stored> {
  readonly scan: Pick<Scan<IndexKey, V>, "key" | "value" | "next">
  readonly prefixLength: number
}

interface Head<V> {
  readonly range: OpenedRange<V>
  /** The first characters of `restOf` the range, which decide most comparisons. */
  start: string
}

/** Returns `Candidates`. `openNext` opens one range at each call, and then returns undefined. @category constructors */
export const merge = <V = Stored>(
  openNext: () => OpenedRange<V> | undefined,
  reverse: boolean
): (() => ReadonlyArray<V> | undefined) => {
  const heap: Array<Head<V>> = []
  const precedes = (a: Head<V>, b: Head<V>) => (reverse ? isBelow(b, a) : isBelow(a, b))

  const push = (head: Head<V>) => {
    let at = heap.length
    for (; at > 0 && precedes(head, heap[(at - 1) >> 1]!); at = (at - 1) >> 1)
      heap[at] = heap[(at - 1) >> 1]!
    heap[at] = head
  }

  const replaceFirst = (head: Head<V>) => {
    let at = 0
    for (let child = 1; child < heap.length; child = 2 * at + 1) {
      if (child + 1 < heap.length && precedes(heap[child + 1]!, heap[child]!)) child += 1
      if (!precedes(heap[child]!, head)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = head
  }

  return () => {
    const opened = openNext()
    if (opened !== undefined) {
      if (opened.scan.next()) push({ range: opened, start: startOf(opened) })
      return []
    }
    const [first] = heap
    if (first === undefined) return undefined
    Work.spend(Work.entryCost)
    const { range } = first
    const stored = range.scan.value
    if (range.scan.next()) {
      first.start = startOf(range)
      replaceFirst(first)
    } else {
      const last = heap.pop()!
      if (last !== first) replaceFirst(last)
    }
    return [stored]
  }
}

const isBelow = (a: Head<unknown>, b: Head<unknown>) =>
  a.start === b.start ? restOf(a.range) < restOf(b.range) : a.start < b.start

/** V8 copies a slice up to this length. A longer one refers to its key, and is slow to compare. */
const startLength = 12

const startOf = ({ prefixLength, scan }: OpenedRange<unknown>) =>
  scan.key.slice(prefixLength, prefixLength + startLength)

/** The key of the scan's current entry, without the prefix. */
const restOf = ({ prefixLength, scan }: OpenedRange<unknown>) => scan.key.slice(prefixLength)
