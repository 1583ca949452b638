/**
 * Finds the index that would serve a slow query, or the reason why none can (DB46).
 *
 * An index begins with the paths that have an equality condition. Next come the paths of the sort, so that a page
 * stops at its limit, or else the path of a range. One index cannot serve both, unless the sort begins with the
 * path of the range. So the scan decides: if it had few matches, finding them matters more than their order.
 *
 * **Gotchas**
 *
 * An index refuses some documents, such as one with arrays at two of its paths. The advice leaves out a path that
 * would refuse one of a sample. Another document may still fail the build.
 */
import { indexesMax, indexPathsMax } from "../command/Limits.ts"
import { conjuncts } from "../filter/conjuncts.ts"
import type { Expression } from "../filter/Filter.ts"
import * as Clauses from "../query/Clauses.ts"
import { vectorIndexOf, wordIndexOf } from "../query/plan.ts"
import { userIndexes } from "../state/Collections.ts"
import { keysOf } from "../state/IndexKeys.ts"
import type { Collection } from "../state/State.ts"
import { fieldOf, hasWords, kindOf } from "../text/TextIndex.ts"
import * as Tree from "../tree/Tree.ts"
import type { Document } from "../value/Value.ts"
import { formatCondition, formatPath, quote, type Scan } from "./Shape.ts"
import { examinedMin } from "./Tally.ts"

/** Has an index, a reason, or both. @category models */
export interface Advice {
  readonly index: { readonly name: string; readonly keys: Paths } | undefined
  /** What no index can do for the query, and what to do instead. */
  readonly reason: string | undefined
  /** An index that begins with one of these paths may change the cost of the query. */
  readonly paths: Paths
}

type Paths = ReadonlyArray<string>

/** @category getters */
export const advise = (scan: Scan, collection: Collection): Advice => {
  const sample = sampleOf(collection)
  const needs = needsOf(scan, sample)
  const choose =
    needs.words.length > 0 ? chooseWords : needs.vector.length > 0 ? chooseVector : chooseKeys
  const chosen = needs.isLookup ? undefined : choose(scan, needs, collection, sample)
  const keys = chosen && [...chosen.first, ...chosen.last]
  const isFull = keys !== undefined && userIndexes(collection).length >= indexesMax
  return {
    index: keys && { name: nameOf(keys, collection), keys },
    reason: isFull
      ? `A collection has at most ${indexesMax} indexes, so remove one first.`
      : (obstacleOf(scan, needs) ?? (keys === undefined ? remedyOf(scan, needs) : undefined)),
    paths: needs.paths
  }
}

/** An index as it is written in the definition of a collection. @category getters */
export const formatIndex = ({ keys, name }: NonNullable<Advice["index"]>): string =>
  `{ name: ${quote(name)}, keys: [${keys.map(quote).join(", ")}] }`

/** What a query asks of an index. */
interface Needs {
  /** Whether the query names its documents by id. */
  readonly isLookup: boolean
  /** For each condition, the path of an index that decides it without reading documents, if there is one. */
  readonly conditions: ReadonlyArray<string | undefined>
  /** The paths with an equality condition, those with the fewest values first. */
  readonly equal: Paths
  /** The paths with a range or a text search, the most promising first. */
  readonly ranges: Paths
  /** The `$words` paths of its `$search`, if it has one. */
  readonly words: Paths
  /** The `$vector` path of its `$near`, if it has one. */
  readonly vector: Paths
  /** The paths by which an index would have to be ordered. Undefined if no index can have that order. */
  readonly order: Paths | undefined
  /** The paths of the filter that no index can hold, each because of a document of the sample. */
  readonly refused: Paths
  readonly paths: Paths
}

const needsOf = (scan: Scan, sample: Sample): Needs => {
  const clauses = Clauses.of(scan.filter)
  const valueCount = (path: string) => clauses.get(path)?.points?.length
  const filtered = [...clauses.keys()].toSorted()
  const usable = filtered.filter((path) => accepts([path], sample))
  const equal = usable
    .filter((path) => valueCount(path) !== undefined)
    .toSorted((a, b) => valueCount(a)! - valueCount(b)!)
  const { groupBy = [], sort } = scan
  const words = clauses.search?.paths.map(({ text }) => `${text}.$words`) ?? []
  const vector = clauses.near ? [`${clauses.near.path.text}.$vector`] : []
  // The matches of a search are sorted in memory.
  const sortKeys = words.length + vector.length > 0 ? [] : sort.keys
  const sorted = sortKeys.map(({ path }) => path.text)
  const isSortable =
    sortKeys.every(({ sign }) => sign === sort.idSign) && !sorted.some(isArrayIn(sample))
  const order = [...sorted, ...(scan.action === "aggregate" ? [] : groupBy)].filter(
    (path) => valueCount(path) !== 1
  )
  const promise = (path: string) => {
    if (path === order[0]) return 5
    const kind = kindOf(path)
    if (kind !== undefined) return kind === "$folded" ? 4 : 3
    const { bounds } = clauses.get(path)!
    return bounds.length > 1 || bounds[0]!.test._tag === "Prefix" ? 2 : 1
  }
  return {
    isLookup: valueCount("_id") !== undefined,
    conditions: conjuncts(scan.filter).map(decidingPathOf),
    equal,
    words,
    vector,
    ranges: usable
      .filter((path) => valueCount(path) === undefined)
      .toSorted((a, b) => promise(b) - promise(a)),
    order: isSortable && order.length <= indexPathsMax ? order : undefined,
    refused: filtered.filter((path) => !usable.includes(path)),
    paths: [...filtered, ...words, ...vector, ...sorted, ...groupBy]
  }
}

const decidingPathOf = (node: Expression) => {
  const [path] = Clauses.of(node).keys()
  return node._tag === "Field" && node.test._tag !== "Contains" ? path : undefined
}

/** The paths of an index: equality paths, whose order does not matter, and then the others. */
interface Keys {
  readonly first: Paths
  readonly last: Paths
}

/** The best index that the collection lacks, if one would help. */
const chooseKeys = (
  { action, examined, matched, returned }: Scan,
  { conditions, equal, order, ranges }: Needs,
  collection: Collection,
  sample: Sample
): Keys | undefined => {
  const hasManyMatches = matched >= examinedMin && matched > 2 * returned
  const isOrderOfRange = ranges.length === 0 || ranges[0] === order?.[0]

  // A second index with a range would only compete with the first.
  const narrowings = (ranges.length > 0 ? ranges.map((path) => [path]) : [[]]).map((last) =>
    endingIn(last, equal, sample)
  )
  const narrowing = narrowings.some((keys) => keys && exists(keys, collection, true))
    ? undefined
    : narrowings[0]
  const narrows = narrowing !== undefined && 2 * matched < examined
  if (action === "aggregate") return narrows ? narrowing : undefined

  const candidate = order && action !== "count" ? endingIn(order, equal, sample) : undefined
  const ordering = candidate && !exists(candidate, collection, false) ? candidate : undefined
  // An index that decides the whole filter gives counts from its sizes, however many documents match.
  const decides = (keys: Keys | undefined) =>
    keys !== undefined &&
    conditions.every((path) => [...keys.first, ...keys.last].some((key) => key === path))
  if (action === "count") return narrows || decides(narrowing) ? narrowing : undefined
  const isOrderBest =
    action === "countBy"
      ? isOrderOfRange && decides(ordering)
      : hasManyMatches || (narrows && isOrderOfRange && keepsAll(ordering, narrowing))
  return (isOrderBest ? ordering : undefined) ?? (narrows ? narrowing : undefined)
}

const chooseWords: typeof chooseKeys = ({ filter }, { equal, words }, collection, sample) =>
  wordIndexOf(collection, Clauses.of(filter)) ? undefined : endingIn(words, equal, sample)

const chooseVector: typeof chooseKeys = ({ filter }, { equal, vector }, collection, sample) =>
  vectorIndexOf(collection, Clauses.of(filter)) ? undefined : endingIn(vector, equal, sample)

/** `last`, after as many of the paths `equal` as fit. */
const endingIn = (last: Paths, equal: Paths, sample: Sample): Keys | undefined => {
  if (!accepts(last, sample)) return undefined
  const first: Array<string> = []
  for (const path of equal)
    if (!last.includes(path) && accepts([...first, path, ...last], sample)) first.push(path)
  return { first, last }
}

/** Every index ends in `_id`, and the primary index has no other path. */
const exists = ({ first, last }: Keys, { indexes }: Collection, mayBeLonger: boolean) => {
  const wanted = mayBeLonger || last.includes("_id") ? last : [...last, "_id"]
  const plain = indexes.filter(({ keys }) => !hasWords(keys))
  return [["_id"], ...plain.map(({ columns }) => [...columns, "_id"])].some(
    (keys) =>
      first.every((path) => keys.slice(0, first.length).includes(path)) &&
      wanted.every((path, at) => keys[first.length + at] === path)
  )
}

const keepsAll = (a: Keys | undefined, b: Keys) => b.first.every((path) => a?.first.includes(path))

/** A part of the query that no index serves. */
const obstacleOf = ({ filter, sort }: Scan, { order, refused }: Needs): string | undefined => {
  const unserved = conjuncts(filter).find(
    (node) =>
      node._tag !== "Search" &&
      node._tag !== "Near" &&
      (node._tag !== "Field" || Clauses.of(node).size === 0)
  )
  if (unserved?._tag === "Or")
    return "No index serves $or. Use $in, or make one query for each alternative."
  if (unserved !== undefined)
    return `No index serves { ${formatCondition(unserved)} }. Ask for the wanted values instead, or store the answer in a field.`
  if (refused.length > 0)
    return `No index can hold ${formatPath(fieldOf(refused[0]!))}, whose values are too long. Search a shorter field, or use $search.`
  if (order !== undefined) return undefined
  return sort.keys.some(({ sign }) => sign !== sort.idSign)
    ? "No index serves a sort in two directions. Use one, or store a negated value."
    : `No index serves a sort by an array, or by more than ${indexPathsMax} paths. Store the value to sort by in a field.`
}

/** Why a query is slow although no index is missing. */
const remedyOf = ({ action, examined, skip = 0, sort }: Scan, needs: Needs): string => {
  const { isLookup, order = [], ranges } = needs
  if (isLookup) return "It reads every document whose id it names. Name fewer."
  if (needs.words.length > 0)
    return "A search reads every document that has its words. Search for a longer text, or begin its index with an equality."
  if (needs.vector.length > 0 && action === "find" && sort.keys[0]?.near === undefined)
    return "With another sort than $score, $near reads every document that has a vector. Remove the sort, or add a minScore."
  if (needs.vector.length > 0)
    return "A vector search reads documents until enough of them match. Add a limit or a minScore, or put the filter's paths before the vector in its index."
  if (action === "aggregate")
    return "No index holds sums, averages or extremes, so every match is read. Narrow the filter, or keep the result in a document."
  if (action === "find" && 2 * skip > examined)
    return "It reads the matches that it skips. Continue with a cursor instead."
  if (new Set(ranges.map(fieldOf)).size > 1)
    return "An index serves only one range or text search. Narrow the filter with an equality."
  if (action === "countBy" && ranges.length > 0 && ranges[0] !== order[0])
    return "An index serves the range or the groups, but not both. Narrow the range, or count each group with an equality."
  if (action === "find" && ranges.length > 0 && ranges[0] !== (order[0] ?? "_id"))
    return kindOf(ranges[0]!) === undefined
      ? `An index serves the range or the sort, but not both. Sort by ${formatPath(ranges[0]!)}.`
      : "An index serves the text search or the sort, but not both. Search for a longer text, or add an equality."
  return "It has the best index, and still reads many documents. Narrow the filter, or keep the result in a document."
}

const nameMaxLength = 60

/** A valid name that no index of the collection has. */
const nameOf = (keys: Paths, { indexes }: Collection): string => {
  const base = `by_${keys.join("_")}`.replaceAll(/\W+/g, "_").slice(0, nameMaxLength)
  let name = base
  for (let suffix = 2; indexes.some((index) => index.name === name); suffix += 1)
    name = `${base}_${suffix}`
  return name
}

type Sample = ReadonlyArray<Document>

const sampleBytesMax = 8 * 1024

/** Documents from both ends of the order of ids. With generated ids, these are the oldest and the newest. */
const sampleOf = ({ documents }: Collection): Sample =>
  [false, true].flatMap((reverse) => {
    const sample: Array<Document> = []
    const scan = Tree.scan(documents, { reverse })
    for (let bytes = 0; bytes < sampleBytesMax && scan.next(); bytes += scan.value.bytes)
      sample.push(scan.value.document)
    return sample
  })

const keysIn = (keys: Paths, document: Document) =>
  keysOf({ name: "advised", keys, unique: false }, document)

/** Whether an index may have these paths, and would accept the sample. */
const accepts = (keys: Paths, sample: Sample) =>
  keys.length <= indexPathsMax && sample.every((document) => keysIn(keys, document)._tag === "Keys")

const isArrayIn = (sample: Sample) => (path: string) =>
  sample.some((document) => {
    const computed = keysIn([path], document)
    return computed._tag === "Keys" && computed.multi
  })
