/** The arguments that the `db` commands share, and their lookups in the cloud. */
import { Client, CollectionNotFound, type PageOptions } from "@distri/core"
import type { StoredTypes } from "@distri/features/admin/services/StoredTypes"
import type { Query } from "@distri/store/query/Query"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { hasReplied, discoverStats } from "../terminal/Connection.ts"
import * as Files from "../terminal/Files.ts"
import { argument, booleanFlag, countFlag, listFlag, optionalArgument } from "../terminal/Flags.ts"
import { parse } from "../values/extendedJson.ts"
import { decode } from "../formats/text.ts"
import { note, notFound } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import { describeDocuments } from "./schema/records.ts"
import { convertVectors, hasNumberList } from "./schema/vectors.ts"

export const collection = argument("COLLECTION", "The name of the collection")
export const id = argument("ID", "The _id of the document")
export const filter = optionalArgument(
  "FILTER",
  "A MongoDB filter: JSON, @FILE, or - for standard input"
)
export const local = booleanFlag(
  "local",
  "Reads from one node's replica. Works without a majority, but may return stale data"
)

export const consistencyOf = (isLocal: boolean) =>
  ({ consistency: isLocal ? "local" : "linearizable" }) as const

const objectMaxMiB = 4

/** Parses a JSON object from `source`: the JSON itself, `@FILE` or `-`. `label` prefixes a parse error. */
export const readObject = Effect.fnUntraced(function* (label: string, source = "{}") {
  const bytes = yield* Files.readAll(Files.readArgument(source), objectMaxMiB)
  return yield* parse(yield* Stream.mkString(decode(Stream.make(bytes)))).pipe(
    Effect.catch((issue) => failCommand(`${label}: ${issue}`))
  )
})

/** Like `readObject`, for a document, an update or a filter of `collection`, in which a vector may be a list of numbers. */
export const readFields = (collection: string, label: string, source: string) =>
  Effect.flatMap(readObject(label, source), (fields) =>
    withVectors(label, fields, describeDocuments(collection))
  )

/** A read must also work while the nodes that have the schema do not answer. */
export const readFilter = Effect.fnUntraced(function* (
  collection: string,
  source: string | undefined
) {
  const filter = yield* readObject("FILTER", source)
  const describing = Effect.option(Effect.timeout(describeDocuments(collection), "2 seconds"))
  return yield* withVectors("FILTER", filter, Effect.map(describing, Option.getOrUndefined))
})

const withVectors = Effect.fnUntraced(function* <E, R>(
  label: string,
  fields: Fields,
  describing: Effect.Effect<StoredTypes | undefined, E, R>
) {
  const types = hasNumberList(fields) ? yield* describing : undefined
  if (types === undefined) return fields
  const { converted, issues } = convertVectors(types.current, fields)
  return issues.length > 0 ? yield* failCommand(`${label}: ${issues[0]}`) : converted
})

export const queryFlags = {
  collection,
  filter,
  sort: listFlag("sort", "FIELD", "Sorts by these fields; age:desc for descending. Default: _id"),
  fields: listFlag("fields", "FIELD", "Only these fields, and _id"),
  limit: countFlag("limit", "At most N documents"),
  local
}

export const queryOf = Effect.fnUntraced(function* (flags: {
  readonly collection: string
  readonly filter: string | undefined
  readonly sort: ReadonlyArray<string>
  readonly fields: ReadonlyArray<string>
}) {
  const sort = yield* Effect.forEach(flags.sort, (key) => {
    // Accepts `age`, `-age`, and `age:ORDER` or `age ORDER`, where ORDER is asc, desc, 1 or -1.
    const [, minus, path, order = ""] = /^(-?)([^:{}]+?)(?:[: ](asc|desc|-?1))?$/i.exec(key) ?? []
    const isDescending = minus === "-" || /desc|-1/i.test(order)
    const isContradictory = minus === "-" && /^(asc|1)$/i.test(order)
    return path === undefined || isContradictory
      ? failCommand(`cannot sort by "${key}"; write it like --sort age:desc,name`)
      : Effect.succeed([path, isDescending ? -1 : 1] as const)
  })
  return {
    collection: flags.collection,
    filter: yield* readFilter(flags.collection, flags.filter),
    ...(sort.length > 0 && { sort }),
    ...(flags.fields.length > 0 && { projection: { include: flags.fields } })
  } satisfies Query
})

/** Streams the first `limit` documents of a query. The client lowers each page's `limit` to `pageMax`. */
export const streamDocuments = (query: Query, limit: number, options: PageOptions) =>
  Stream.paginate(
    undefined as string | undefined,
    Effect.fnUntraced(function* (cursor) {
      const { documents } = yield* Client
      const { found, next } = yield* documents.read(query, { ...options, cursor, limit })
      return [found.map(({ document }) => document), Option.fromUndefinedOr(next)] as const
    })
  ).pipe(Stream.take(limit))

/** The collections, as reported by the node whose copy of the database is the newest. */
export const collections = Effect.gen(function* () {
  const all = yield* discoverStats
  const listed = all.filter(hasReplied).toSorted((a, b) => b.version - a.version)[0]?.collections
  if (listed?.length) return listed
  // A node also lists none to a caller that may not read them. Only a read tells why.
  yield* (yield* Client).documents.count("any", {}, { consistency: "local" }).pipe(
    Effect.catchIf(
      ({ _tag }) => _tag !== "NotAuthorized",
      () => Effect.void
    )
  )
  return []
})

/** If a collection is not found, fails with a message that suggests the most similar name. */
export const suggestCollection = <A, E, R>(command: Effect.Effect<A, E, R>) =>
  Effect.tapError(command, (error) =>
    error instanceof CollectionNotFound ? explainMissing(error.collection) : Effect.void
  )

/** A node lists these with their sizes, but answers a read as if they did not exist. */
const isInternal = (name: string) => name.startsWith("distri--")

const explainMissing = Effect.fnUntraced(function* (missing: string) {
  if (isInternal(missing))
    return yield* failCommand(
      `collections that begin with distri-- are internal, so "distri db" cannot use "${missing}"; see "distri queues", "distri workflows", "distri consumers" and "distri db cascades"`
    )
  const names = (yield* collections).map(({ name }) => name)
  return yield* notFound(
    "collection",
    missing,
    names.filter((name) => name !== missing && !isInternal(name))
  )
})

export const createIfMissing = Effect.fnUntraced(
  function* (collection: string) {
    yield* (yield* Client).documents.execute({ _tag: "CreateCollection", collection })
    yield* note(`created the collection ${collection}`)
  },
  Effect.catchTag("CollectionExists", () => Effect.void)
)
