/**
 * Serves a live query to untyped callers (`sendData`), as a long poll: replies with a page as soon as its
 * documents differ from those that the caller has. The node keeps no state between polls, so any node can
 * serve the next one.
 */
import * as Effect from "effect/Effect"
import * as OrderKey from "@distri/store/query/OrderKey"
import { prepare } from "@distri/store/query/Prepared"
import type { Query } from "@distri/store/query/Query"
import type { Sort } from "@distri/store/query/Sort"
import { jsonBytes, measure } from "@distri/store/value/Canonical"
import * as Fingerprint from "@distri/store/value/Fingerprint"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type { Page, PageOptions } from "../../protocol/Documents.ts"
import type { WatchedChange } from "../../protocol/WatchPoll.ts"
import type { Source } from "../../caller/liveQuery.ts"
import { refuseRead } from "../../protocol/refusals.ts"
import { capWaitMs } from "./watch.ts"

export interface Options extends PageOptions {
  /** The `etag` of the previous reply. */
  readonly etag?: string
  /** How long to wait for a different page before replying with the same one. `capWaitMs` limits it. */
  readonly waitMs?: number
}

export const livePoll = Effect.fnUntraced(function* (
  { openChanges, pacer, read }: Source<never>,
  query: Query,
  { etag: knownEtag, waitMs = Infinity, ...options }: Options
) {
  const prepared = prepare(query)
  if (prepared._tag !== "Prepared") return yield* refuseRead(prepared)
  const { project = (document) => document, sort } = prepared
  // Read whole documents and project them here, because `touchesPage` needs the sort fields of the last one.
  const { projection: _, ...unprojected } = query

  /** Reads the page. `boundary` is its last document, if more matches follow. */
  const readPage = Effect.fnUntraced(function* (readOptions: PageOptions) {
    const { found, next, version } = yield* read(unprojected, { ...options, ...readOptions })
    const more = next !== undefined
    return yield* pacer.run(() => {
      const documents = found.map(({ document }) => project(document))
      const reply = { documents, more, version, etag: etagOf(documents) }
      return { reply, boundary: more ? found.at(-1)!.document : undefined }
    })
  })

  const awaitChange = (version: Page["version"], boundary: Fields | undefined) => {
    const pollChanges = openChanges(query, version, /* graceMs */ 0)
    return pollChanges(/* wait */ true).pipe(
      Effect.repeat({
        until: ({ events }) => pacer.run(() => touchesPage(sort, boundary, events))
      }),
      // The changes are no longer buffered, so assume that they affect the page.
      Effect.catchTag("ResumeExpired", () => Effect.void)
    )
  }

  let page = yield* readPage({})
  const awaitNewPage = Effect.gen(function* () {
    while (page.reply.etag === knownEtag) {
      yield* awaitChange(page.reply.version, page.boundary)
      // The change came from this node's own copy, so the read needs no barrier to include it.
      page = yield* readPage({ consistency: "local" })
    }
  })
  yield* Effect.timeoutOption(awaitNewPage, yield* capWaitMs(waitMs))
  return page.reply
})

/** Hashes the content of the documents: `measure` returns a fingerprint of each, as well as its size. */
const etagOf = (documents: ReadonlyArray<Fields>) =>
  Fingerprint.of(JSON.stringify(documents.map(measure))).toString(36)

/** Whether a changed document sorts at or before `boundary`. Without a boundary, every change counts. */
const touchesPage = Work.fn(function* (
  sort: Sort,
  boundary: Fields | undefined,
  events: ReadonlyArray<WatchedChange>
): Work.Steps<boolean> {
  if (boundary === undefined) return events.length > 0
  const keyOf = (document: Fields) => Work.wait(OrderKey.of(sort, document, jsonBytes(document)))
  const boundaryKey = yield* keyOf(boundary)
  for (const { after, before } of events)
    for (const document of [before, after])
      if (
        document !== undefined &&
        OrderKey.compare(sort, yield* keyOf(document), boundaryKey) <= 0
      )
        return true
  return false
})
