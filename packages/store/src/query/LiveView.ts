/**
 * Keeps the result of a query up to date from the changes of its documents (incremental view maintenance).
 *
 * The view holds every match up to a boundary in the sort order: those of the result, and some spare ones
 * that move up when a document leaves. It ignores documents beyond the boundary, because unknown ones may
 * precede them. When the spare documents are used up, the view is exhausted, and the caller fills a new one.
 *
 * The matches are in a sorted array: a view is small, and a page that runs one then needs no B+tree.
 */
import { jsonBytes } from "../value/Canonical.ts"
import type { Fields } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as OrderKey from "./OrderKey.ts"
import type { Prepared } from "./Prepared.ts"
import type { Page } from "./Query.ts"

type Found = Page["found"][number]

/** @category models */
export class LiveView {
  /** The JSON size of the view's documents before projection, plus the size of their sort keys. */
  bytes = 0

  private readonly query: Prepared
  private readonly capacity: number
  private readonly byId = new Map<string, { key: OrderKey.OrderKey; bytes: number }>()
  private readonly sorted: Array<Found> = []
  /** The key of each match in `sorted`. */
  private readonly keys: Array<OrderKey.OrderKey> = []
  /** The view holds exactly the matches that sort at or before this key. Undefined: it holds all matches. */
  private boundary: OrderKey.OrderKey | undefined

  constructor(query: Prepared, capacity: number) {
    this.query = query
    this.capacity = capacity
  }

  /** How many more documents the view can hold. */
  get freeSlots(): number {
    return this.capacity - this.sorted.length
  }

  /** Adds or replaces a matching document. If that exceeds the capacity, evicts the last document. */
  put({ document, rev }: Found): Work.Work<void> {
    const { project, sort } = this.query
    const documentBytes = jsonBytes(document)
    return Work.andThen(OrderKey.of(sort, document, documentBytes), (key) => {
      this.remove(idOf(document))
      if (this.boundary !== undefined && OrderKey.compare(sort, key, this.boundary) > 0) return
      const bytes = documentBytes + OrderKey.size(key)
      const at = this.positionOf(key)
      this.keys.splice(at, 0, key)
      this.sorted.splice(at, 0, { document: project?.(document) ?? document, rev })
      this.byId.set(idOf(document), { key, bytes })
      this.bytes += bytes
      if (this.sorted.length <= this.capacity) return
      this.remove(idOf(this.sorted.at(-1)!.document))
      this.markHasMore()
    })
  }

  remove(id: string): void {
    const entry = this.byId.get(id)
    if (entry === undefined) return
    this.byId.delete(id)
    const at = this.positionOf(entry.key)
    this.keys.splice(at, 1)
    this.sorted.splice(at, 1)
    this.bytes -= entry.bytes
  }

  /**
   * Records that more matches follow the last document, which becomes the boundary. The view must
   * not be empty.
   */
  markHasMore(): void {
    this.boundary = this.keys.at(-1)
  }

  /** The first `count` matches, or all if there are fewer. Undefined if the view is exhausted. */
  first(count: number): ReadonlyArray<Found> | undefined {
    if (this.boundary !== undefined && this.sorted.length < count) return undefined
    return this.sorted.slice(0, count)
  }

  /** The number of matches that sort before `key`. */
  private positionOf(key: OrderKey.OrderKey): number {
    let [low, high] = [0, this.sorted.length]
    while (low < high) {
      const middle = (low + high) >>> 1
      if (OrderKey.compare(this.query.sort, this.keys[middle]!, key) < 0) low = middle + 1
      else high = middle
    }
    return low
  }
}

const idOf = ({ _id }: Fields) => _id as string
