/**
 * Keeps the result of a query up to date from the changes of its documents (incremental view maintenance).
 *
 * The view holds every match up to a boundary in the sort order: those of the result, and some spare ones
 * that move up when a document leaves. It ignores documents beyond the boundary, because unknown ones may
 * precede them. When the spare documents are used up, the view is exhausted, and the caller fills a new one.
 */
import * as Tree from "../tree/Tree.ts"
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
  /** Lets `Tree` update the nodes of `sorted` in place. */
  private readonly edit = Tree.makeEdit()
  private readonly byId = new Map<string, { key: OrderKey.OrderKey; bytes: number }>()
  private sorted: Tree.Tree<OrderKey.OrderKey, Found>
  /** The view holds exactly the matches that sort at or before this key. Undefined: it holds all matches. */
  private boundary: OrderKey.OrderKey | undefined

  constructor(query: Prepared, capacity: number) {
    this.query = query
    this.capacity = capacity
    this.sorted = Tree.empty((a, b) => OrderKey.compare(query.sort, a, b))
  }

  /** How many more documents the view can hold. */
  get freeSlots(): number {
    return this.capacity - this.sorted.size
  }

  /** Adds or replaces a matching document. If that exceeds the capacity, evicts the last document. */
  put({ document, rev }: Found): Work.Work<void> {
    const { project, sort } = this.query
    const documentBytes = jsonBytes(document)
    return Work.andThen(OrderKey.of(sort, document, documentBytes), (key) => {
      this.remove(idOf(document))
      if (this.boundary !== undefined && OrderKey.compare(sort, key, this.boundary) > 0) return
      const bytes = documentBytes + OrderKey.size(key)
      const found = { document: project?.(document) ?? document, rev }
      this.sorted = Tree.set(this.sorted, key, found, this.edit)
      this.byId.set(idOf(document), { key, bytes })
      this.bytes += bytes
      if (this.sorted.size <= this.capacity) return
      const last = Tree.get(this.sorted, OrderKey.last(this.sorted))!
      this.remove(idOf(last.document))
      this.markHasMore()
    })
  }

  remove(id: string): void {
    const entry = this.byId.get(id)
    if (entry === undefined) return
    this.byId.delete(id)
    this.sorted = Tree.remove(this.sorted, entry.key, this.edit)
    this.bytes -= entry.bytes
  }

  /**
   * Records that more matches follow the last document, which becomes the boundary. The view must
   * not be empty.
   */
  markHasMore(): void {
    this.boundary = OrderKey.last(this.sorted)
  }

  /** @deprecated Use `markHasMore`. */
  truncate(): void {
    this.markHasMore()
  }

  /** The first `count` matches, or all if there are fewer. Undefined if the view is exhausted. */
  first(count: number): ReadonlyArray<Found> | undefined {
    if (this.boundary !== undefined && this.sorted.size < count) return undefined
    const found: Array<Found> = []
    const scan = Tree.scan(this.sorted)
    while (found.length < count && scan.next()) found.push(scan.value)
    return found
  }
}

const idOf = ({ _id }: Fields) => _id as string
