/**
 * Packs the vectors of an index's leaf into one byte array, so that a search reads contiguous memory.
 *
 * A block is a cache. The first search of a leaf makes it, and it lives as long as that leaf. So writes, builds and
 * snapshots treat an index on `$vector` like any other, and states that share a leaf share its block.
 */
import type { Stored } from "../state/State.ts"
import * as Work from "../Work.ts"
import { type Near, vectorAt } from "./Near.ts"

interface Block {
  /** A copy, because a draft changes its own leaves in place. */
  readonly documents: ReadonlyArray<Stored>
  readonly rows: Uint8Array
}

const blocks = new WeakMap<ReadonlyArray<Stored>, Block>()

/** `leaf` comes from `Scan.nextValues`, and each of its documents has a vector that `near` can score. @category getters */
export const rowsOf = (leaf: ReadonlyArray<Stored>, near: Near): Uint8Array => {
  const known = blocks.get(leaf)
  if (known !== undefined && areSame(known.documents, leaf)) return known.rows
  const dimensions = near.vector.length
  const rows = new Uint8Array(leaf.length * dimensions)
  for (const [at, { document }] of leaf.entries())
    rows.set(vectorAt(document, near.path)!, at * dimensions)
  Work.spend(leaf.length * Work.entryCost)
  blocks.set(leaf, { documents: leaf.slice(), rows })
  return rows
}

const areSame = (a: ReadonlyArray<Stored>, b: ReadonlyArray<Stored>): boolean => {
  if (a.length !== b.length) return false
  for (let at = 0; at < a.length; at += 1) if (a[at] !== b[at]) return false
  return true
}
