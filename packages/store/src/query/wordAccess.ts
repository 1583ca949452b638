/**
 * Serves `$search` from an index on `$words`.
 *
 * Each word of the search is a range of the index, and so an ordinary access path. The candidates are the documents
 * of the rarest word that the ranges of the others hold too. A range that is far longer than the list of candidates
 * is not read: the filter tests every candidate anyway.
 */
import * as KeyText from "../state/KeyText.ts"
import type { Collection, Index } from "../state/State.ts"
import type { Search } from "../text/Search.ts"
import { kindOf } from "../text/TextIndex.ts"
import * as Words from "../text/Words.ts"
import * as Work from "../Work.ts"
import { estimateCost, type AccessPath } from "./AccessPath.ts"
import * as Clauses from "./Clauses.ts"

/** Whether the index has the words of all searched paths, right after its first `fixed` paths. @category predicates */
export const serves = ({ keys }: Index, fixed: number, { paths }: Search): boolean =>
  keys.findIndex((key) => kindOf(key) === "$words") === fixed &&
  paths.every(({ text }) => keys.includes(`${text}.$words`))

/** Each costs a count, and further ones rarely narrow the candidates. */
const lookupsMax = 8
/** An engine visits the entries that it counts. */
const countedMax = 10_000
/** Testing a document costs about as much as reading this many entries. */
const entriesPerTest = 16
const batchSize = 256

/** `leading` fixes the paths before the words, in an index that `serves` the search. @category constructors */
export const make = (collection: Collection, leading: AccessPath, search: Search): AccessPath => {
  const exactly = (key: string | boolean): AccessPath => ({
    ...leading,
    points: [...leading.points, [KeyText.of(key)]]
  })
  const startingWith = (key: string): AccessPath => ({ ...leading, bounds: [Clauses.prefix(key)] })
  const [rarest, ...others] = search.words
    .flatMap((word, at) => {
      const keys = Words.keysOf(word)
      const isPrefix = at === search.words.length - 1 || Words.isUnspaced(word)
      // The last character of a run is in the last pair already.
      return (keys.length > 1 ? keys.slice(0, -1) : keys).map(isPrefix ? startingWith : exactly)
    })
    .slice(0, lookupsMax)
    .map((access, _, all) => {
      const cost = all.length === 1 ? 0 : estimateCost(collection, access, countedMax)
      const isUnknown = collection.base !== undefined && cost > countedMax
      return { access, cost: isUnknown ? Number.MAX_VALUE : cost }
    })
    .toSorted((a, b) => a.cost - b.cost)
  return { ...rarest!.access, words: { others, overflow: exactly(Words.overflow) } }
}

/** Returns the next items, perhaps none, or undefined at the end. @category models */
export type Batches<A> = () => ReadonlyArray<A> | undefined

/** Returns each candidate once. `open` reads the documents of a plain access path, or their ids. @category getters */
export const intersect = <A>(
  { words, ...rarest }: AccessPath,
  open: (access: AccessPath) => Batches<A>
): Batches<A> => {
  function* collect(access: AccessPath, into: Set<A>, among?: Set<A>) {
    const next = open(access)
    for (let batch = next(); batch !== undefined; batch = next()) {
      for (const item of batch) if (among === undefined || among.has(item)) into.add(item)
      Work.spend((Work.entryCost / 4) * batch.length)
      if (Work.shouldYield()) yield []
    }
    return into
  }
  function* candidates(): Generator<ReadonlyArray<A>, undefined> {
    let found = yield* collect(rarest, new Set())
    for (const { access, cost } of words!.others)
      if (cost <= entriesPerTest * found.size) found = yield* collect(access, new Set(), found)
    const all = [...(yield* collect(words!.overflow, found))]
    for (let at = 0; at < all.length; at += batchSize) yield all.slice(at, at + batchSize)
  }
  const batches = candidates()
  return () => batches.next().value
}
