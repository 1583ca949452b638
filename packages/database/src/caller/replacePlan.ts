/**
 * Orders the writes that replace many documents, so that no state in between violates a unique index or
 * `bytesMax`, provided that the end state does not (BK9). Pure; `BulkLoad.ts` reads and writes for it.
 *
 * A document waits for the stored documents that hold its unique keys. Written in that order, a chain needs
 * nothing else. In a cycle one document must give way: it is deleted, and added again when its own keys are
 * free. A temporary value would keep it present, but readers would get a document that nobody wrote, and that
 * may not fit its schema. Keys and sizes come from the code of the store, so the plan and the store agree.
 */
import type { SingleOperation } from "@distri/store/command/Command"
import {
  CollectionFull,
  DuplicateKey,
  OperationRefusal,
  type OperationRefused
} from "@distri/store/command/Refusal"
import { checkMetadata } from "@distri/store/command/validate"
import * as Collections from "@distri/store/state/Collections"
import * as Indexes from "@distri/store/state/Indexes"
import * as Tree from "@distri/store/tree/Tree"
import { start } from "@distri/store/value/LogIndex"
import { normalize } from "@distri/store/value/Normal"
import type { Document } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import * as Schema from "effect/Schema"
import type { Description } from "../protocol/Documents.ts"

/** A write, for the document at `position` in the input. */
export interface Step {
  readonly operation: SingleOperation
  readonly position: number
}

/** Why the end state is invalid, and the document of the input that makes it so. */
export interface Invalid {
  readonly position: number
  readonly reason: typeof OperationRefusal.Type
}

/** A document of the input. */
interface Item {
  readonly document: Document
  readonly position: number
  /** Its bytes with index keys, less those of the stored document that it replaces. */
  growth: number
  /** The bytes of that stored document, or 0 if there is none. */
  storedBytes: number
  /** The items whose stored documents hold its keys, and those that need the keys of its stored document. */
  readonly blockers: Array<Item>
  readonly waiters: Array<Item>
}

export const upsertOf = (collection: string, document: Document): SingleOperation => ({
  _tag: "UpdateDocument",
  collection,
  id: document._id,
  replace: document,
  upsert: true
})

/** Call `want` for each document of the input, then `have` for each stored one, then `check` and `groups`. */
export class ReplacePlan {
  private readonly empty: ReturnType<typeof Collections.make>
  /** The indexes of `empty`. The unique ones are filled with the input. */
  private readonly wanted: Array<ReturnType<typeof Indexes.make>>
  private readonly edit = Tree.makeEdit()
  private readonly items = new Map<string, Item>()
  /** The positions of the documents that have expired by `nowMs`, and so need neither keys nor room. */
  private readonly expired = new Map<string, number>()
  private readonly expirations: Array<Step> = []
  private readonly stored = { documents: 0, bytes: 0 }
  private readonly nowMs: number
  /** How many documents of the input are stored already. */
  matched = 0

  constructor(name: string, { indexes, ...options }: Description, nowMs: number) {
    const specs = indexes.map((index) => ({ ...index, unique: index.unique === true }))
    this.empty = Collections.make({ uid: start, name, options, indexes: specs })
    this.wanted = [...this.empty.indexes]
    this.nowMs = nowMs
  }

  /** Ids must be distinct. */
  want(document: Document, position: number): Invalid | undefined {
    const refused = checkMetadata(upsertOf(this.empty.name, document))
    const measured = (refused as OperationRefused | undefined) ?? this.measure(document)
    if (measured._tag !== "Measured")
      return { position, reason: Schema.decodeSync(OperationRefusal)(measured) }
    const { delta, stored } = measured
    if (stored.expiresMs <= this.nowMs) return void this.expired.set(document._id, position)
    const [rival] = this.wanting(document, delta)
    if (rival !== undefined)
      return this.duplicate(
        { document, position },
        rival.index,
        rival.item.document._id,
        "which is in the input too; correct the input, or delete the index"
      )
    // `stored.document` is a copy, which the index must not keep alive.
    const entry = { ...stored, document }
    for (const [at, index] of this.wanted.entries())
      if (index.unique)
        this.wanted[at] = Indexes.put(index, delta.indexChanges[at]!, entry, this.edit)
    const growth = delta.bytes
    const item = { document, position, growth, storedBytes: 0, blockers: [], waiters: [] }
    return void this.items.set(document._id, item)
  }

  have(document: Document): Invalid | undefined {
    const { _id: id } = document
    const expiredAt = this.expired.get(id)
    const holder = this.items.get(id)
    if (expiredAt !== undefined || holder !== undefined) this.matched += 1
    if (expiredAt !== undefined) return void this.expirations.push(this.deletion(id, expiredAt))
    const measured = this.measure(document)
    // The definition has changed since it was read. The store still checks each write.
    if (measured._tag !== "Measured") return undefined
    const { bytes } = measured.delta
    this.stored.documents += 1
    this.stored.bytes += bytes
    for (const { index, item } of this.wanting(document, measured.delta)) {
      if (holder === undefined)
        return this.duplicate(
          item,
          index,
          id,
          `which keeps it; change or delete "${id}", or drop the collection first`
        )
      item.blockers.push(holder)
      holder.waiters.push(item)
    }
    if (holder === undefined) return undefined
    holder.storedBytes = bytes
    holder.growth -= bytes
    return undefined
  }

  /** Checks the end state against the limits of the collection. */
  check(): Invalid | undefined {
    const { name: collection, options } = this.empty
    const { bytesMax = Infinity, documentsMax = Infinity } = options
    let { bytes, documents } = this.stored
    for (const { growth } of this.items.values()) bytes += Math.min(growth, 0)
    for (const { growth, position, storedBytes } of this.items.values()) {
      bytes += Math.max(growth, 0)
      if (storedBytes === 0) documents += 1
      if (documents <= documentsMax && bytes <= bytesMax) continue
      const [what, max] =
        documents > documentsMax
          ? (["documents", documentsMax] as const)
          : (["bytes", bytesMax] as const)
      return { position, reason: new CollectionFull({ collection, what, max }) }
    }
    return undefined
  }

  /** The writes in order. No document is missing between two groups. */
  *groups(): Generator<ReadonlyArray<Step>> {
    for (const step of this.expirations) yield [step]
    const order = shrinkingFirst(components([...this.items.values()])).flat()
    const shrinking = order.filter(({ growth }) => growth < 0).values()
    const written = new Set<Item>()
    const missing = new Set<Item>()
    let freeBytes = (this.empty.options.bytesMax ?? Infinity) - this.stored.bytes
    let group: Array<Step> = []
    /** Returns the bytes that it frees. */
    const remove = (item: Item) => {
      if (written.has(item) || missing.has(item)) return 0
      missing.add(item)
      group.push(this.deletion(item.document._id, item.position))
      return item.storedBytes
    }
    for (const item of order) {
      for (const blocker of item.blockers) freeBytes += remove(blocker)
      freeBytes -= item.growth + (missing.delete(item) ? item.storedBytes : 0)
      written.add(item)
      // Once all that shrink are written or deleted, the rest fits, because the end state does.
      while (freeBytes < 0) freeBytes += remove(shrinking.next().value!)
      group.push({ operation: upsertOf(this.empty.name, item.document), position: item.position })
      if (missing.size > 0) continue
      yield group
      group = []
    }
  }

  private measure(document: Document) {
    const result = Collections.toStored(this.empty, document, start, normalize)
    if (result._tag !== "Stored") return result
    const { stored } = result
    const delta = Work.finish(Collections.deltaOf(this.empty, undefined, stored))
    return delta._tag === "Growth" ? ({ _tag: "Measured", stored, delta } as const) : delta
  }

  /** The other items that have a unique key of `document`. */
  private wanting(document: Document, delta: Collections.Delta) {
    const wanted = { ...this.empty, indexes: this.wanted }
    return Collections.uniqueConflicts(wanted, document, delta).map(({ index, stored }) => ({
      index,
      item: this.items.get(stored.document._id)!
    }))
  }

  private deletion(id: string, position: number): Step {
    return { operation: { _tag: "DeleteDocument", collection: this.empty.name, id }, position }
  }

  /** A `DuplicateKey` whose message names both documents; the store's names only the holder. */
  private duplicate(
    { document, position }: Pick<Item, "document" | "position">,
    index: string,
    id: string,
    advice: string
  ): Invalid {
    const { name: collection } = this.empty
    const value = `"${document._id}" of "${collection}" has the same key in the unique index "${index}" as "${id}", ${advice}`
    const reason = new DuplicateKey({ collection, index, id })
    return { position, reason: Object.defineProperty(reason, "message", { value }) }
  }
}

/**
 * The sets of items that wait for each other, each after those that it waits for (Kosaraju's strongly
 * connected components). Within a set, only the blockers that close a cycle come after their waiters.
 */
const components = (items: ReadonlyArray<Item>): ReadonlyArray<ReadonlyArray<Item>> =>
  postOrder(postOrder(items.toReversed(), "waiters").flat().toReversed(), "blockers")

/** For each root, the items that it is the first to reach. Not recursive, since a chain has any length. */
const postOrder = (roots: ReadonlyArray<Item>, edges: "blockers" | "waiters") => {
  const nextEdge = new Map<Item, number>()
  const trees: Array<Array<Item>> = []
  for (const root of roots) {
    if (nextEdge.has(root)) continue
    const tree: Array<Item> = []
    for (const path = [root]; path.length > 0;) {
      const item = path.at(-1)!
      const at = nextEdge.get(item) ?? 0
      nextEdge.set(item, at + 1)
      const next = item[edges][at]
      if (next === undefined) tree.push(path.pop()!)
      else if (!nextEdge.has(next)) path.push(next)
    }
    trees.push(tree)
  }
  return trees
}

/** Moves the sets that make room to the front, unless they wait for one that does not. */
const shrinkingFirst = (sets: ReadonlyArray<ReadonlyArray<Item>>) => {
  const late = new Set<Item>()
  for (const set of sets) {
    const grows = set.reduce((sum, { growth }) => sum + growth, 0) > 0
    if (grows || set.some(({ blockers }) => blockers.some((blocker) => late.has(blocker))))
      for (const item of set) late.add(item)
  }
  const isLate = ([first]: ReadonlyArray<Item>) => late.has(first!)
  return [...sets.filter((set) => !isLate(set)), ...sets.filter(isLate)]
}
