/** Creates the collections that a node declares (see `CloudNodeOptions.collections`), in the background. */
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Collection from "../../database/Collection.ts"
import { Database } from "../../database/Database.ts"

/** Forks a fiber that creates missing collections and indexes. Retries transient errors, and logs others. */
export const ensure = Effect.fnUntraced(function* (collections: ReadonlyArray<Collection.Any>) {
  const { documents } = yield* Database
  return yield* Effect.forEach(
    collections,
    (collection) =>
      // `over` throws for an invalid declaration; `suspend` turns that into a defect, which is logged below.
      Effect.suspend(() => Collection.over(documents, collection).create).pipe(
        Effect.retry({
          while: ({ _tag }) =>
            _tag === "Unavailable" || _tag === "Ambiguous" || _tag === "Overloaded",
          schedule: Schedule.spaced("1 second")
        }),
        Effect.catch(({ message }) =>
          Effect.logError(
            `the collection "${collection.collection}" could not be created as this node declares it: ${message}`
          )
        ),
        Effect.catchDefect((defect) =>
          Effect.logError("a collection that this node declares is invalid", defect)
        )
      ),
    { discard: true }
  ).pipe(Effect.forkScoped)
})
