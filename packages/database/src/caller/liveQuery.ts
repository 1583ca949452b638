/**
 * Implements live queries for nodes and clients: reads the first matches into a `LiveView` (a sorted window
 * of documents), then applies the changes that a watch delivers. The serving node keeps no state, so any node
 * can take over.
 *
 * The pages of the read may have different versions. The watch starts at the version of the first page, so it
 * delivers every change between the pages. The view is consistent once the watch has reached the version of
 * the last page.
 */
import * as Effect from "effect/Effect"
import * as Predicate from "effect/Predicate"
import * as Stream from "effect/Stream"
import { InvalidQuery } from "@distri/store/command/Refusal"
import { checkSkipAndLimit } from "@distri/store/query/invalidQuery"
import { LiveView } from "@distri/store/query/LiveView"
import { prepare, type Prepared } from "@distri/store/query/Prepared"
import type { Query } from "@distri/store/query/Query"
import { equals } from "@distri/store/value/Compare"
import { copy } from "@distri/store/value/Copy"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Token from "@distri/store/watch/Token"
import * as Work from "@distri/store/Work"
import { Unchanged } from "../collection/schema/unchanged.ts"
import type {
  Documents,
  Found,
  LiveError,
  LiveResult,
  Queries,
  ReadOptions
} from "../protocol/Documents.ts"
import type { OpenChanges, WatchedChange } from "../protocol/WatchPoll.ts"
import type { Pacer } from "./pacer.ts"
import { refuseRead } from "../protocol/refusals.ts"
import { graceMsOf } from "./watchStart.ts"

export interface Source<E> {
  readonly read: Documents<E>["read"]
  readonly openChanges: OpenChanges<E>
  readonly pacer: Pick<Pacer, "run">
}

const documentsMax = 10_000
const viewMaxBytes = 64 * 1024 * 1024
/** How many matches a view holds beyond the result, so that it can replace removed ones without a read. */
const spareDocuments = 50
/** Keeps a live query from polling a lagging node, or from reading again, in a tight loop. */
const backOff = Effect.sleep("20 millis")

export const make =
  <E>(source: Source<E>): Queries<E>["live"] =>
  (query, { limit, outageTimeout, skip = 0, ...options } = {}) =>
    Stream.suspend(() => {
      const prepared = checkSkipAndLimit(skip, limit) ?? prepare(query)
      if (prepared._tag !== "Prepared") return Stream.fromEffect(refuseRead(prepared))
      if (skip + (limit ?? 1) > documentsMax) return Stream.fail(tooLargeError())
      // Without a limit, one more than the maximum reveals a result that is too large.
      const resultSize = limit === undefined ? documentsMax + 1 : skip + limit
      const graceMs = graceMsOf({ outageTimeout })
      const follow = (readOptions: ReadOptions) =>
        Stream.unwrap(followView(source, query, prepared, resultSize, readOptions, graceMs))
      const copies = new Unchanged<Found, Found>()
      const copyOf = (kept: Found) => copies.get(kept) ?? copies.set(kept, copy(kept), kept)
      return follow(options).pipe(
        // Each time `follow` ends, read again. With `session` consistency, that read is never older than a
        // result that was already emitted.
        Stream.concat(Stream.forever(follow({ ...options, consistency: "session" }))),
        Stream.map(({ found, version }) => ({ found: found.slice(skip), version })),
        Stream.changesWith(isSameResult),
        Stream.map(({ found, version }) => ({ found: found.map(copyOf), version }))
      )
    })

/**
 * Fills a view, and emits its first `resultSize` matches as they change. The stream ends when the query must
 * be read again: the view has run out of spare documents, or the watch has missed changes.
 */
const followView = Effect.fnUntraced(function* <E>(
  source: Source<E>,
  query: Query,
  prepared: Prepared,
  resultSize: number,
  options: ReadOptions,
  graceMs: number
) {
  const view = new LiveView(prepared, resultSize + spareDocuments)
  const [firstPageVersion, lastPageVersion] = yield* fill(source, view, query, options)
  const poll = source.openChanges(query, firstPageVersion, graceMs)
  let version = firstPageVersion
  let isConsistent = firstPageVersion === lastPageVersion

  const resultIfConsistent = () =>
    isConsistent ? [{ found: view.first(resultSize), version }] : []
  const advance = Effect.fnUntraced(function* (wait: boolean) {
    const { events, token } = yield* poll(wait)
    yield* applyToView(source, view, events, (event) => applyChange(view, event))
    // The token's position (`place`) is that of the next change, which may be in the middle of a log entry.
    const nextIndex = Token.decode(token)!.place.index
    const lastEventVersion = events.at(-1)?.version
    version = LogIndex.make(Math.max(nextIndex - 1, version, lastEventVersion ?? 0))
    // If `version` equals `nextIndex`, the view has only some of the changes of that entry.
    isConsistent = lastPageVersion <= version && version < nextIndex
    if (!isConsistent && events.length === 0) yield* backOff
    return resultIfConsistent()
  })

  const initial = resultIfConsistent()
  // Get a resume token before the consumer can pause the stream. Unlike a version, a token identifies its
  // log, so the next poll detects a log that was replaced during the pause.
  const firstAdvance = yield* Effect.exit(advance(false))
  return Stream.fromArray(initial).pipe(
    Stream.concat(Stream.fromIterableEffect(firstAdvance)),
    Stream.concat(Stream.fromIterableEffectRepeat(Effect.suspend(() => advance(isConsistent)))),
    // `view.first` returns undefined once the view has run out of spare documents.
    Stream.takeWhile((result): result is LiveResult => result.found !== undefined),
    Stream.tap(({ found }) =>
      found.length > documentsMax ? Effect.fail(tooLargeError()) : Effect.void
    ),
    Stream.catch((error) =>
      isGap(error) ? Stream.fromEffectDrain(backOff) : Stream.fail(error as LiveError | E)
    )
  )
})

/** Reads pages until the view is full. Returns the versions of the first page and of the last. */
const fill = Effect.fnUntraced(function* <E>(
  source: Source<E>,
  view: LiveView,
  queryWithProjection: Query,
  options: ReadOptions
) {
  // The view needs the sort values, so it applies the projection itself.
  const { projection: _, ...query } = queryWithProjection
  let page = yield* source.read(query, { ...options, limit: view.freeSlots })
  const firstPageVersion = page.version
  for (;;) {
    yield* applyToView(source, view, page.found, (found) => view.put(found))
    if (page.next === undefined || view.freeSlots === 0) break
    const nextPage = { consistency: "session", cursor: page.next, limit: view.freeSlots } as const
    page = yield* source.read(query, { ...options, ...nextPage })
  }
  if (page.next !== undefined) view.markHasMore()
  return [firstPageVersion, page.version] as const
})

/** Applies `items` to the view in time slices, and enforces the limit on its size. */
const applyToView = <A>(
  { pacer }: Source<unknown>,
  view: LiveView,
  items: ReadonlyArray<A>,
  apply: (item: A) => Work.Work<void>
) =>
  Effect.filterOrFail(
    pacer.run(() => Work.reduce<A, void>(items, undefined, (_, item) => apply(item))),
    () => view.bytes <= viewMaxBytes,
    tooLargeError
  )

const applyChange = (view: LiveView, { after, id, kind, version }: WatchedChange) =>
  kind === "left" ? view.remove(id) : view.put({ document: after!, rev: version })

/** Whether the watch has missed changes. */
const isGap = (error: unknown) =>
  ["ResumeExpired", "ResumeInvalid", "SlowConsumer"].some((tag) => Predicate.isTagged(error, tag))

const isSameResult = (a: LiveResult, b: LiveResult) =>
  a.found.length === b.found.length &&
  a.found.every((each, at) => isSameDocument(each, b.found[at]!))

const isSameDocument = (a: Found, b: Found) => a.rev === b.rev && equals(a.document, b.document)

const tooLargeError = () =>
  new InvalidQuery({
    path: "limit",
    issue: `a live query holds at most ${documentsMax} documents and ${viewMaxBytes / 2 ** 20} MiB, including the skipped documents; set a lower limit, narrow the filter, or use watch`
  })
