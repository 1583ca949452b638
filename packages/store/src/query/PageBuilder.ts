/** Collects the documents of one page, up to `limit` documents or `pageMaxBytes`, so that it fits a reply. */
import * as Limits from "../command/Limits.ts"
import type { ReadRefused } from "../command/Refusal.ts"
import type { Stored } from "../state/State.ts"
import { jsonBytes } from "../value/Canonical.ts"
import type { Value } from "../value/Value.ts"
import * as Work from "../Work.ts"
import type { Page } from "./Query.ts"
import type { Located } from "./locate.ts"
import * as Sort from "./Sort.ts"

/**
 * The maximum size of the sort values in a cursor's position, which are those of the page's last document.
 * The cursor must fit into one message with its page.
 */
export const positionMaxBytes = 64 * 1024

/** @category models */
export class PageBuilder {
  /** The prepared query, and the collection that it reads. */
  private readonly located: Located
  private readonly limit: number
  private readonly found: Array<Page["found"][number]> = []
  /** The last document added, before projection. The cursor takes its sort values. */
  private last: Stored | undefined
  private bytes = 0
  private toSkip: number

  constructor(located: Located, limit: number, skip: number) {
    this.located = located
    this.limit = limit
    this.toSkip = skip
  }

  /**
   * Adds or skips the next matching document. Returns false, without adding it, if the page is full. The
   * first document always fits: `pageMaxBytes` exceeds `documentMaxBytes`.
   */
  add(stored: Stored): boolean {
    if (this.toSkip > 0) {
      this.toSkip -= 1
      return true
    }
    if (this.found.length === this.limit) return false
    const { project } = this.located.prepared
    // Charges the time slice (`Work.ts`) for traversing the document: to project it, or to encode the reply.
    Work.spend(stored.bytes)
    const document = project === undefined ? stored.document : project(stored.document)
    const bytes = project === undefined ? stored.bytes : jsonBytes(document)
    if (this.bytes + bytes > Limits.pageMaxBytes) return false
    this.bytes += bytes
    this.found.push({ document, rev: stored.rev })
    this.last = stored
    return true
  }

  /** Finishes the page. If `hasMore` is true, adds the cursor for the next page. */
  end(hasMore: boolean): Work.Work<PageOrRefusal> {
    const { found, last, located } = this
    if (!hasMore || last === undefined) return { _tag: "Page", page: { found } }
    const { prepared, search } = located
    return Work.andThen(Sort.positionOf(prepared.sort, last), (position): PageOrRefusal => {
      if (isTooLong(position.values)) return cursorTooLong
      const next = { uid: search.collection.uid, query: prepared.fingerprint(), position }
      return { _tag: "Page", page: { found, next } }
    })
  }
}

type PageOrRefusal = { readonly _tag: "Page"; readonly page: Page } | ReadRefused

/** Whether the values exceed `positionMaxBytes` as a JSON array, counting its brackets and commas. */
export const isTooLong = (values: ReadonlyArray<Value>): boolean => {
  let bytes = "[".length
  for (const value of values) {
    bytes += jsonBytes(value) + ",".length
    if (bytes > positionMaxBytes) return true
  }
  return false
}

const cursorTooLong: ReadRefused = {
  _tag: "InvalidQuery",
  path: "sort",
  issue: `a document's sort values exceed ${positionMaxBytes} bytes, the limit for a cursor`
}
