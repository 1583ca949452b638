/** The reads of `db`, and the service that gives them one version of the database. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Mutable } from "effect/Types"
import type { Read } from "@distri/store/command/Command"
import { pageDefault, pageMax } from "@distri/store/command/Limits"
import { CursorInvalid, DocumentNotFound, InvalidQuery } from "@distri/store/command/Refusal"
import type { FilterOf, PathOf, VectorPathOf } from "@distri/store/filter/TypedFilter"
import * as Aggregation from "@distri/store/query/Aggregation"
import type { GroupQuery } from "@distri/store/query/group"
import * as Selection from "@distri/store/query/Selection"
import * as Sort from "@distri/store/query/Sort"
import type { Stored } from "@distri/store/state/State"
import * as Near from "@distri/store/vector/Near"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type { Any, DocumentSchema } from "@distri/database/collection/schema/Definition"
import type { QueryOf } from "@distri/database/collection/CollectionClient"
import {
  querySynonyms,
  typedAggregation,
  typedQuery,
  withoutOptions
} from "@distri/database/collection/checkedDocuments"
import { scoredFieldsOf } from "@distri/database/collection/upgrades/differences"
import type { DocumentCodec } from "@distri/database/collection/schema/documentCodec"
import type { Found } from "@distri/database/protocol/Documents"
import { pickDefined } from "@distri/database/protocol/pickDefined"
import type {
  AccumulatorOf,
  AggregationOf,
  DistinctValue,
  GroupByOf,
  GroupOf
} from "@distri/database/collection/TypedQueries"
import * as Options from "@distri/rpc/base/Options"
import { isSuccessExit } from "@distri/rpc/codec/values/Parts"
import { die } from "./die.ts"
import type { Meter } from "./meter.ts"
import { type Decode, ownDecoder } from "./ownDecoder.ts"
import * as Pin from "./pure/Pin.ts"

/** With a cursor, `skip` is 0. */
type FindRead = Read & { readonly skip?: number }

/** Reads one version of the database. Queries and mutations provide it. @category services */
export class DbRead extends Context.Service<
  DbRead,
  {
    /** With `mayShare`, the documents may be the replica's own, so the caller must neither change nor pass them on. */
    readonly get: (
      collection: Any,
      id: string,
      mayShare?: boolean
    ) => Effect.Effect<Stored | undefined>
    readonly find: (
      collection: Any,
      read: FindRead,
      mayShare?: boolean
    ) => Effect.Effect<ReadonlyArray<Stored>>
    readonly count: (collection: Any, read: Read) => Effect.Effect<number>
    readonly group: (
      collection: Any,
      query: GroupQuery,
      grouping: Aggregation.Grouping
    ) => Effect.Effect<ReadonlyArray<Fields>>
    /** @internal */
    readonly meter?: Meter
  }
>()(
  "@distri/core/DbRead, which only the handler of a Query or a Mutation has, and a block of read or transact in background work"
) {}

/** @category models */
export interface DbPage<D> {
  readonly documents: ReadonlyArray<D>
  /**
   * The `cursor` of the next page; absent on the last one. It holds the id and the sorted fields of this
   * page's last document, unencrypted.
   */
  readonly next?: string
  /** With `total: true`: how many documents match, on all pages. */
  readonly total?: number
}

interface Window {
  /** Matches to leave out before the first result; default 0. */
  readonly skip?: number | undefined
  readonly limit?: number | undefined
}

type Limited<S extends DocumentSchema> = QueryOf<S["Encoded"]> & Window

type Paged<S extends DocumentSchema> = Limited<S> & {
  readonly cursor?: string | undefined
  readonly total?: boolean | undefined
}

/** A document that `$near` has found, with its cosine to the filter's vector. @category models */
export type Scored<D> = D & { readonly $score: number }

type WithNear = { readonly filter: { readonly $near: object } }

/** Only a collection with bytes has this overload, because overloads make compile errors harder to read. */
type FindNear<S extends DocumentSchema> = [VectorPathOf<S["Encoded"]>] extends [never]
  ? unknown
  : (query: Limited<S> & WithNear) => Effect.Effect<ReadonlyArray<Scored<S["Type"]>>, never, DbRead>

/** A collection that does not exist is empty. @category models */
export interface DbReads<S extends DocumentSchema> {
  readonly get: (id: S["Type"]["_id"]) => Effect.Effect<Option.Option<S["Type"]>, never, DbRead>
  readonly getOrFail: (id: S["Type"]["_id"]) => Effect.Effect<S["Type"], DocumentNotFound, DbRead>
  /** All matches, or the first `limit`. More than 10,000 documents are a defect. */
  readonly find: FindNear<S> &
    ((query?: Limited<S>) => Effect.Effect<ReadonlyArray<S["Type"]>, never, DbRead>)
  /**
   * The matches after `cursor`, which is the `next` of a page with the same sort. `limit`: default 100, at
   * most 1,000. Writes between two pages do not repeat or hide an unchanged document. `skip` applies to the first
   * page, the one without a cursor. A page also ends at 512 KiB, and sooner if a mutation's result would be too
   * large, so only `next` tells whether more follow.
   */
  readonly page: {
    (
      query: Paged<S> & WithNear & { readonly total: true }
    ): Effect.Effect<DbPage<Scored<S["Type"]>> & { readonly total: number }, CursorInvalid, DbRead>
    (query: Paged<S> & WithNear): Effect.Effect<DbPage<Scored<S["Type"]>>, CursorInvalid, DbRead>
    (
      query: Paged<S> & { readonly total: true }
    ): Effect.Effect<DbPage<S["Type"]> & { readonly total: number }, CursorInvalid, DbRead>
    (query?: Paged<S>): Effect.Effect<DbPage<S["Type"]>, CursorInvalid, DbRead>
  }
  readonly count: (filter?: FilterOf<S["Encoded"]>) => Effect.Effect<number, never, DbRead>
  /** The groups, as a collection's `aggregate` computes them. In a mutation, of at most 10,000 documents. */
  readonly aggregate: <
    const Computed extends Readonly<Record<string, AccumulatorOf<S["Encoded"]>>> = {},
    const By extends GroupByOf<S["Encoded"]> | undefined = undefined
  >(
    aggregation: AggregationOf<S["Encoded"], By, Computed>
  ) => Effect.Effect<ReadonlyArray<GroupOf<S["Encoded"], By, Computed>>, never, DbRead>
  /** The distinct values at `path`, in ascending order. It has the limits of `aggregate`. */
  readonly distinct: <Path extends PathOf<S["Encoded"]>>(
    path: Path,
    filter?: FilterOf<S["Encoded"]>,
    options?: Window
  ) => Effect.Effect<ReadonlyArray<DistinctValue<S["Encoded"], Path>>, never, DbRead>
}

const onUndecodable = "a read fails at a document that does not match the schema; remove the option"
const settings = { noun: "field", synonyms: { ...querySynonyms, offset: "skip", onUndecodable } }
const ofTheHandler = "that belongs to the query or to its call"
const ofSingleRead = {
  synonyms: {
    consistency: ofTheHandler,
    maxLag: ofTheHandler,
    timeout: ofTheHandler
  }
}
const window = { skip: true, limit: true } as const
const ofFind: Options.FlatTable<Limited<DocumentSchema>> = { ...typedQuery, ...window }
const ofPage: Options.FlatTable<Paged<DocumentSchema>> = {
  ...ofFind,
  cursor: true,
  total: Options.boolean
}
const checkFind = Options.checker<{}>("the query of find", ofFind, settings)
const checkPage = Options.checker<{}>("the query of page", ofPage, settings)
const checkAggregation = Options.checker<{}>("the query of aggregate", typedAggregation, settings)

const checkDistinct = Options.checker<Window>("distinct of db", window, ofSingleRead)
const checkNone = Options.checker<{}>("get or count of db", {}, ofSingleRead)

type Given = Partial<FindRead> & { readonly total?: boolean }

const checkNatural = (field: string, value: number | undefined) => {
  if (value === undefined || (Number.isSafeInteger(value) && value >= 0)) return
  const shown = typeof value === "string" ? JSON.stringify(value) : String(value)
  const issue = `the ${field} of a read is a whole number from 0, and not ${shown}`
  throw new InvalidQuery({ path: "", issue })
}

const readOf = (collection: string, query: Given | undefined): Mutable<FindRead> => {
  const { filter = {}, limit, skip, sort } = query ?? {}
  checkNatural("skip", skip)
  checkNatural("limit", limit)
  const read: Mutable<FindRead> = { collection, filter }
  if (sort !== undefined) read.sort = sort
  if (skip !== undefined) read.skip = skip
  if (limit !== undefined) read.limit = limit
  return read
}

type Codec = DocumentCodec<DocumentSchema["Type"]>

/** For a document that must not be mistaken for a missing one. */
export const decodeOrDie = (codec: Codec, stored: Found): Effect.Effect<DocumentSchema["Type"]> => {
  const decoded = codec.decode(stored)
  return isSuccessExit(decoded)
    ? Effect.succeed(decoded.value.document)
    : Effect.map(Effect.orDie(decoded), ({ document }) => document)
}

/** `ownDecoder` copies them. */
const mayShare = true

type Page = DbPage<DocumentSchema["Type"]>

/** Adds `$score` to each document if the filter has `$near`. The read itself refuses an invalid one. */
const withScores = (decode: Decode, { filter }: Read): Decode => {
  const near = filter?.["$near"] === undefined ? undefined : Near.parse(filter["$near"])
  if (near?._tag !== "Near") return decode
  return (found) =>
    Effect.mapEager(decode(found), (own) =>
      Object.assign(own, { $score: Near.score(near, found.document) })
    )
}

/** After so many documents, others get to run. */
const decodedAtOnce = 1000

const decodeAll = (
  decode: Decode,
  found: ReadonlyArray<Stored>
): Effect.Effect<Page["documents"]> => {
  const documents: Array<DocumentSchema["Type"]> = []
  const from = (start: number): Effect.Effect<Page["documents"]> => {
    for (let at = start; at < found.length; at += 1) {
      if (at === start + decodedAtOnce) return Effect.andThen(Effect.yieldNow, () => from(at))
      const decoded = decode(found[at]!)
      if (!isSuccessExit(decoded))
        return Effect.flatMap(Effect.orDie(decoded), (document) => {
          documents.push(document)
          return from(at + 1)
        })
      documents.push(decoded.value)
    }
    return Effect.succeed(documents)
  }
  return from(0)
}

/** The first of `found` that make a page: at least one. */
const cut = (found: ReadonlyArray<Stored>, limit: number, meter: Meter | undefined) => {
  if (meter === undefined) return found.slice(0, limit)
  let [length, bytes] = [0, 0]
  for (const stored of found) {
    if (length === limit || (length > 0 && bytes + stored.bytes > meter.pageMaxBytes)) break
    length += 1
    bytes += stored.bytes
  }
  if (length > 1) meter.largestPageBytes = Math.max(meter.largestPageBytes, bytes)
  return found.slice(0, length)
}

/** How many documents a pinned page may grow to. */
const roomOf = (limit: number) => Math.max(4 * limit, pageDefault)

type Cut = (
  found: ReadonlyArray<Stored>,
  limit: number,
  meter: Meter | undefined,
  selection: Selection.Selection
) => { readonly shown: ReadonlyArray<Stored>; readonly next?: string }

const cutAtLimit: Cut = (found, limit, meter, selection) => {
  const shown = cut(found, limit, meter)
  if (shown.length === found.length) return { shown }
  return { shown, next: Work.finish(Selection.cursorAfter(selection, shown.at(-1)!)) }
}

/** The cursor of `end` is the end of the pin (FN40). */
const cutAtPin: Cut = (found, room, meter, end) => {
  const { after, sort } = end
  const inside = found.filter(
    (stored) => Sort.compare(sort, Work.finish(Sort.positionOf(sort, stored)), after!) <= 0
  )
  const shown = cut(inside, room, meter)
  if (shown.length < inside.length) {
    const middle = Work.finish(Selection.cursorAfter(end, shown[(shown.length - 1) >> 1]!))
    return { shown: [], next: Pin.encodeReport({ middle }) }
  }
  const bytes = shown.reduce((sum, stored) => sum + stored.bytes, 0)
  const share = Math.max(shown.length / room, bytes / (meter?.pageMaxBytes ?? Infinity))
  return { shown, next: Pin.encodeReport({ percent: Math.ceil(100 * share) }) }
}

/** Only the sort and the cursor. The read parses the filter, which only `$score` needs here. */
const parseOrder = (read: Read): Effect.Effect<Selection.Selection, CursorInvalid> => {
  const isScored = scoredFieldsOf(read).length > 0
  const parsed = Selection.parseRead(isScored ? read : { ...read, filter: {} })
  if (parsed._tag === "Selection") return Effect.succeed(parsed)
  return "path" in parsed && parsed.path === "cursor"
    ? Effect.fail(new CursorInvalid())
    : die(parsed)
}

const readPage = Effect.fnUntraced(function* (definition: Any, decode: Decode, query?: Given) {
  checkPage(query)
  const { collection } = definition
  const { cursor, total: withTotal } = query ?? {}
  const read = readOf(collection, query)
  const pin = Pin.decode(cursor)
  const after = pin ? pin.after : cursor
  if (after !== undefined) read.cursor = after
  const selection = yield* parseOrder(read)
  const end = pin && (yield* parseOrder({ ...read, cursor: pin.until }))
  const asked = Math.max(1, Math.min(read.limit ?? pageDefault, pageMax))
  const limit = end ? roomOf(asked) : asked
  read.skip = after === undefined ? (read.skip ?? 0) : 0
  // One more shows whether another page follows.
  read.limit = limit + 1
  const reader = yield* DbRead
  const found = yield* reader.find(definition, read, mayShare)
  const { next, shown } = end
    ? cutAtPin(found, limit, reader.meter, end)
    : cutAtLimit(found, limit, reader.meter, selection)
  const page: Mutable<Page> = { documents: yield* decodeAll(withScores(decode, read), shown) }
  if (withTotal === true)
    page.total = yield* reader.count(definition, { collection, filter: read.filter, count: true })
  if (next !== undefined) page.next = next
  return page
})

export const makeReads = (definition: Any, codec: Codec): DbReads<DocumentSchema> => {
  const { collection } = definition
  const decode = ownDecoder(definition, codec)
  const decodeFound = (stored: Stored) => Effect.catchEager(decode(stored), Effect.die)
  const get = <A, E>(
    id: string,
    options: unknown,
    use: (stored: Stored | undefined) => Effect.Effect<A, E>
  ) => {
    checkNone(options)
    if (typeof id === "string")
      return DbRead.use((read) => Effect.flatMapEager(read.get(definition, id, mayShare), use))
    throw new TypeError(`an id is a string, but a read of ${collection} got ${String(id)}`)
  }
  const toOption = (stored: Stored | undefined) =>
    stored === undefined ? Effect.succeedNone : Effect.mapEager(decodeFound(stored), Option.some)
  const group = (query: object, parsed: ReturnType<typeof Aggregation.parse>) =>
    parsed._tag === "Grouping"
      ? DbRead.use((read) =>
          Effect.map(read.group(definition, { ...query, collection }, parsed), (groups) => {
            if (!("limit" in query)) read.meter?.noteGroups(collection, groups)
            return groups
          })
        )
      : die(parsed)

  return {
    get: (id, options?: unknown) => get(id, options, toOption),
    getOrFail: (id, options?: unknown) =>
      get(id, options, (stored) =>
        stored === undefined ? new DocumentNotFound({ collection, id }) : decodeFound(stored)
      ),
    find: withoutOptions((query: Given = {}) => {
      checkFind(query)
      const read = readOf(collection, query)
      return DbRead.use((reader) =>
        Effect.flatMapEager(reader.find(definition, read, mayShare), (found) =>
          decodeAll(withScores(decode, read), found)
        )
      )
    }) as never,
    page: withoutOptions((query?: object) => readPage(definition, decode, query)) as never,
    count: (filter: unknown = {}, options?: unknown) => {
      checkNone(options)
      return DbRead.use((read) =>
        read.count(definition, { collection, filter: filter as Fields, count: true })
      )
    },
    aggregate: withoutOptions((aggregation: object) => {
      checkAggregation(aggregation)
      return group(aggregation, Aggregation.parse({ ...aggregation, collection })) as never
    }),
    distinct: (path, filter, options) => {
      checkDistinct(options)
      const query = { filter, ...pickDefined(options ?? {}) }
      return Effect.map(group(query, Aggregation.parseDistinct(path)), (groups) =>
        groups.map(({ _id }) => _id)
      ) as never
    }
  }
}
