/** Turns what the store has done to a state into the rows of one commit. */
import * as Base from "@distri/store/state/Base"
import { entriesOf } from "@distri/store/state/Indexes"
import * as Builds from "@distri/store/state/Builds"
import type { Collection, Index, State, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Catalog from "./catalog.ts"
import type { DescribedCollection } from "./sql/Described.ts"
import type { Head, Update } from "./follower.ts"
import { encodeKey, forJsonb, toText } from "./sql/rows.ts"
import { keyMaxBytes } from "./sql/read.ts"
import { noRows, type Rows } from "./sql/write.ts"
import type { Table } from "./table.ts"

/** What the changes count for in `Head.changed`: about their memory on a node. */
export const bytesOf = (changes: ReadonlyArray<Change | Dropped>): number =>
  changes.reduce((sum, change) => {
    const { after, before } = change as Partial<Change>
    return sum + 200 + (before?.footprint ?? 0) + (after?.footprint ?? 0)
  }, 0)

export const documentRow = (collection: number, stored: Stored, text = toText(stored.document)) => {
  const { bytes, document, fingerprint, rev } = stored
  return [collection, encodeKey(document["_id"]), rev, fingerprint, bytes, ...forJsonb(text)]
}

/** Without the document, it names an entry to remove. */
export const entryRow = (index: number, key: string, stored?: Stored) => {
  const bytes = encodeKey(key)
  const id = stored && encodeKey(stored.document["_id"])
  return [index, bytes.subarray(0, keyMaxBytes), bytes.subarray(keyMaxBytes), id]
}

/** `before` is the state at `previous`. A tree of `after` without a base is new, and is written whole. */
export const make = (
  previous: Head,
  before: State,
  after: State,
  changes: ReadonlyArray<Change | Dropped>,
  stamp: string
): { readonly rows: Rows; readonly update: Update } => {
  const { index: version, language, time } = after
  const writer = new Writer(previous.numbers)
  const { rows } = writer
  const catalog: Array<Catalog.Row> = []
  for (const [name, collection] of Tree.entries(after.collections)) {
    const build = Builds.get(after, name)
    if (collection === Tree.get(before.collections, name) && build === Builds.get(before, name))
      continue
    const described = writer.collection(collection)
    const whole =
      build?._tag === "Running"
        ? { ...build, partial: writer.collection(build.partial, described.number) }
        : build
    catalog.push({ version, name, described: { ...described, ...(whole && { build: whole }) } })
  }
  for (const [name] of Tree.entries(before.collections))
    if (Tree.get(after.collections, name) === undefined)
      catalog.push({ version, name, described: undefined })

  for (const { described, name } of catalog) {
    const text = described === undefined ? null : JSON.stringify(described)
    rows.catalog.push([version, name, described?.number ?? null, text])
    const old = Tree.get(before.collections, name)
    if (old === undefined) continue
    rows.removeCatalog.push([Catalog.editionOf(old).from, name])
    const build = Builds.get(before, name)
    const built = build?._tag === "Running" ? build.partial.indexes : []
    for (const { base } of [old, ...old.indexes, ...built])
      if (!writer.inUse.has(numberOf(base!))) rows.dropped.push([numberOf(base!), version])
  }
  for (const change of changes)
    writer.change(change, Tree.get(after.collections, change.collection))

  const { numbers } = writer
  const changed = previous.changed + bytesOf(changes)
  rows.commits.push([version, time, language, numbers, changed, stamp])
  const head = { version, time, language, numbers, changed, stamp }
  return { rows, update: { head, catalog, changes } }
}

export const numberOf = ({ source }: Base.Base) => (source as Table).number

class Writer {
  readonly rows = noRows()
  /** The numbers of the collections and indexes that it has described. */
  readonly inUse = new Set<number>()
  numbers: number
  readonly #texts = new Map<Stored, string>()

  constructor(numbers: number) {
    this.numbers = numbers
  }

  /** `shared`: the number of the collection whose documents it has, if it is the partial one of a build. */
  collection(collection: Collection, shared?: number): DescribedCollection {
    const { base, bytes, documents, options, sum, uid, version } = collection
    const number = shared ?? this.#number(base)
    if (shared === undefined) {
      for (const [id] of removed(documents, base))
        this.rows.removeDocuments.push([number, encodeKey(id)])
      for (const [id, stored] of Tree.entries(documents)) {
        const kind =
          base !== undefined && Base.isHidden(base, id) ? "replaceDocuments" : "documents"
        this.rows[kind].push(documentRow(number, stored, this.#textOf(stored)))
      }
    }
    const indexes = collection.indexes.map((index) => this.#index(index))
    return { number, size: Base.size(collection), uid, version, options, bytes, sum, indexes }
  }

  /** `now`: the collection of its name after the commit. */
  change(change: Change | Dropped, now: Collection | undefined): void {
    const { collection, index, kind, op, uid } = change
    const { after, before, id } = change as Partial<Change>
    this.rows.changes.push([
      index,
      op,
      now?.base !== undefined && now.uid === uid ? numberOf(now.base) : 0,
      collection,
      uid,
      id === undefined ? null : encodeKey(id),
      kind,
      before?.rev ?? null,
      before === undefined ? null : this.#textOf(before),
      after === undefined ? null : this.#textOf(after)
    ])
  }

  #index(index: Index): DescribedCollection["indexes"][number] {
    const { base, bytes, entries, keys, multi, name, shapes, unique } = index
    const number = this.#number(base)
    for (const [key] of removed(entries, base)) this.rows.removeEntries.push(entryRow(number, key))
    // An entry has no revision, so one whose key stays is not written.
    for (const [key, stored] of entriesOf(index))
      if (base === undefined || !Base.isHidden(base, key))
        this.rows.entries.push(entryRow(number, key, stored))
    return { number, size: Base.entryCount(index), name, keys, unique, multi, shapes, bytes }
  }

  #number(base: Base.Base | undefined): number {
    const number = base === undefined ? (this.numbers += 1) : numberOf(base)
    this.inUse.add(number)
    return number
  }

  #textOf(stored: Stored): string {
    const text = this.#texts.get(stored) ?? toText(stored.document)
    this.#texts.set(stored, text)
    return text
  }
}

const removed = (entries: Collection["documents"], base: Base.Base | undefined) =>
  base === undefined || base.hidden.size === 0
    ? []
    : Array.from(Tree.entries(base.hidden)).filter(([key]) => Tree.get(entries, key) === undefined)
