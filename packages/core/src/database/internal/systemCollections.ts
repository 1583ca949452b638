import { CollectionNotFound } from "@distri/store/command/Refusal"
import * as Effect from "effect/Effect"
import type { Database } from "../Database.ts"

/**
 * Collections whose names begin so are the cloud's own: no caller from outside reads or writes them. Names
 * have no dots, and programs of the first release may have any other name.
 */
export const ofCloudPrefix = "distri--"

export const isOfCloud = (collection: string): boolean => collection.startsWith(ofCloudPrefix)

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
      isOfCloud(name) ? undefined : getNow?.(name, id, options, request),
    getAll: (name, ids, options) => refused(name) ?? getAll(name, ids, options),
    poll: (request) => refused(request.collection) ?? poll(request)
  }
}

const refused = (collection: string): Effect.Effect<never, CollectionNotFound> | undefined =>
  isOfCloud(collection) ? Effect.fail(new CollectionNotFound({ collection })) : undefined
