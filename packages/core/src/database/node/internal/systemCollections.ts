/** Keeps remote callers from reading or writing system collections, which Distri uses internally. */
import * as Effect from "effect/Effect"
import type { Operation } from "@distri/store/command/Command"
import { CollectionNotFound, type Refused } from "@distri/store/command/Refusal"
import type { Database } from "../Database.ts"

/** Part of stored names: never change it. The double hyphen makes a clash with a user's name unlikely. */
export const systemPrefix = "distri--"

export const isSystemCollection = (collection: string): boolean =>
  collection.startsWith(systemPrefix)

/** The events of all topics (`functions/topics/storage.ts`). */
export const eventsCollection = `${systemPrefix}events-v1`

/** Whether `Stats` lists the collection. Events and those of `@distri/cluster` are, because they grow with use. */
export const isListed = (collection: string): boolean =>
  !isSystemCollection(collection) ||
  collection === eventsCollection ||
  collection.startsWith(`${systemPrefix}cluster-`)

/** Hides system collections from the reads of remote callers. Writes use `systemWriteError`. */
export const hideSystemCollections = (database: Database["Service"]): Database["Service"] => {
  const { documents, getAll, getNow, poll } = database
  return {
    ...database,
    documents: {
      ...documents,
      read: (query, options) => failIfSystem(query.collection) ?? documents.read(query, options),
      get: (name, id, options) => failIfSystem(name) ?? documents.get(name, id, options),
      count: (name, filter, options) =>
        failIfSystem(name) ?? documents.count(name, filter, options),
      describe: (name, options) =>
        failIfSystem(name) ?? documents.describe?.(name, options) ?? Effect.undefined,
      builds: (options) =>
        Effect.map(documents.builds?.(options) ?? Effect.undefined, (builds) =>
          builds?.filter(({ collection }) => isListed(collection))
        ),
      aggregate: (query, options) =>
        failIfSystem(query.collection) ?? documents.aggregate(query, options),
      distinct: (name, ...rest) => failIfSystem(name) ?? documents.distinct(name, ...rest),
      explain: (query, options) =>
        failIfSystem(query.collection) ?? documents.explain(query, options)
    },
    // On undefined, the caller falls back to `documents.get`, which fails.
    getNow: (name, id, options, request) =>
      isSystemCollection(name) ? undefined : getNow?.(name, id, options, request),
    getAll: (name, ids, options) => failIfSystem(name) ?? getAll(name, ids, options),
    poll: (request) => failIfSystem(request.collection) ?? poll(request)
  }
}

const failIfSystem = (collection: string): Effect.Effect<never, CollectionNotFound> | undefined =>
  isSystemCollection(collection) ? Effect.fail(new CollectionNotFound({ collection })) : undefined

/** The error for a remote caller's write, if the write touches a system collection. */
export const systemWriteError = (operation: Operation): Refused | undefined => {
  if (operation._tag === "Batch")
    return [...operation.operations, ...(operation.reads ?? [])]
      .map(systemAccessError)
      .find(isDefined)
  return "collection" in operation ? systemAccessError(operation) : undefined
}

/** The error for a single read or write, if it names a system collection. */
export const systemAccessError = ({
  collection
}: {
  readonly collection: string
}): Refused | undefined =>
  isSystemCollection(collection)
    ? {
        _tag: "InvalidCommand",
        path: "collection",
        issue: `collections named ${systemPrefix}* are reserved for Distri; choose another name`
      }
    : undefined

const isDefined = <A>(value: A | undefined): value is A => value !== undefined
