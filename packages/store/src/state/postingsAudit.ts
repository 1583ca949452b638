/**
 * Checks `Postings` for `Audit.ts`, without a lookup for each entry.
 *
 * The postings keep a hash of the entries of each document. One check compares it with the document's words. The
 * other compares the sum of all with a sum over the blocks, which it reads in order.
 */
import * as Block from "../text/Block.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import { type Entries, hashOf, hashOfText, lastKey, type Postings } from "./Postings.ts"
import type { Stored } from "./State.ts"

/** Whether `stored` is in the postings, with the hash of these `entries`. @category predicates */
export const has = (postings: Postings, entries: Entries, { document, rev }: Stored): boolean => {
  const member = Tree.get(postings.members, document["_id"])
  if (member === undefined || member.number >= postings.nextNumber) return false
  const held = Tree.get(postings.documents, member.number)
  return held?.document === document && held.rev === rev && member.hash === hashOf(entries)
}

/** Whether the blocks are in order, and have what the hashes and the totals say. @category predicates */
export function* hasRightBlocks(postings: Postings): Work.Steps<boolean> {
  const totals = { size: 0, blockCount: 0, length: 0, sum: 0 }
  for (const [group, blocks] of Tree.entries(postings.groups)) {
    if (Tree.get(postings.groups, group) !== blocks || Tree.last(blocks)?.[0] !== lastKey)
      return false
    totals.length += group.length
    const seed = hashOfText(group, 0)
    let from = ""
    for (const [key, block] of Tree.entries(blocks)) {
      if (Tree.get(blocks, key) !== block || !Block.isInOrder(block, from, key)) return false
      Block.forEach(block, (word, numbers) => {
        const hash = hashOfText(word, seed)
        for (const number of numbers) totals.sum = (totals.sum + weigh(hash, number)) | 0
        totals.size += numbers.length
      })
      totals.blockCount += 1
      totals.length += key.length + block.length
      from = key
      Work.spend(Work.entryCost + 8 * block.length)
      if (Work.shouldYield()) yield
    }
  }
  for (const [, { hash, number }] of Tree.entries(postings.members)) {
    totals.sum = (totals.sum - weigh(hash, number)) | 0
    Work.spend(Work.entryCost)
    if (Work.shouldYield()) yield
  }
  const { blockCount, length, size, sum } = totals
  return (
    sum === 0 &&
    size === postings.size &&
    blockCount === postings.blockCount &&
    length === postings.length
  )
}

/** Distributes over a sum of hashes. The factor is odd, so that it loses no bit. */
const weigh = (hash: number, number: number) => Math.imul(hash, 2 * number + 1)
