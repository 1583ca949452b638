import * as Effect from "effect/Effect"
import type { Operation } from "@distri/store/command/Command"
import { CollectionNotFound, type Refused } from "@distri/store/command/Refusal"
import type { Database } from "../Database.ts"

/**
 * Collections whose names begin so are the cloud's own: no caller from outside reads or writes them. Names
 * have no dots, and programs of the first release may have any other name.
 */
export const systemPrefix = "distri--"

export const isSystemCollection = (collection: string): boolean =>
  collection.startsWith(systemPrefix)

/** What callers from outside read: the cloud's own collections are not there. Writes check it themselves. */
export const forCallers = (database: Database["Service"]): Database["Service"] => {
  const { documents, getAll, getNow, poll } = database
  return {
    ...database,
    documents: {
      ...documents,
      read: (query, options) => refused(query.collection) ?? documents.read(query, options),
      get: (name, id, options) => refused(name) ?? documents.get(name, id, options),
      count: (name, filter, options) => refused(name) ?? documents.count(name, filter, options),
      describe: (name, options) =>
        refused(name) ?? documents.describe?.(name, options) ?? Effect.undefined,
      explain: (query, options) => refused(query.collection) ?? documents.explain(query, options)
    },
    getNow: (name, id, options, request) =>
      isSystemCollection(name) ? undefined : getNow?.(name, id, options, request),
    getAll: (name, ids, options) => refused(name) ?? getAll(name, ids, options),
    poll: (request) => refused(request.collection) ?? poll(request)
  }
}

const refused = (collection: string): Effect.Effect<never, CollectionNotFound> | undefined =>
  isSystemCollection(collection) ? Effect.fail(new CollectionNotFound({ collection })) : undefined

/** Why a caller from outside may not do that: it concerns a collection of the cloud itself. */
export const systemWriteError = (operation: Operation): Refused | undefined => {
  if (operation._tag === "Batch") return operation.operations.map(systemWriteError).find(isDefined)
  return "collection" in operation && isSystemCollection(operation.collection)
    ? {
        _tag: "InvalidCommand",
        path: "collection",
        issue: `collections named ${systemPrefix}* are the cloud's own; choose another name`
      }
    : undefined
}

const isDefined = <A>(value: A | undefined): value is A => value !== undefined
