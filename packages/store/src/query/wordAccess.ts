/**
 * Serves `$search` from an index on `$words`.
 *
 * Each word of the search is a range of the index, and so an ordinary access path. The candidates are the documents
 * of the rarest word that the ranges of the others hold too. A range that is far longer than the list of candidates
 * is not read: the filter tests every candidate anyway.
 *
 * With variants, a word may also be two words of the document, with a hyphen between them that the index does not
 * join. So it is looked up as each pair of which the index has the first.
 */
import { tooManyWords } from "../state/IndexKeys.ts"
import * as KeyText from "../state/KeyText.ts"
import * as Postings from "../state/Postings.ts"
import type { Collection, Index, Stored } from "../state/State.ts"
import type { Search } from "../text/Search.ts"
import { kindOf } from "../text/TextIndex.ts"
import type { Term } from "../text/Variants.ts"
import * as Words from "../text/Words.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import {
  type AccessPath,
  countRange,
  estimateCost,
  type Lookup,
  rangeCount,
  seekCost,
  wordRange
} from "./AccessPath.ts"
import * as Clauses from "./Clauses.ts"
import { NumberSet } from "./NumberSet.ts"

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
  const { variants, words } = search
  const { points } = leading
  const exactly = (key: string | typeof Words.overflow): AccessPath => ({
    ...leading,
    points: [...points, [KeyText.of(key)]],
    word: { points, word: key === Words.overflow ? tooManyWords : key, isPrefix: false }
  })
  const startingWith = (key: string): AccessPath => ({
    ...leading,
    bounds: [Clauses.prefix(key)],
    word: { points, word: key, isPrefix: true }
  })
  const rangesOf = (word: string, isPrefix: boolean): ReadonlyArray<Lookup> => {
    const keys = Words.keysOf(word)
    // The last character of a run is in the last pair already.
    return (keys.length > 1 ? keys.slice(0, -1) : keys)
      .map(isPrefix || Words.isUnspaced(word) ? startingWith : exactly)
      .map((access) => ({ _tag: "Ranges", access }))
  }
  /** A document that matches is in each of them. */
  const lookupsOf = (term: Term): ReadonlyArray<Lookup> => {
    if (term._tag !== "Word")
      return term._tag === "All"
        ? term.terms.slice(0, lookupsMax).flatMap(lookupsOf)
        : [{ _tag: "Any", lookups: term.terms.map((each) => all(collection, lookupsOf(each))) }]
    const whole = rangesOf(term.word, term.isPrefix)
    const apart = Words.cutsOf(term.word)
      .filter(([first]) => !isEmpty(collection, exactly(first)))
      .map(([first, rest]) =>
        all(collection, [...rangesOf(first, false), ...rangesOf(rest, term.isPrefix)])
      )
    return apart.length === 0 ? whole : [{ _tag: "Any", lookups: [...whole, ...apart] }]
  }
  const lookup = all(
    collection,
    variants === undefined
      ? words.flatMap((word, at) => rangesOf(word, at === words.length - 1))
      : lookupsOf(variants)
  )
  return { ...firstOf(lookup), words: { lookup, overflow: exactly(Words.overflow) } }
}

const all = (collection: Collection, lookups: ReadonlyArray<Lookup>): Lookup => {
  if (lookups.length === 1) return lookups[0]!
  const parts = lookups
    .slice(0, lookupsMax)
    .map((lookup) => ({ lookup, cost: Math.min(costOf(collection, lookup), Number.MAX_VALUE) }))
  return { _tag: "All", parts: parts.toSorted((a, b) => a.cost - b.cost) }
}

const costOf = (collection: Collection, lookup: Lookup): number => {
  if (lookup._tag === "All") return lookup.parts[0]!.cost
  if (lookup._tag === "Any")
    return lookup.lookups.reduce((sum, each) => sum + costOf(collection, each), 0)
  const cost = estimateCost(collection, lookup.access, countedMax)
  const isUnknown = collection.base !== undefined && cost > countedMax
  return isUnknown ? Infinity : cost
}

/** False if it has too many ranges to tell. */
const isEmpty = (collection: Collection, access: AccessPath): boolean => {
  const length = rangeCount(access)
  if (length > lookupsMax) return false
  const counts = Array.from({ length }, (_, at) => countRange(collection, access, at, 1))
  return counts.every((count) => count === 0)
}

const firstOf = (lookup: Lookup): AccessPath => {
  if (lookup._tag === "Ranges") return lookup.access
  return firstOf(lookup._tag === "All" ? lookup.parts[0]!.lookup : lookup.lookups[0]!)
}

/** Returns the next items, perhaps none, or undefined at the end. @category models */
export type Batches<A> = () => ReadonlyArray<A> | undefined

/** The candidates of a search whose index is in memory. @category getters */
export const open = (postings: Postings.Postings, access: AccessPath): Batches<Stored> => {
  const nextNumbers = intersect(
    access,
    (each) => numbersOf(postings, each),
    () => new NumberSet()
  )
  return () => nextNumbers()?.map((number) => Tree.get(postings.documents, number)!)
}

const numbersOf = (postings: Postings.Postings, access: AccessPath): Batches<number> => {
  const count = rangeCount(access)
  let opened = 0
  let next: Batches<number> | undefined
  return () => {
    const batch = next?.()
    if (batch !== undefined || opened === count) return batch
    Work.spend(seekCost)
    next = Postings.read(postings, wordRange(access, opened++))
    return []
  }
}

interface Found<A> extends Iterable<A> {
  readonly size: number
  readonly has: (item: A) => boolean
  readonly add: (item: A) => unknown
}

/** Returns each candidate once. `read` reads the numbers or the ids in a plain access path. @category getters */
export const intersect = <A>(
  { words }: AccessPath,
  read: (access: AccessPath) => Batches<A>,
  makeSet: () => Found<A> = () => new Set()
): Batches<A> => {
  function* collect(access: AccessPath, into: Found<A>, among?: Found<A>) {
    const next = read(access)
    for (let batch = next(); batch !== undefined; batch = next()) {
      addAll(into, batch, among)
      Work.spend((Work.entryCost / 4) * batch.length)
      if (Work.shouldYield()) yield []
    }
    return into
  }
  function* find(
    lookup: Lookup,
    into: Found<A>,
    among?: Found<A>
  ): Generator<ReadonlyArray<A>, Found<A>> {
    if (lookup._tag === "Ranges") return yield* collect(lookup.access, into, among)
    if (lookup._tag === "Any") {
      for (const each of lookup.lookups) yield* find(each, into, among)
      return into
    }
    const [rarest, ...others] = lookup.parts
    let found = yield* find(rarest!.lookup, makeSet(), among)
    for (const { cost, lookup: other } of others)
      if (cost <= entriesPerTest * found.size) found = yield* find(other, makeSet(), found)
    for (const item of found) into.add(item)
    return into
  }
  function* candidates(): Generator<ReadonlyArray<A>, undefined> {
    const found = [...(yield* collect(words!.overflow, yield* find(words!.lookup, makeSet())))]
    for (let at = 0; at < found.length; at += batchSize) yield found.slice(at, at + batchSize)
  }
  const batches = candidates()
  return () => batches.next().value
}

const addAll = <A>(into: Found<A>, batch: ReadonlyArray<A>, among: Found<A> | undefined) => {
  for (const item of batch) if (among === undefined || among.has(item)) into.add(item)
}
