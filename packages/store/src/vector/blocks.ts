/**
 * Packs the vectors of an index's leaf into one byte array, so that a search reads contiguous memory.
 *
 * A block is a cache. The first search of a leaf makes it, and it lives as long as that leaf. So writes, builds and
 * snapshots treat an index on `$vector` like any other, and states that share a leaf share its block.
 *
 * A node limits the memory of all blocks (VE12). A leaf that finds no room is packed again for each search. Eviction
 * would be slower: a search reads its leaves in order, and would evict each block before its next use.
 */
import { dimensionsMax } from "../command/Limits.ts"
import type { Stored } from "../state/State.ts"
import * as Node from "../tree/Node.ts"
import * as Work from "../Work.ts"
import { type Near, vectorAt } from "./Near.ts"

interface Block {
  /** A copy, because a draft changes its own leaves in place. */
  readonly documents: ReadonlyArray<Stored>
  readonly rows: Uint8Array
}

const blocks = new WeakMap<ReadonlyArray<Stored>, Block>()
let scratch: Uint8Array | undefined

/** Returns the memory for the rows of a block, or undefined if there is no room. @category models */
export type Allocator = (bytes: number) => Uint8Array | undefined

let allocate: Allocator = (bytes) => new Uint8Array(bytes)

/** Applies to the whole process, from the next block on. @category configuration */
export const setAllocator = (allocator: Allocator): void => {
  allocate = allocator
}

/**
 * `leaf` comes from `Scan.nextValues`, and each of its documents has a vector that `near` can score. Unless it
 * `isWhole`, it may be a temporary copy, which gets no block. The result is valid until the next call.
 *
 * @category getters
 */
export const rowsOf = (leaf: ReadonlyArray<Stored>, near: Near, isWhole: boolean): Uint8Array => {
  const known = blocks.get(leaf)
  if (known !== undefined && areSame(known.documents, leaf)) return known.rows
  const dimensions = near.vector.length
  const bytes = leaf.length * dimensions
  const kept = isWhole ? allocate(bytes) : undefined
  const rows = kept ?? (scratch ??= new Uint8Array(Node.max * dimensionsMax)).subarray(0, bytes)
  for (const [at, { document }] of leaf.entries())
    rows.set(vectorAt(document, near.path)!, at * dimensions)
  Work.spend(leaf.length * Work.entryCost)
  if (kept !== undefined) blocks.set(leaf, { documents: leaf.slice(), rows })
  return rows
}

const areSame = (a: ReadonlyArray<Stored>, b: ReadonlyArray<Stored>): boolean => {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at += 1) if (a[at] !== b[at]) return false
  return true
}
