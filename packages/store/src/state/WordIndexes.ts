/**
 * Builds and updates an index on `$words` whose entries are in memory, as `Postings`. `Indexes.ts` calls it.
 *
 * Its refusals, sizes and shapes are those of an index with a key for each word, because other releases and
 * engines keep it in that form (TX11).
 */
import type { OperationRefused } from "../command/Refusal.ts"
import { invariant } from "../invariant.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import { groupOf, haveSameKeys, type WordKeys, wordsOf } from "./IndexKeys.ts"
import * as Postings from "./Postings.ts"
import * as Shapes from "./Shapes.ts"
import type { Index, Stored } from "./State.ts"

/** The change to the index when a document is added or replaced. @category models */
export interface Change extends Postings.Change {
  readonly _tag: "WordChange"
  readonly oldMask: Shapes.Mask
  readonly mask: Shapes.Mask
  readonly bytes: number
}

/** Computes the change without applying it. @category getters */
export const changeOf = (
  index: Index,
  before: Stored | undefined,
  after: Stored
): Change | OperationRefused => {
  Work.spend(2 * Work.entryCost)
  if (before !== undefined && haveSameKeys(index, before.document, after.document)) return unchanged
  const computed = compute(index, after)
  if (computed._tag !== "WordKeys") return computed
  const old = before && wordsOfStored(index, before)
  const added = old === undefined ? computed : without(computed, old)
  const removed = old && without(old, computed)
  Work.spend(Postings.writeCost * ((added?.words.length ?? 0) + (removed?.words.length ?? 0)))
  const bytes = computed.bytes - (old?.bytes ?? 0)
  return { _tag: "WordChange", added, removed, oldMask: old?.mask ?? 0, mask: computed.mask, bytes }
}

const unchanged: Change = {
  _tag: "WordChange",
  added: undefined,
  removed: undefined,
  oldMask: 0,
  mask: 0,
  bytes: 0
}

const without = (all: Postings.Entries, others: Postings.Entries) => {
  if (all.group !== others.group) return all
  const known = new Set(others.words)
  const words = all.words.filter((word) => !known.has(word))
  return words.length === 0 ? undefined : { group: all.group, words }
}

/** @category combinators */
export const remove = (index: Index, stored: Stored, edit: Tree.Edit): Index => {
  const computed = wordsOfStored(index, stored)
  Work.spend(Postings.writeCost * computed.words.length)
  return {
    ...index,
    shapes: Shapes.replace(index.shapes, computed.mask, 0),
    postings: Postings.remove(index.postings!, computed, stored.document["_id"], edit),
    bytes: index.bytes - computed.bytes
  }
}

/**
 * Fills an empty index. `check` gets the totals after each document, in the order of their ids, and may refuse.
 *
 * @category constructors
 */
export function* build(
  index: Index,
  documents: Tree.Tree<string, Stored>,
  check?: (entries: number, bytes: number) => OperationRefused | undefined
): Work.Steps<Index | OperationRefused> {
  const sorted: Array<Stored> = []
  const checked = { entries: 0, bytes: 0 }
  for (const scan = Tree.scan(documents); scan.next();) {
    sorted.push(scan.value)
    Work.spend(Work.entryCost)
    if (Work.shouldYield()) yield
    if (check === undefined) continue
    const computed = compute(index, scan.value)
    if (computed._tag !== "WordKeys") return computed
    const refused = check(
      (checked.entries += computed.words.length),
      (checked.bytes += computed.bytes)
    )
    if (refused !== undefined) return refused
  }
  let { bytes, shapes } = index
  // Without `check` the documents have been in such an index, so only a forged snapshot gets here with one.
  let invalid: OperationRefused | undefined
  const postings = yield* Postings.build(
    sorted,
    ({ document }) => groupOf(index, document) ?? "",
    (stored) => {
      const computed = compute(index, stored)
      if (computed._tag !== "WordKeys") {
        invalid ??= computed
        return []
      }
      bytes += computed.bytes
      shapes = Shapes.replace(shapes, 0, computed.mask)
      return computed.words
    }
  )
  return invalid ?? { ...index, multi: index.multi || sorted.length > 0, shapes, postings, bytes }
}

/** Computes the words, and charges the cost of that to the current step. */
const compute = (index: Index, { bytes, document }: Stored) => {
  Work.spend(Work.entryCost + 2 * bytes)
  return wordsOf(index, document)
}

const wordsOfStored = (index: Index, stored: Stored): WordKeys => {
  const computed = compute(index, stored)
  invariant(computed._tag === "WordKeys", "ST12: a stored document has keys in every index")
  return computed
}
