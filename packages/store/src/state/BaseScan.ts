/** Walks a range of a tree that may have a base (`Base.ts`): merges the entries of both, in order. */
import * as Tree from "../tree/Tree.ts"
import * as Work from "../Work.ts"
import * as Base from "./Base.ts"
import * as KeyRange from "./KeyRange.ts"
import { byText, type Collection, type Stored } from "./State.ts"

/** Like `Tree.Scan`, but `next` returns undefined, and makes a pause due, until its entry is loaded. @category models */
export interface Scan {
  readonly key: string
  readonly value: Stored
  readonly next: () => boolean | undefined
}

/** @category constructors */
export const open = (
  entries: Tree.Tree<string, Stored>,
  base: Base.Base | undefined,
  range: KeyRange.KeyRange,
  options: Base.ScanOptions = {}
): Scan =>
  base === undefined
    ? Tree.scan(entries, { within: KeyRange.within(range), reverse: options.reverse })
    : new BaseScan(entries, base, range, options)

/** @category models */
export class BaseScan implements Scan {
  key!: string
  /** Not valid with `keysOnly`. */
  value!: Stored

  private readonly base: Base.Base
  private readonly reverse: boolean
  private readonly written: Tree.Scan<string, Stored>
  private hasWritten: boolean
  /** Undefined once the base has no more entries. */
  private nextPage: ReturnType<Base.Source["scan"]> | undefined
  private page: ReadonlyArray<Base.Entry> = []
  private at = 0

  constructor(
    entries: Tree.Tree<string, Stored>,
    base: Base.Base,
    range: KeyRange.KeyRange,
    options: Base.ScanOptions
  ) {
    this.base = base
    this.reverse = options.reverse === true
    this.written = Tree.scan(entries, { within: KeyRange.within(range), reverse: this.reverse })
    this.hasWritten = this.written.next()
    this.nextPage = KeyRange.isEmpty(range) ? undefined : base.source.scan(range, options)
  }

  /** Whether the next entry of the base is in memory. Asks for nothing. */
  get hasLoaded(): boolean {
    return this.at < this.page.length
  }

  /** Whether `next` would answer. If not, asks for the entries that it needs. */
  prepare(): boolean {
    while (this.nextPage !== undefined && !this.hasLoaded) {
      const page = this.nextPage()
      if (page === undefined) return false
      if (page === null) this.nextPage = undefined
      this.page =
        page !== null && this.base.hidden.size > 0
          ? page.filter(([key]) => !Base.isHidden(this.base, key))
          : (page ?? [])
      this.at = 0
    }
    return true
  }

  next(): boolean | undefined {
    if (!this.prepare()) return void Base.pause()
    const { written } = this
    const loaded = this.page[this.at]
    if (this.hasWritten && (loaded === undefined || written.key < loaded[0] !== this.reverse)) {
      this.key = written.key
      this.value = written.value
      this.hasWritten = written.next()
      return true
    }
    if (loaded === undefined) return false
    this.key = loaded[0]
    this.value = loaded[1]!
    this.at += 1
    return true
  }
}

/** In a generator: moves to the next entry, after a pause if it is not loaded. @category combinators */
export function* next(scan: Scan): Work.Steps<boolean> {
  return scan.next() ?? (yield* Base.wait(() => scan.next()))
}

/** All documents of a collection, in memory. @category getters */
export function* loadDocuments({
  base,
  documents
}: Collection): Work.Steps<Collection["documents"]> {
  if (base === undefined) return documents
  const scan = new BaseScan(documents, base, KeyRange.all, { expected: base.size })
  const all: Array<readonly [string, Stored]> = []
  while (yield* next(scan)) all.push([scan.key, scan.value])
  return yield* Work.wait(Tree.build(byText, all))
}
