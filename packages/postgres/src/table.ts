/** The rows of one collection or index at one version, as the store reads them (`@distri/store/state/Base`). */
import type { Path } from "@distri/store/filter/Path"
import type * as Base from "@distri/store/state/Base"
import * as KeyRange from "@distri/store/state/KeyRange"
import type { IndexDefinition, Stored } from "@distri/store/state/State"
import * as Work from "@distri/store/Work"
import type { Cache, Known } from "./cache.ts"
import { footprintOf, keysIn, PageCache } from "./pageCache.ts"
import { type Answer, bytesOfVectors, latest, type Request, type Row } from "./requests.ts"
import { decodeKey, toStored } from "./sql/rows.ts"
import { type Run, running } from "./run.ts"
import { Kind, Part } from "./sql/read.ts"
import { ChangedKeys, decodeRows, idFinder } from "./vectorPages.ts"

export interface Limits {
  /** The entries of one page of a scan. */
  readonly pageMax: number
  /** The entries that one scan of a write visits, while all other writes wait. */
  readonly scanMax: number
  readonly cacheBytes: number
  /** What one commit may load, or change. Also the documents that one read holds. */
  readonly workBytes: number
  /** What all reads but one hold together. Handlers get as much again (`runner.ts`). */
  readonly sharedBytes: number
  /** How long a read waits for memory. */
  readonly turnWaitMs: number
}

/** What all tables of a node share. */
export interface Node {
  readonly cache: Cache
  readonly limits: Limits
  /** The last version that the node has seen. */
  readonly version: () => number
}

/** One version of a collection. */
export interface Edition {
  readonly node: Node
  readonly number: number
  readonly expires: string | undefined
  /** The commit that has made it. */
  readonly from: number
  /** The last version that the node knows it to hold for. Undefined while it is the current one. */
  to: number | undefined
}

interface Page {
  readonly entries: ReadonlyArray<Base.Entry>
  /** The entries that were changed after the version, as they were. Some may lie beyond the page. */
  readonly undo: ReadonlyArray<Base.Entry>
  /** The last key that the page covers, or undefined if it reaches the end of the range. */
  readonly last: string | undefined
  readonly head: number
}

interface VectorPage extends Base.VectorPage {
  readonly covered: KeyRange.KeyRange
  /** The rest of the scan's range, if more may follow. */
  readonly rest: KeyRange.KeyRange | undefined
}

interface CachedVectors {
  readonly page: VectorPage
  readonly changed: ChangedKeys
  /** A version at which the page is right. */
  version: number
}

/** A changed vector makes its whole page load again. */
const vectorPageMaxBytes = 512 * 1024

/** A longer scan would push other pages out of the cache. */
const currentMax = 1000

/** Only the first requests of a load read ahead, because their benefit is not known before it ends. */
const readAheadRequestsMax = 2

/** A count up to here is quick. A longer one must not delay other requests (`loader.ts`). */
export const quickCountMax = 10_000
const countMax = 2 ** 31 - 1

export class Table implements Base.Source {
  readonly edition: Edition
  /** Of the collection, or of the index. */
  readonly number: number
  readonly #index: IndexDefinition | undefined
  /** The entries of undo rows, which the ranges of one query share. */
  #undone: WeakMap<ReadonlyArray<Row>, ReadonlyArray<Base.Entry>> | undefined

  constructor(edition: Edition, index?: IndexDefinition & { readonly number: number }) {
    this.edition = edition
    this.number = index?.number ?? edition.number
    this.#index = index
  }

  get #pages(): PageCache {
    return new PageCache(this.edition, this.number, this.#index)
  }

  /** The version to read at. The latest that shows these rows leaves the least to undo. */
  get #version(): number {
    return this.edition.to ?? this.edition.node.version()
  }

  /** A commit limits what it loads instead, and refuses the command as a whole. */
  get heldMaxBytes(): number {
    return running().isLocked ? Infinity : this.edition.node.limits.workBytes
  }

  holds(bytes: number): void {
    running().holds(bytes)
  }

  guessed(): void {
    const run = running()
    run.hasGuessed = true
    run.isWaiting = false
  }

  expectEmpty(range: KeyRange.KeyRange): void {
    const { hasGuessed, slot } = running()
    // An attempt that lacks a document will be repeated, and the key may be that document's own.
    if (slot === undefined || hasGuessed) return
    const { node, number } = this.edition
    const cached = this.#index
      ? this.#pages.get(range, false, this.#version)
      : node.cache.getDocument(number, range.from)
    if (cached === undefined) slot.guesses.add(this, range)
  }

  /** The request that finds the first entry in the range of a guess, as of the latest commit. */
  probe(range: KeyRange.KeyRange): Request {
    const request = this.#ask(undefined, this.#index ? Kind.keys : Kind.document, range, 1)
    return { ...request, version: latest, seen: latest }
  }

  /** Whether a guess was right, for certain. Undefined if that is not loaded yet. */
  isEmpty(range: KeyRange.KeyRange): boolean | undefined {
    if (this.#index === undefined) {
      const stored = this.get(range.from)
      return stored === undefined ? undefined : stored === null
    }
    const next = this.scan(range, { expected: 2 })
    const page = next()
    return page === undefined ? undefined : page?.length === 0 && next() === null
  }

  get(id: string): Stored | null | undefined {
    const run = running()
    const { node, number } = this.edition
    const key = `${number} ${id}`
    const request = run.find(key)
    const loaded = request?.answer && this.#decode(request, () => this.#toKnown(request))
    if (loaded !== undefined && this.#isShownBy(loaded)) return loaded.stored
    const cached = node.cache.getDocument(number, id)
    if (cached !== undefined && this.#isShownBy(cached)) return cached.stored
    if (run.slot?.guesses.has(this, KeyRange.only(id))) return null
    const range = { from: id, to: undefined }
    const isNew = request === undefined || loaded !== undefined
    return void run.answerTo(isNew ? run.add(key, this.#ask(run, Kind.document, range)) : request)
  }

  scan(range: KeyRange.KeyRange, options: Base.ScanOptions) {
    const { expected = Infinity, keysOnly = false, reverse = false } = options
    const { limits } = this.edition.node
    const { scanMax, workBytes } = limits
    const pageMax = Math.min(options.pageMax ?? Infinity, limits.pageMax)
    const kind = keysOnly ? Kind.keys : Kind.page
    // More than a page is rather a cap than an estimate. Small first pages share a statement.
    let limit = Math.min(expected > pageMax ? 100 : Math.max(1, Math.ceil(expected)), pageMax)
    let rest: KeyRange.KeyRange | undefined = range
    let ahead: ReadonlyArray<Base.Entry> = []
    let [seen, scanned] = [0, 0]
    let load: (() => Page | undefined) | undefined
    return () => {
      if (rest === undefined) return null
      const [within, signed] = [rest, reverse ? -limit : limit]
      load ??=
        seen === 0 && scanned < currentMax
          ? this.#loadCurrent(kind, within, signed)
          : this.#loadPage(kind, within, signed, seen)
      const page = load()
      if (page === undefined) return undefined
      const { entries, head, last, undo } = page
      const run = running()
      scanned += entries.length
      if (scanned > scanMax) run.exceedsScanMax(scanMax)
      load = undefined
      limit = Math.min(4 * limit, pageMax)
      seen = head
      rest =
        last === undefined
          ? undefined
          : KeyRange.intersect(rest, KeyRange.after(KeyRange.only(last), reverse))
      if (ahead.length + undo.length === 0) return entries
      const isAhead = ([key]: Base.Entry) => rest !== undefined && KeyRange.has(rest, key)
      const all = ahead.concat(undo)
      ahead = all.filter(isAhead)
      const aheadBytes = footprintOf(ahead)
      run.holds(aheadBytes)
      run.isTooOld ||= aheadBytes > workBytes
      return entries
        .concat(all.filter((entry) => !isAhead(entry)))
        .toSorted(([a], [b]) => (a < b === reverse ? 1 : -1))
    }
  }

  /** Each page asks for all undo rows, so that it stands alone. */
  vectors(range: KeyRange.KeyRange, { segments }: Path, dimensions: number) {
    const { pageMax } = this.edition.node.limits
    const limit = Math.min(pageMax, Math.floor(vectorPageMaxBytes / dimensions))
    const path = segments.map(({ name }) => name)
    let rest: KeyRange.KeyRange | undefined = range
    let load: (() => VectorPage | undefined) | undefined
    return () => {
      if (rest === undefined) return null
      const page = (load ??= this.#loadVectors(rest, limit, path, dimensions))()
      if (page === undefined) return undefined
      load = undefined
      rest = page.rest
      return page
    }
  }

  count(range: KeyRange.KeyRange, max: number): number | undefined {
    const run = running()
    const { scanMax } = this.edition.node.limits
    const limit = Math.min(max, run.isLocked ? scanMax + 1 : countMax)
    const upTo = (most: number) =>
      this.#load(Kind.count, range, most, 0, (answer) => ({
        count: answer.end.rev + this.#undo(range, answer).length
      }))()?.count
    // A run forgets the quick count when it asks for the long one.
    const isLong = limit <= quickCountMax || run.find(this.#keyOf(run, Kind.count, range, limit))
    const quick = isLong ? Infinity : upTo(quickCountMax)
    const count = quick === undefined || quick < quickCountMax ? quick : upTo(limit)
    if (count !== undefined && count > scanMax && max > scanMax) run.exceedsScanMax(scanMax)
    return count
  }

  skip(range: KeyRange.KeyRange, reverse: boolean, skip: number) {
    const limit = Math.min(skip, countMax)
    const page = this.#load(Kind.skip, range, reverse ? -limit : limit, 0, (answer) => ({
      ...this.#toPage(range, answer),
      passed: answer.end.rev
    }))()
    if (page?.entries[0] === undefined) return page && null
    const [lastKey, last] = page.entries[0]
    const undone = page.undo.filter(([key]) => key < lastKey !== reverse)
    return { passed: page.passed + undone.length, last: last! }
  }

  #ask(
    run: Run | undefined,
    kind: Request["kind"],
    range: KeyRange.KeyRange,
    limit = 0,
    seen = 0
  ): Request {
    const version = run?.isLocked ? latest : this.#version
    const index = this.#index === undefined ? 0 : this.number
    const { number: collection } = this.edition
    return { kind, collection, index, range, limit, version, seen: Math.max(seen, version) }
  }

  /** Under the lock, the edition is not known when the first requests are made. */
  #keyOf(run: Run | undefined, kind: number, { from, to }: KeyRange.KeyRange, limit: number) {
    const edition = run?.isLocked === true ? "" : this.edition.from
    return `${this.number}/${edition}/${kind}/${limit}/${to?.length}/${to}${from}`
  }

  #loadPage(kind: Request["kind"], range: KeyRange.KeyRange, limit: number, seen = 0) {
    return this.#load(kind, range, limit, seen, (answer) => this.#toPage(range, answer))
  }

  /** Like `#loadPage`, but what a slot loads stays current, and then serves all reads (`pageCache.ts`). */
  #loadCurrent(kind: Request["kind"], range: KeyRange.KeyRange, limit: number) {
    const run = running()
    const { slot } = run
    const current = this.#pages.get(range, limit < 0, this.#version)
    const isUsedUp = current?.entries.length === 0 && current.last !== undefined
    const known = slot?.guesses.has(this, range) ? emptyPage : isUsedUp ? undefined : current
    if (known !== undefined) return () => asLoaded(known)
    if (slot === undefined || kind !== Kind.page) return this.#loadPage(kind, range, limit)

    // A later attempt takes the answer that an earlier one has asked for.
    const isAsked = run.find(this.#keyOf(run, kind, range, limit)) !== undefined
    const mayReadAhead = !isAsked && run.wantedCount < readAheadRequestsMax
    const plan = this.#pages.plan(range, limit, this.#version, current, mayReadAhead)
    const load = this.#loadPage(kind, plan.range, plan.limit)
    return () => {
      const page = load()
      return page && asLoaded(plan.keep(page))
    }
  }

  /** Returns the function that asks until it has the decoded answer. Only a first page is cached. */
  #load<A extends object>(
    kind: Request["kind"],
    range: KeyRange.KeyRange,
    limit: number,
    seen: number,
    decode: (answer: Answer) => A
  ): () => A | undefined {
    const run = running()
    const { cache } = this.edition.node
    const cacheKey = seen === 0 ? this.#keyOf(undefined, kind, range, limit) : undefined
    // A guess may be about a later page too, so the next attempt has to find any.
    const key = (seen === 0 ? "" : `${seen}:`) + this.#keyOf(run, kind, range, limit)
    const earlier = run.find(key)
    const cached = cacheKey === undefined || earlier?.answer ? undefined : cache.get<A>(cacheKey)
    if (cached !== undefined) return () => cached
    const asked = earlier ?? run.add(key, this.#ask(run, kind, range, limit, seen))
    return () => {
      const answer = run.answerTo(asked)
      if (answer === undefined) return undefined
      return this.#decode(asked, () => {
        const decoded = decode(answer)
        const { entries = [], undo = [] } = decoded as Partial<Page>
        const bytes = footprintOf(entries) + footprintOf(undo)
        Work.spend(bytes / 4)
        if (kind === Kind.keys) run.decoded(bytes)
        if (cacheKey !== undefined && !run.isLocked) cache.offer(cacheKey, decoded, bytes)
        return decoded
      })
    }
  }

  /** Decodes an answer once, and frees its text. */
  #decode<A>(request: Request, decode: () => A): A {
    if (request.decoded === undefined) {
      request.decoded = decode()
      request.answer = {
        ...request.answer!,
        rows: [],
        vectors: undefined,
        end: { ...request.answer!.end, document: null }
      }
    }
    return request.decoded as A
  }

  #isShownBy({ expires, from, to }: Known): boolean {
    return from <= this.#version && this.edition.from <= to && expires === this.edition.expires
  }

  #toKnown({ answer, range, version }: Request): Known {
    const { end: row, head } = answer!
    const { expires, node, number } = this.edition
    const asOf = Math.min(version, head)
    const stored = row.document === null ? null : this.#toStored(row)
    const to = row.part === Part.row ? head : asOf
    const known = { stored, from: stored?.rev ?? asOf, to, expires }
    if (stored !== null && running().slot !== undefined) node.cache.readById.add(number)
    // Any later change is one that the node has yet to see. A write that finds no document usually adds it.
    const isCurrent = to >= node.version() || node.cache.recent.isUnchanged(range.from, to)
    if (isCurrent && (stored !== null || version !== latest))
      node.cache.setDocument(number, range.from, { ...known, to: Infinity })
    return known
  }

  #toStored(row: Row): Stored {
    const stored = toStored(row.document!, row.rev, this.edition.expires, row)
    running().decoded(stored.footprint)
    return stored
  }

  #toPage(range: KeyRange.KeyRange, answer: Answer): Page {
    const { end, head, rows } = answer
    const entries = rows.map((row): Base.Entry => {
      const stored = row.document === null ? undefined : this.#toStored(row)
      return [this.#index === undefined ? stored!.document["_id"] : decodeKey(row.key!), stored]
    })
    const last = end.key === null ? undefined : decodeKey(end.key)
    return { entries, undo: this.#undo(range, answer), last, head }
  }

  /** Like `#load`, but a cached page outlives its edition (`vectorPages.ts`). */
  #loadVectors(
    range: KeyRange.KeyRange,
    limit: number,
    path: ReadonlyArray<string>,
    dimensions: number
  ) {
    const run = running()
    const { cache } = this.edition.node
    const key = this.#keyOf(run, Kind.vectors, range, limit)
    const cacheKey = `${this.number} vectors ${range.to?.length}/${range.to}${range.from}`
    const changed = run.isLocked ? undefined : this.#changedKeys()
    const earlier = run.find(key)
    const cached = changed && !earlier?.answer ? cache.get<CachedVectors>(cacheKey) : undefined
    if (
      cached?.changed === changed &&
      changed?.isSameAt(cached!.page.covered, cached!.version, this.#version)
    ) {
      cached!.version = Math.max(cached!.version, this.#version)
      return () => cached!.page
    }
    const asked = earlier ?? run.add(key, { ...this.#ask(run, Kind.vectors, range, limit), path })
    return () => {
      const answer = run.answerTo(asked)
      if (answer === undefined) return undefined
      return this.#decode(asked, () => {
        const page = this.#toVectorPage(range, answer, dimensions)
        const bytes = bytesOfVectors(answer.vectors)
        run.decoded(bytes)
        Work.spend(bytes / 16)
        if (changed && page.documents.length === 0)
          cache.set(
            cacheKey,
            { page, changed, version: asked.version } satisfies CachedVectors,
            bytes
          )
        return page
      })
    }
  }

  /** Begins to record the changes of this index. */
  #changedKeys(): ChangedKeys {
    const { node, number } = this.edition
    const byIndex = node.cache.changedKeys.get(number) ?? new Map<number, ChangedKeys>()
    const changed = byIndex.get(this.number) ?? new ChangedKeys(this.#index!, node.version())
    node.cache.changedKeys.set(number, byIndex.set(this.number, changed))
    return changed
  }

  #toVectorPage(range: KeyRange.KeyRange, answer: Answer, dimensions: number): VectorPage {
    const { ids, last, rows } = answer.vectors!
    const end = last === null ? undefined : KeyRange.only(decodeKey(last)).to
    const covered = { from: range.from, to: end ?? range.to }
    return {
      rows: decodeRows(rows, dimensions),
      idAt: idFinder(ids),
      documents: this.#undo(covered, answer).map(([, stored]) => stored!),
      covered,
      rest: end === undefined ? undefined : { from: end, to: range.to }
    }
  }

  #undo(range: KeyRange.KeyRange, { undo }: Answer): ReadonlyArray<Base.Entry> {
    if (undo.length === 0) return []
    const undone = (this.#undone ??= new WeakMap())
    if (!undone.has(undo))
      undone.set(
        undo,
        undo.flatMap((row) => this.#entriesOf(this.#toStored(row)))
      )
    return this.#undone.get(undo)!.filter(([key]) => KeyRange.has(range, key))
  }

  #entriesOf(stored: Stored): ReadonlyArray<Base.Entry> {
    const keys = keysIn(this.#index)(stored)
    if (keys === undefined) throw new Error("ST12: a stored document has keys in every index")
    return keys.map((key) => [key, stored])
  }
}

const emptyPage = { entries: [], last: undefined }

/** The scan's next page then stands alone, like a first one. */
const asLoaded = ({ entries, last }: Pick<Page, "entries" | "last">): Page => ({
  entries,
  last,
  undo: [],
  head: 0
})
