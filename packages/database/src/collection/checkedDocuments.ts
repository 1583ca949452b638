/** Checks the queries and options that a program passes to `Documents`, on a node and in a client alike (OP1). */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { InvalidQuery } from "@distri/store/command/Refusal"
import type { Aggregation } from "@distri/store/query/Aggregation"
import { Query } from "@distri/store/query/Query"
import { copy } from "@distri/store/value/Copy"
import * as Options from "@distri/rpc/base/Options"
import type { DecodeOptions, QueryOf } from "./CollectionClient.ts"
import {
  Consistency,
  type Documents,
  type LiveOptions,
  type PageOptions,
  type Queries,
  type ReadOptions,
  type WatchSpec,
  type WindowOptions
} from "../protocol/Documents.ts"
import { pickDefined } from "../protocol/pickDefined.ts"
import { refusalOf } from "./writeOptions.ts"

const reading: Options.Table<ReadOptions> = {
  consistency: Options.oneOf(...Consistency.literals),
  maxLag: Options.duration,
  timeout: Options.duration
}
export const decoding: Options.Table<DecodeOptions> = {
  onUndecodable: (policy) =>
    policy === "skip" ||
    policy === "fail" ||
    typeof policy === "function" ||
    `"skip", "fail" or a function`
}
const windowing: Options.Table<WindowOptions> = { ...reading, skip: true, limit: true }
const paging: Options.Table<PageOptions & DecodeOptions> = {
  ...windowing,
  ...decoding,
  cursor: true,
  mode: Options.oneOf("live", "snapshot"),
  total: Options.boolean
}

const following: Options.Table<LiveOptions & DecodeOptions> = {
  ...windowing,
  ...decoding,
  outageTimeout: Options.duration
}

const sort: Options.Rule = (value) =>
  (Array.isArray(value) &&
    value.every((key) => typeof key?.[0] === "string" && (key[1] === 1 || key[1] === -1))) ||
  `a list, as in [["age", -1], ["name", 1]]`
const isProjection = Schema.is(Query.fields.projection.schema)
const projection: Options.Rule = (value) =>
  (isProjection(value) && Object.keys(pickDefined(value)).length === 1) ||
  "either { include: paths } or { exclude: paths }"

export const typedQuery: Options.FlatTable<QueryOf<{}>> = { filter: true, sort }
const query: Options.FlatTable<Query> = { collection: true, ...typedQuery, projection }
export const typedAggregation: Options.FlatTable<Omit<Aggregation, "collection">> = {
  filter: true,
  groupBy: true,
  fields: true,
  sort,
  skip: true,
  limit: true
}

export const querySynonyms = { where: "filter", query: "filter", match: "filter", orderBy: "sort" }
const optionSynonyms = { offset: "skip", pageSize: "limit", next: "cursor", after: "cursor" }

const warnOnce = Options.makeWarnOnce()

const optionsFinder = (place: string, table: object, sibling?: object): Options.FindIssue => {
  const findIssue = Options.issueFinder(place, table, {
    ...("cursor" in table && { synonyms: optionSynonyms }),
    ...(sibling && { sibling: { table: sibling, position: "the query, the first argument" } })
  })
  return (options, other) => {
    const { consistency, maxLag } = (options ?? noOptions) as ReadOptions
    if (maxLag !== undefined && consistency !== "bounded")
      warnOnce(`${place} ignores maxLag without consistency: "bounded"`)
    return findIssue(options, other)
  }
}

const noOptions = {}

/** For a method that takes a query and options. */
const finderOf = (place: string, queryTable: object, optionsTable: object): Options.FindIssue => {
  const findInOptions = optionsFinder(place, optionsTable, queryTable)
  const findInQuery = Options.issueFinder(`the query of ${place}`, queryTable, {
    noun: "field",
    synonyms: querySynonyms,
    sibling: { table: optionsTable, position: "the options, the second argument" }
  })
  return (given, options) => findInQuery(given, options) ?? findInOptions(options, given)
}

const findIn = {
  read: finderOf("read", query, paging),
  explain: finderOf("explain", query, reading),
  live: finderOf("live", query, following),
  aggregate: finderOf("aggregate", { collection: true, ...typedAggregation }, reading),
  get: optionsFinder("get", reading),
  count: optionsFinder("count", reading),
  distinct: optionsFinder("distinct", windowing),
  describe: optionsFinder("describe", reading),
  builds: optionsFinder("builds", reading)
}

/** A typed collection passes on only a part of its query, so it checks the whole itself. */
export const findInTyped = {
  read: finderOf("read", typedQuery, paging),
  explain: finderOf("explain", typedQuery, reading)
}

const findInSecondArgument = Options.issueFinder(
  "a read of db or tx",
  {},
  {
    sibling: {
      table: { ...typedAggregation, ...decoding, cursor: true, total: true },
      position: "the query, the first argument"
    }
  }
)

/** A read of `db` or `tx` takes only a query, whereas a client's takes `limit` in a second argument. */
export const withoutOptions =
  <Q, A>(read: (query: Q) => A) =>
  (query?: Q, options?: unknown): A => {
    Options.throwIfIssue(findInSecondArgument(options, query))
    return read(query as Q)
  }

const checkWatch = Options.checker<WatchSpec & DecodeOptions>(
  "watch",
  {
    collection: true,
    filter: true,
    from: true,
    progress: Options.boolean,
    outageTimeout: Options.duration,
    ...decoding
  },
  {
    synonyms: {
      where: "filter",
      query: "filter",
      resumeAfter: "from",
      token: "from",
      since: "from"
    }
  }
)

/** Checks when a read runs, not when it is built, so that a warning goes to the program's logger. */
export const checked = <A, E2>(
  findIssue: Options.FindIssue,
  first: unknown,
  second: unknown,
  effect: () => Effect.Effect<A, E2>
) =>
  Effect.suspend<A, E2 | InvalidQuery, never>(() => {
    const issue = findIssue(first, second)
    return issue === undefined ? effect() : Effect.fail(new InvalidQuery({ path: "", issue }))
  })

export const checkedDocuments = <E>(
  documents: Documents<E> & Queries<E>
): Documents<E> & Queries<E> => {
  const { aggregate, count, describe, distinct, execute, explain, get, live, read, watch } =
    documents
  return {
    execute: (operation, options) => {
      const refusal = refusalOf(operation, options)
      return refusal === undefined ? execute(operation, options) : Effect.fail(refusal)
    },
    read: (given, options) => checked(findIn.read, given, options, () => read(given, options)),
    explain: (given, options) =>
      checked(findIn.explain, given, options, () => explain(given, options)),
    aggregate: (given, options) =>
      checked(findIn.aggregate, given, options, () => aggregate(given, options)),
    get: (collection, id, options) =>
      options === undefined
        ? get(collection, id)
        : checked(findIn.get, options, undefined, () => get(collection, id, options)),
    count: (collection, filter, options) =>
      checked(findIn.count, options, undefined, () => count(collection, filter, options)),
    distinct: (collection, path, filter, options) =>
      checked(findIn.distinct, options, undefined, () =>
        distinct(collection, path, filter, options)
      ),
    describe: (collection, options) =>
      Effect.suspend(() => {
        Options.throwIfIssue(findIn.describe(options))
        return describe(collection, options)
      }),
    builds: (options) =>
      Effect.suspend(() => {
        Options.throwIfIssue(findIn.builds(options))
        return documents.builds(options)
      }),
    live: (given, options) =>
      Stream.unwrap(
        checked(findIn.live, given, options, () => Effect.succeed(live(copy(given), options)))
      ),
    // No error of a watch or of `describe` fits, so an issue is a defect.
    watch: (spec) =>
      Stream.suspend(() => {
        checkWatch(spec)
        return watch({ ...spec, filter: copy(spec.filter) })
      })
  }
}
