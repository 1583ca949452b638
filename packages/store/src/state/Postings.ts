/**
 * Holds the entries of an index on `$words` in memory: for each word, a packed list of its documents.
 *
 * ```
 * groups:     the values of the paths before the words ──> tree of blocks (`text/Block.ts`): word ──> numbers
 * documents:  number ──> document
 * ```
 *
 * An entry takes a few bytes. It names its document by a number, so a write touches only the words that it adds
 * or removes. Like a tree, the postings are persistent, and every change takes an `Edit`.
 *
 * **Gotchas**
 *
 * The numbers, and where blocks end, depend on a node's history, so no result may depend on them. What replicas
 * compare (`size`, `Index.bytes`) is counted as if each entry were a key of `IndexKeys.keysOf`, as it is on an engine.
 */
import * as Block from "../text/Block.ts"
import { WordLists } from "../text/WordLists.ts"
import * as Rank from "../tree/Rank.ts"
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import { byText } from "./KeyText.ts"
import { mergeRuns } from "./mergeRuns.ts"
import type { Stored } from "./State.ts"

/** @category models */
export interface Postings {
  /** Invariant: the number of entries, which are pairs of a word and a document. */
  readonly size: number
  readonly groups: Tree.Tree<string, Blocks>
  readonly documents: Tree.Tree<number, Stored>
  /** By the id of the document. */
  readonly members: Tree.Tree<string, Member>
  readonly nextNumber: number
  /** Invariant: the number of blocks in all groups. */
  readonly blockCount: number
  /** Invariant: the total length of all blocks, their keys, and the keys of the groups. */
  readonly length: number
}

/** @category models */
export interface Member {
  readonly number: number
  /** Invariant: `hashOf` the document's entries (`postingsAudit.ts`). */
  readonly hash: number
}

/** The key of a block is above each `word + code` in it, and not above any in the next. The last has `lastKey`. */
type Blocks = Tree.Tree<string, Block.Block>

/** No word has this character. */
export const lastKey = "\uffff"

/** The distinct words of a document, at least one, and its group. @category models */
export interface Entries {
  readonly group: string
  readonly words: ReadonlyArray<string>
}

/** How a write changes the entries of a document. @category models */
export interface Change {
  readonly removed: Entries | undefined
  readonly added: Entries | undefined
}

/** @category constructors */
export const empty: Postings = {
  size: 0,
  groups: Tree.empty(byText),
  documents: Tree.empty((a, b) => a - b),
  members: Tree.empty(byText),
  nextNumber: 0,
  blockCount: 0,
  length: 0
}

/** The cost of adding or removing one entry (see `Work.ts`). @category configuration */
export const writeCost = 2 * Work.entryCost

/** Adds or replaces a document. @category combinators */
export const put = (
  postings: Postings,
  { added, removed }: Change,
  stored: Stored,
  edit: Tree.Edit
): Postings => {
  const { _id: id } = stored.document
  const draft = { ...postings }
  const { hash, number } = Tree.get(draft.members, id) ?? { number: draft.nextNumber++, hash: 0 }
  if (added !== undefined || removed !== undefined) {
    const member = { number, hash: (hash + hashOf(added) - hashOf(removed)) | 0 }
    draft.members = Tree.set(draft.members, id, member, edit)
  }
  draft.documents = Tree.set(draft.documents, number, stored, edit)
  if (removed !== undefined) write(draft, removed, number, Block.remove, -1, edit)
  if (added !== undefined) write(draft, added, number, Block.add, 1, edit)
  return draft
}

/** Removes a document that has these `entries`. @category combinators */
export const remove = (
  postings: Postings,
  entries: Entries,
  id: string,
  edit: Tree.Edit
): Postings => {
  const draft = { ...postings }
  const { number } = Tree.get(draft.members, id)!
  draft.members = Tree.remove(draft.members, id, edit)
  draft.documents = Tree.remove(draft.documents, number, edit)
  write(draft, entries, number, Block.remove, -1, edit)
  return draft
}

/**
 * Builds the postings of documents that are sorted by id. It takes one group after the other, and writes each word
 * once for many documents.
 *
 * @category constructors
 */
export function* build(
  sorted: ReadonlyArray<Stored>,
  groupOf: (stored: Stored) => string,
  wordsOf: (stored: Stored) => ReadonlyArray<string>
): Work.Steps<Postings> {
  const numbersByGroup = new Map<string, Array<number>>()
  const numbered = Work.map(sorted, (stored, number) => {
    Work.spend(2 * Work.entryCost)
    append(numbersByGroup, groupOf(stored), number)
    return [number, stored] as const
  })
  const documents = yield* Work.wait(
    Tree.build(empty.documents.compare, yield* Work.wait(numbered))
  )
  const draft = { ...empty, documents, nextNumber: sorted.length }
  const hashes = new Int32Array(sorted.length)
  const batch = new WordLists()
  for (const [group, numbers] of numbersByGroup) {
    for (const number of numbers) {
      const words = wordsOf(sorted[number]!)
      batch.add(words, Block.codeOf(number))
      hashes[number] = hashOf({ group, words })
      draft.size += words.length
      if (batch.size >= batchWordsMax) yield* flush(draft, group, batch)
      if (Work.shouldYield()) yield
    }
    yield* flush(draft, group, batch)
  }
  const members = Work.map(sorted, ({ document: { _id: id } }, number) => {
    Work.spend(Work.entryCost)
    return [id, { number, hash: hashes[number]! }] as const
  })
  return { ...draft, members: yield* Work.wait(Tree.build(byText, yield* Work.wait(members))) }
}

/** Bounds the memory of a build, in which a word takes ten times as much as in a block. */
const batchWordsMax = 200_000
/** A block has room for so many codes after a split. */
const codesPerWrite = 16

function* flush(draft: Draft, group: string, batch: WordLists): Work.Steps<void> {
  if (batch.size === 0) return
  const edit = Tree.makeEdit()
  const old = Tree.get(draft.groups, group)
  const blocks = yield* old === undefined ? pack(draft, batch) : extend(draft, old, batch, edit)
  if (old === undefined) draft.length += group.length
  draft.groups = Tree.set(draft.groups, group, blocks, edit)
  batch.clear()
}

function* pack(draft: Draft, batch: WordLists): Work.Steps<Blocks> {
  const packer = new Block.Packer()
  for (const word of yield* sortTexts(batch.words())) {
    for (let at = batch.first(word); at > 0; at = batch.next(at)) {
      packer.add(word, batch.codeAt(at))
      Work.spend(Work.entryCost / 4)
      if (Work.shouldYield()) yield
    }
  }
  const blocks = packer.end(lastKey)
  draft.blockCount += blocks.length
  for (const [key, block] of blocks) draft.length += key.length + block.length
  return yield* Work.wait(Tree.build(byText, blocks))
}

function* extend(draft: Draft, old: Blocks, batch: WordLists, edit: Tree.Edit): Work.Steps<Blocks> {
  let blocks = old
  for (const word of batch.words())
    for (let at = batch.first(word); at > 0;) {
      let part = ""
      for (let count = 0; count < codesPerWrite && at > 0; count += 1, at = batch.next(at))
        part += batch.codeAt(at)
      blocks = change(draft, blocks, word, part, Block.add, edit)
      Work.spend(writeCost)
      if (Work.shouldYield()) yield
    }
  return blocks
}

/** `toSorted` cannot pause, so it takes at most this many. */
const sortedAtOnceMax = 8192

function* sortTexts(texts: ReadonlyArray<string>): Work.Steps<ReadonlyArray<string>> {
  if (texts.length <= sortedAtOnceMax)
    return yield* Work.wait(Work.atomic(Work.entryCost * texts.length, () => texts.toSorted()))
  const left = yield* sortTexts(texts.slice(0, texts.length >>> 1))
  const right = yield* sortTexts(texts.slice(texts.length >>> 1))
  return yield* mergeRuns([left, right], (text) => text)
}

const append = <A>(lists: Map<string, Array<A>>, key: string, item: A) => {
  const list = lists.get(key)
  if (list === undefined) lists.set(key, [item])
  else list.push(item)
}

/** A word, or all that begin with it, in one group. @category models */
export interface Range {
  readonly group: string
  readonly word: string
  readonly isPrefix: boolean
}

/** Returns the numbers in the range, a block at a time, and then undefined. @category getters */
export const read = (
  { groups }: Postings,
  { group, isPrefix, word }: Range
): (() => ReadonlyArray<number> | undefined) => {
  const blocks = Tree.get(groups, group)
  const end = Block.keyAfter(word, isPrefix)
  let scan = blocks && Tree.scan(blocks, { within: (key) => (key <= word ? -1 : 0) })
  return () => {
    if (scan === undefined || !scan.next()) return undefined
    const numbers = Block.read(scan.value, word, isPrefix)
    if (scan.key >= end) scan = undefined
    return numbers
  }
}

const countedBlocksMax = 4

/** The entries in the range: exactly if they lie in a few blocks, and otherwise judged by those. @category getters */
export const estimate = ({ groups }: Postings, { group, isPrefix, word }: Range): number => {
  const blocks = Tree.get(groups, group)
  if (blocks === undefined) return 0
  const end = Block.keyAfter(word, isPrefix)
  const [firstKey, firstBlock] = Tree.after(blocks, word)!
  if (firstKey >= end) return Block.read(firstBlock, word, isPrefix).length
  const within = (key: string) => (key <= word ? -1 : key < end ? 0 : 1)
  const first = Rank.start(blocks, within)
  const spanned = Rank.count(blocks, within) + 1
  const counted = Math.min(spanned, countedBlocksMax)
  const numbers: Array<number> = []
  for (let at = 0; at < counted; at += 1) {
    const [, block] = Rank.entryAt(blocks, first + Math.floor((at * spanned) / counted))
    Block.read(block, word, isPrefix, numbers)
  }
  return Math.ceil((numbers.length * spanned) / counted)
}

/** The sum of the hashes of the words, in 32 bits. @category getters */
export const hashOf = (entries: Entries | undefined): number => {
  if (entries === undefined) return 0
  const seed = hashOfText(entries.group, 0)
  let sum = 0
  for (const word of entries.words) sum = (sum + hashOfText(word, seed)) | 0
  return sum
}

/** @category getters */
export const hashOfText = (text: string, seed: number): number => {
  let hash = seed
  for (let at = 0; at < text.length; at += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(at), 0x9e3779b1)
    hash ^= hash >>> 15
  }
  return hash
}

/** Postings that one function changes in place. */
type Draft = { -readonly [K in keyof Postings]: Postings[K] }

type Operation = typeof Block.add

const write = (
  draft: Draft,
  { group, words }: Entries,
  number: number,
  operation: Operation,
  sign: 1 | -1,
  edit: Tree.Edit
): void => {
  const code = Block.codeOf(number)
  let blocks = open(draft, group, edit)
  for (const word of words) blocks = change(draft, blocks, word, code, operation, edit)
  close(draft, group, blocks, edit)
  draft.size += sign * words.length
}

/** The blocks of a group. A new group has one that is empty. */
const open = (draft: Draft, group: string, edit: Tree.Edit): Blocks => {
  const blocks = Tree.get(draft.groups, group)
  if (blocks !== undefined) return blocks
  draft.blockCount += 1
  draft.length += group.length + lastKey.length
  return Tree.set(Tree.empty(byText), lastKey, "", edit)
}

const close = (draft: Draft, group: string, blocks: Blocks, edit: Tree.Edit): void => {
  const isEmpty = blocks.size === 1 && Tree.get(blocks, lastKey) === ""
  draft.groups = isEmpty
    ? Tree.remove(draft.groups, group, edit)
    : Tree.set(draft.groups, group, blocks, edit)
  if (!isEmpty) return
  draft.blockCount -= 1
  draft.length -= group.length + lastKey.length
}

/** Changes the block of `word + codes`, and then merges or splits it if its length requires that. */
const change = (
  draft: Draft,
  blocks: Blocks,
  word: string,
  codes: string,
  operation: Operation,
  edit: Tree.Edit
): Blocks => {
  let [key, before] = Tree.after(blocks, word + codes)!
  let block = operation(before, word, codes)
  let changed = blocks
  draft.length -= before.length
  if (block.length < Block.lengthMin && key !== lastKey) {
    changed = Tree.remove(changed, key, edit)
    draft.length -= key.length
    ;[key, before] = Tree.after(changed, key)!
    draft.length -= before.length
    block = Block.join(block, before)
  }
  if (block.length > Block.lengthMax) {
    const { key: leftKey, left, right } = Block.split(block)
    changed = Tree.set(changed, leftKey, left, edit)
    draft.length += leftKey.length + left.length
    block = right
  }
  draft.length += block.length
  draft.blockCount += changed.size - blocks.size
  return Tree.set(changed, key, block, edit)
}
