/** The reads of `db`, and the service that gives them one version of the database. */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import type { Read } from "@distri/store/command/Command"
import { pageDefault, pageMax } from "@distri/store/command/Limits"
import { CursorInvalid, DocumentNotFound } from "@distri/store/command/Refusal"
import type { FilterOf, PathOf } from "@distri/store/filter/TypedFilter"
import * as Aggregation from "@distri/store/query/Aggregation"
import type { GroupQuery } from "@distri/store/query/group"
import * as Selection from "@distri/store/query/Selection"
import type { Stored } from "@distri/store/state/State"
import type { Fields } from "@distri/store/value/Value"
import * as Work from "@distri/store/Work"
import type { Any, DocumentSchema } from "../database/collection/Collection.ts"
import type { QueryOf } from "../database/collection/CollectionClient.ts"
import {
  querySynonyms,
  typedAggregation,
  typedQuery,
  withoutOptions
} from "../database/collection/internal/checkedDocuments.ts"
import type { DocumentCodec } from "../database/collection/internal/documentCodec.ts"
import { pickDefined } from "../database/protocol/internal/pickDefined.ts"
import type {
  AccumulatorOf,
  AggregationOf,
  DistinctValue,
  GroupByOf,
  GroupOf
} from "../database/collection/TypedQueries.ts"
import * as Options from "../Options.ts"
import { isSuccessExit } from "../rpc/codec/bodies.ts"
import { die } from "./internal/die.ts"

/** With a cursor, `skip` is 0. */
type FindRead = Read & { readonly skip?: number }

/** Reads one version of the database. Queries and mutations provide it. @category services */
export class DbRead extends Context.Service<
  DbRead,
  {
    readonly get: (collection: Any, id: string) => Effect.Effect<Stored | undefined>
    readonly find: (collection: Any, read: FindRead) => Effect.Effect<ReadonlyArray<Stored>>
    readonly count: (collection: Any, read: Read) => Effect.Effect<number>
    readonly group: (
      collection: Any,
      query: GroupQuery,
      grouping: Aggregation.Grouping
    ) => Effect.Effect<ReadonlyArray<Fields>>
  }
>()("@distri/core/DbRead, which only the handler of a Query or a Mutation has") {}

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

type Limited<S extends DocumentSchema> = QueryOf<S["Encoded"]> & {
  /** Matches to leave out before the first result; default 0. */
  readonly skip?: number | undefined
  readonly limit?: number | undefined
}

type Paged<S extends DocumentSchema> = Limited<S> & {
  readonly cursor?: string | undefined
  readonly total?: boolean | undefined
}

/** A collection that does not exist is empty. @category models */
export interface DbReads<S extends DocumentSchema> {
  readonly get: (id: S["Type"]["_id"]) => Effect.Effect<Option.Option<S["Type"]>, never, DbRead>
  readonly getOrFail: (id: S["Type"]["_id"]) => Effect.Effect<S["Type"], DocumentNotFound, DbRead>
  /** All matches, or the first `limit`. More than 10,000 documents are a defect. */
  readonly find: (query?: Limited<S>) => Effect.Effect<ReadonlyArray<S["Type"]>, never, DbRead>
  /**
   * The matches after `cursor`, which is the `next` of a page with the same sort. `limit`: default 100, at
   * most 1,000. Writes between two pages do not repeat or hide an unchanged document. `skip` applies to the first
   * page, the one without a cursor.
   */
  readonly page: {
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
    filter?: FilterOf<S["Encoded"]>
  ) => Effect.Effect<ReadonlyArray<DistinctValue<S["Encoded"], Path>>, never, DbRead>
}

// Strict, because the result of a read may decide what a mutation writes.
const settings = { strict: true, noun: "field", synonyms: { ...querySynonyms, offset: "skip" } }
type TableOf<Method extends "find" | "page"> = Options.FlatTable<
  Parameters<DbReads<DocumentSchema>[Method]>[0] & {}
>
const ofFind: TableOf<"find"> = { ...typedQuery, skip: true, limit: true }
const ofPage: TableOf<"page"> = { ...ofFind, cursor: true, total: Options.boolean }
const checkFind = Options.checker<{}>("the query of find", ofFind, settings)
const checkPage = Options.checker<{}>("the query of page", ofPage, settings)
const checkAggregation = Options.checker<{}>("the query of aggregate", typedAggregation, settings)

type PageRead = FindRead & { readonly total?: boolean }

const checkNatural = (field: string, value: number | undefined) => {
  if (value === undefined || (Number.isSafeInteger(value) && value >= 0)) return
  const shown = typeof value === "string" ? JSON.stringify(value) : String(value)
  throw new TypeError(`the ${field} of a read is a whole number from 0, and not ${shown}`)
}

const readOf = (collection: string, query: object, check?: typeof checkFind): FindRead => {
  check?.(query)
  const read: FindRead = { collection, filter: {}, ...pickDefined(query) }
  checkNatural("skip", read.skip)
  checkNatural("limit", read.limit)
  return read
}

export const makeReads = (
  definition: Any,
  codec: DocumentCodec<DocumentSchema["Type"]>
): DbReads<DocumentSchema> => {
  const { collection } = definition
  const decode = (stored: Stored) => {
    const decoded = codec.decode(stored)
    return isSuccessExit(decoded)
      ? Effect.succeed(decoded.value.document)
      : Effect.map(Effect.orDie(decoded), ({ document }) => document)
  }
  const get = (id: string) => {
    if (typeof id === "string") return DbRead.use((read) => read.get(definition, id))
    throw new TypeError(`an id is a string, but a read of ${collection} got ${String(id)}`)
  }
  const find = (query: FindRead) => DbRead.use((read) => read.find(definition, query))
  const group = (query: object, parsed: ReturnType<typeof Aggregation.parse>) =>
    parsed._tag === "Grouping"
      ? DbRead.use((read) => read.group(definition, { ...query, collection }, parsed))
      : die(parsed)
  const count = (filter: unknown) =>
    DbRead.use((read) => read.count(definition, { ...readOf(collection, { filter }), count: true }))

  const page = Effect.fnUntraced(function* (query: object = {}) {
    const { total: withTotal, ...read }: PageRead = readOf(collection, query, checkPage)
    // Only the sort and the cursor. The read parses the filter.
    const selection = Selection.parse({ ...read, filter: {} })
    if (selection._tag !== "Selection")
      return yield* "path" in selection && selection.path === "cursor"
        ? new CursorInvalid()
        : die(selection)
    const limit = Math.max(1, Math.min(read.limit ?? pageDefault, pageMax))
    const skip = read.cursor === undefined ? (read.skip ?? 0) : 0
    // One more shows whether another page follows.
    const found = yield* find({ ...read, skip, limit: limit + 1 })
    const documents = yield* Effect.forEach(found.slice(0, limit), decode)
    const total = withTotal === true && { total: yield* count(read.filter) }
    return found.length <= limit
      ? { documents, ...total }
      : {
          documents,
          ...total,
          next: Work.finish(Selection.cursorAfter(selection, found[limit - 1]!))
        }
  })

  return {
    get: (id) =>
      Effect.flatMap(get(id), (stored) =>
        stored === undefined ? Effect.succeedNone : Effect.mapEager(decode(stored), Option.some)
      ),
    getOrFail: (id) =>
      Effect.flatMap(get(id), (stored) =>
        stored === undefined ? new DocumentNotFound({ collection, id }) : decode(stored)
      ),
    find: withoutOptions((query: object = {}) =>
      Effect.flatMap(find(readOf(collection, query, checkFind)), (found) =>
        Effect.forEach(found, decode)
      )
    ),
    page: withoutOptions(page) as DbReads<DocumentSchema>["page"],
    count,
    aggregate: withoutOptions((aggregation: object) => {
      checkAggregation(aggregation)
      return group(aggregation, Aggregation.parse({ ...aggregation, collection })) as never
    }),
    distinct: (path, filter) =>
      Effect.map(group({ filter }, Aggregation.parseDistinct(path)), (groups) =>
        groups.map(({ _id }) => _id)
      ) as never
  }
}
