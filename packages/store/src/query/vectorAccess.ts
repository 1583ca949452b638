/**
 * Serves `$near` from an index on `$vector` (VE4).
 *
 * The index has a document under its vector's number of dimensions, so one range holds all vectors that a search can
 * score. The search scores every one of them. A document becomes a candidate only if its score could place it among
 * the best matches so far. The filter then tests it, so a document that the filter rejects never displaces a match.
 */
import * as Base from "../state/Base.ts"
import * as KeyRange from "../state/KeyRange.ts"
import * as KeyText from "../state/KeyText.ts"
import type { Collection, Stored } from "../state/State.ts"
import * as Node from "../tree/Node.ts"
import * as Tree from "../tree/Tree.ts"
import { rowsOf } from "../vector/blocks.ts"
import { scoreRows } from "../vector/Kernel.ts"
import type { Near } from "../vector/Near.ts"
import * as Work from "../Work.ts"
import { type AccessPath, rangeCount, rangePrefix, seekCost, within } from "./AccessPath.ts"
import * as BaseCandidates from "./baseCandidates.ts"
import type { Position } from "./Query.ts"
import type { Sort } from "./Sort.ts"
import type { Batches } from "./wordAccess.ts"

/** An engine may cut a longer key, and then could not page through the range by its keys alone. */
const basePrefixMax = 256

/** Whether the index has the searched vector right after the paths that `leading` fixes. @category predicates */
export const serves = ({ index, points }: AccessPath, { path }: Near): boolean => {
  if (index!.keys[points.length] !== `${path.text}.$vector`) return false
  if (index!.base === undefined) return true
  const longest = points.map((keys) => keys.reduce((max, key) => Math.max(max, key.length), 0))
  return (
    index!.base.source.vectors !== undefined &&
    longest.reduce((sum, length) => sum + length, 0) <= basePrefixMax
  )
}

/** `leading` fixes the paths before the vector, in an index that `serves` the search. @category constructors */
export const make = (leading: AccessPath, near: Near): AccessPath => ({
  ...leading,
  points: [...leading.points, [KeyText.of(near.vector.length)]],
  repeats: leading.index!.multi && rangeCount(leading) > 1 ? "anywhere" : "never",
  near
})

/** The positions between which a sort still accepts documents. `cutoff` rises during the search. @category models */
export interface Window {
  readonly after: Position | undefined
  readonly cutoff: Position | undefined
  /** How many documents the sort keeps. It sets `cutoff` once it has twice as many. */
  readonly limit: number
}

/** The scores that a match can still have. */
class Bounds {
  readonly #minScore: number
  readonly #window: Window | undefined
  readonly highest: number
  /** How many matches make `lowest` rise. */
  readonly enough: number

  constructor(near: Near, { keys: [first] }: Sort, window: Window | undefined) {
    this.#minScore = near.minScore
    this.#window = first?.near === near && first.sign === -1 ? window : undefined
    const last = this.#window?.after?.values[0]
    this.highest = typeof last === "number" ? last : 1
    this.enough = 2 * (this.#window?.limit ?? Infinity)
  }

  get lowest(): number {
    return (this.#window?.cutoff?.values[0] as number | undefined) ?? this.#minScore
  }
}

/** Scoring this many bytes costs one unit of `Work`. */
const bytesPerCost = 32

/** The candidates of an access path that has `near`. @category getters */
export const open = (
  collection: Collection,
  access: AccessPath,
  sort: Sort,
  window: Window | undefined
): Batches<Stored> => {
  const { index, near } = access
  const bounds = new Bounds(near!, sort, window)
  function* candidates(): Generator<ReadonlyArray<Stored>, undefined> {
    for (let at = 0, count = rangeCount(access); at < count; at += 1) {
      const prefix = rangePrefix(access, at)
      Work.spend(seekCost)
      const scan = Tree.scan(index!.entries, { within: within(access, prefix) })
      yield* inMemory(scan, near!, bounds)
      if (index!.base !== undefined) yield* inBase(collection, access, prefix, bounds)
      yield []
    }
  }
  const batches = candidates()
  return () => batches.next().value
}

/** The more rows are scored before the best of them are tested, the fewer documents are tested in all. */
const rowsAtOnce = 4096

function* inMemory(
  scan: Tree.Scan<string, Stored>,
  near: Near,
  bounds: Bounds
): Generator<ReadonlyArray<Stored>, void> {
  const first = scan.nextValues()
  let leaf = first
  while (leaf !== undefined) {
    // Only the rows within the bounds are kept.
    const [documents, scores] = [[] as Array<Stored>, [] as Array<number>]
    const { highest, lowest } = bounds
    for (let scored = 0; leaf !== undefined && scored < rowsAtOnce;) {
      const next = scan.nextValues()
      // The range may have only a part of its first and its last leaf.
      const rows = rowsOf(leaf, near, /* isWhole */ leaf !== first && next !== undefined)
      scoreRows(near, rows, leafScores)
      for (let at = 0; at < leaf.length; at += 1) {
        if (leafScores[at]! < lowest || leafScores[at]! > highest) continue
        documents.push(leaf[at]!)
        scores.push(leafScores[at]!)
      }
      scored += leaf.length
      leaf = next
      Work.spend(Work.entryCost + rows.length / bytesPerCost)
      if (Work.shouldYield()) yield []
    }
    if (bounds.enough === Infinity) yield documents
    else for (const rows of bestFirst(scores, bounds)) yield rows.map((row) => documents[row]!)
  }
}

const leafScores = new Float64Array(Node.max)

/** An engine sends the vectors without their documents. The documents with the best scores are loaded first. */
function* inBase(
  collection: Collection,
  access: AccessPath,
  prefix: string,
  bounds: Bounds
): Generator<ReadonlyArray<Stored>, void> {
  const near = access.near!
  const base = access.index!.base!
  const isCurrent = (id: string) => !Base.isHidden(base, prefix + id)
  const nextPage = base.source.vectors!(
    KeyRange.startingWith(prefix),
    near.path,
    near.vector.length
  )
  for (let page = nextPage(); page !== null; page = nextPage()) {
    if (page === undefined) {
      Base.pause()
      yield []
      continue
    }
    yield page.documents.filter(({ document }) => isCurrent(document._id))
    const scores = new Float64Array(page.rows.length / near.vector.length)
    scoreRows(near, page.rows, scores)
    Work.spend(page.rows.length / bytesPerCost)
    for (const rows of bestFirst(scores, bounds)) {
      const ids = [rows.map(page.idAt).filter(isCurrent)]
      const next = BaseCandidates.lookUp(collection, () => ids.pop(), rows.length)
      for (let batch = next(); batch !== undefined; batch = next()) yield batch
    }
  }
}

const batchMax = 256

/** Yields the numbers of the rows within the bounds, in growing batches. The bounds may rise between two of them. */
function* bestFirst(
  scores: ArrayLike<number>,
  bounds: Bounds
): Generator<ReadonlyArray<number>, void> {
  let below = Infinity
  for (let size = Math.min(bounds.enough, batchMax); ; size = Math.min(2 * size, batchMax)) {
    const { highest, lowest } = bounds
    // A selection of the best `size`, with all their ties, is cheaper than a sort of all rows.
    let [best, threshold] = [[] as Array<number>, lowest]
    for (let at = 0; at < scores.length; at += 1) {
      const score = scores[at]!
      if (score < threshold || score > highest || score >= below) continue
      if (best.push(at) % (2 * size) !== 0) continue
      threshold = new Float64Array(best.map((row) => scores[row]!)).toSorted().at(-size)!
      best = best.filter((row) => scores[row]! >= threshold)
    }
    Work.spend(scores.length)
    if (best.length === 0) return
    best.sort((a, b) => scores[b]! - scores[a]!)
    const last = scores[best[Math.min(size, best.length) - 1]!]!
    below = last
    yield best.filter((row) => scores[row]! >= last)
  }
}
