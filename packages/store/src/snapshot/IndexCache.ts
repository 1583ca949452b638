/**
 * Encodes the large full-text indexes of a state, so that a restart can load them instead of building them (TX13).
 *
 * A snapshot has no index entries, and building these takes longer than loading the documents. The cache is separate
 * from the snapshot, so earlier releases and other nodes need not know it. Each index is stored under the checksum of
 * its collection's documents, and is used only for exactly those documents.
 *
 * The cache is a sequence of chunks (`Chunks.ts`), each with one record in `Packed` encoding:
 *
 * ```
 * ["i", version, key, totals]         begins an index
 * ["d", [id, number, hash, …]]        its documents, by ascending number
 * ["b", lengths, bytes]               texts: a group, and then keys and blocks of that group in turn
 * ["e"]                               ends the index
 * ```
 */
import type { IndexSource } from "../state/Collections.ts"
import type { Member, Postings } from "../state/Postings.ts"
import { byText, type Collection, type Index, type State, type Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Packed from "../value/Packed.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Chunks from "./Chunks.ts"
import * as TextList from "./TextList.ts"

/** Raise it with any change to the records, to `Postings.hashOf` or to `text/Block.ts`. Other versions are ignored. */
const version = 1
/** A smaller index is built in a tenth of a second. */
const defaultEntriesMin = 100_000
const documentsPerRecord = 2048
const blocksPerRecord = 256

type Totals = Pick<Index, "bytes" | "shapes"> &
  Pick<Postings, "blockCount" | "length" | "nextNumber" | "size">

const keyOf = ({ documents, name, sum }: IndexSource, { keys }: Index) =>
  JSON.stringify([name, keys, documents.size, sum])

/** The indexes that `encode` writes. @category getters */
export const indexesOf = (
  state: State,
  entriesMin = defaultEntriesMin
): ReadonlyArray<readonly [Collection, Index]> =>
  Array.from(Tree.entries(state.collections)).flatMap(([, collection]) =>
    collection.indexes
      .filter(({ postings }) => postings !== undefined && postings.size >= entriesMin)
      .map((index) => [collection, index] as const)
  )

/** Yields one chunk at a time, so that the caller can run other work in between. @category encoding */
export function* encode(state: State, entriesMin?: number): Generator<Uint8Array, void> {
  for (const [collection, index] of indexesOf(state, entriesMin))
    for (const record of recordsOf(collection, index))
      yield Chunks.writeHeader(Packed.encodeWithHeadroom(record, Chunks.headerBytes))
}

function* recordsOf(collection: Collection, index: Index): Generator<Value, void> {
  const { bytes, shapes } = index
  const { blockCount, documents, groups, length, members, nextNumber, size } = index.postings!
  const totals = { blockCount, bytes, length, nextNumber, shapes, size } satisfies Totals
  yield ["i", version, keyOf(collection, index), totals]
  for (const batch of batchesOf(documents, documentsPerRecord))
    yield [
      "d",
      batch.flatMap(([number, { document }]) => {
        const { _id: id } = document
        return [id, number, Tree.get(members, id)!.hash]
      })
    ]
  for (const [group, blocks] of Tree.entries(groups))
    for (const batch of batchesOf(blocks, blocksPerRecord))
      yield ["b", ...TextList.encode([group, ...batch.flat()])]
  yield ["e"]
}

function* batchesOf<K, V>(tree: Tree.Tree<K, V>, size: number) {
  const batch: Array<readonly [K, V]> = []
  for (const entry of Tree.entries(tree)) if (batch.push(entry) === size) yield batch.splice(0)
  if (batch.length > 0) yield batch
}

/** An index that has been read, without its documents. */
interface Loaded {
  readonly totals: Totals
  /** By id, in the order of their numbers. */
  readonly members: Map<string, Member>
  readonly groups: Array<readonly [string, Array<readonly [string, string]>]>
}

/** @category decoding */
export class IndexCache {
  readonly #complete = new Map<string, Loaded>()
  #open: { readonly key: string; readonly loaded: Loaded } | undefined
  readonly #reader = Chunks.makeReader((content) => this.#add(content))
  #isBroken = false
  /** How many indexes `restore` has returned. */
  hits = 0

  /** Consumes the next bytes. After invalid ones, it keeps the indexes that were complete and ignores the rest. */
  push(bytes: Uint8Array): Work.Work<void> {
    if (this.#isBroken) return
    return Work.andThen(this.#reader.push(bytes), (issue) => {
      this.#isBroken = issue !== undefined
    })
  }

  #add(content: Uint8Array): string | undefined {
    Work.spend(content.length)
    const decoded = Packed.decode(content)
    if (decoded._tag === "Issue") return decoded.issue
    // The checksum and the version vouch for the types.
    const record = decoded.value as ReadonlyArray<never>
    if (record[0] === "i") {
      if (record[1] !== version) return "another version"
      this.#open = {
        key: record[2]!,
        loaded: { totals: record[3]!, members: new Map(), groups: [] }
      }
    } else if (this.#open === undefined) return "a record outside of an index"
    else if (record[0] === "d") addMembers(this.#open.loaded, record[1]!)
    else if (record[0] === "b")
      addBlocks(this.#open.loaded, TextList.decode(record[1]!, record[2]!))
    else this.#complete.set(this.#open.key, this.#open.loaded)
    return undefined
  }

  /** Returns `empty` with its entries, or undefined unless the cache has them for exactly these documents. */
  readonly restore = (source: IndexSource, empty: Index): Work.Work<Index | undefined> => {
    const key = keyOf(source, empty)
    const loaded = this.#complete.get(key)
    if (loaded === undefined) return undefined
    this.#complete.delete(key)
    this.hits += 1
    return link(empty, loaded, source.documents)
  }
}

const addMembers = ({ members }: Loaded, fields: ReadonlyArray<string & number>) => {
  for (let at = 0; at < fields.length; at += 3)
    members.set(fields[at]!, { number: fields[at + 1]!, hash: fields[at + 2]! })
}

const addBlocks = ({ groups }: Loaded, texts: ReadonlyArray<string>) => {
  if (groups.at(-1)?.[0] !== texts[0]) groups.push([texts[0]!, []])
  const [, blocks] = groups.at(-1)!
  for (let at = 1; at < texts.length; at += 2) blocks.push([texts[at]!, texts[at + 1]!])
}

const link = Work.fn(function* (
  empty: Index,
  { groups, members, totals }: Loaded,
  documents: Tree.Tree<string, Stored>
): Work.Steps<Index> {
  const byId: Array<readonly [string, Member]> = []
  for (const scan = Tree.scan(documents); scan.next();) {
    byId.push([scan.key, members.get(scan.key)!])
    Work.spend(Work.entryCost)
    if (Work.shouldYield()) yield
  }
  const byNumber: Array<readonly [number, Stored]> = []
  for (const [id, { number }] of members) {
    byNumber.push([number, Tree.get(documents, id)!])
    Work.spend(2 * Work.entryCost)
    if (Work.shouldYield()) yield
  }
  const byGroup: Array<readonly [string, Tree.Tree<string, string>]> = []
  for (const [group, blocks] of groups)
    byGroup.push([group, yield* Work.wait(Tree.build(byText, blocks))])
  const { blockCount, bytes, length, nextNumber, shapes, size } = totals
  const postings: Postings = {
    size,
    groups: yield* Work.wait(Tree.build(byText, byGroup)),
    documents: yield* Work.wait(Tree.build(empty.postings!.documents.compare, byNumber)),
    members: yield* Work.wait(Tree.build(byText, byId)),
    nextNumber,
    blockCount,
    length
  }
  return { ...empty, multi: true, shapes, postings, bytes }
})
