import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Collection from "../../database/Collection.ts"
import { Database } from "../../database/Database.ts"

/** Creates what is missing, as soon as the log has a leader. Returns the fiber that does it. */
export const offer = Effect.fnUntraced(function* (collections: ReadonlyArray<Collection.Any>) {
  const { documents } = yield* Database
  return yield* Effect.forEach(
    collections,
    (collection) =>
      Effect.suspend(() => Collection.over(documents, collection).create).pipe(
        Effect.retry({
          while: ({ _tag }) =>
            _tag === "Unavailable" || _tag === "Ambiguous" || _tag === "Overloaded",
          schedule: Schedule.spaced("1 second")
        }),
        Effect.catch(({ message }) =>
          Effect.logError(
            `the collection "${collection.collection}" is not as this node offers it: ${message}`
          )
        ),
        Effect.catchDefect((defect) =>
          Effect.logError("a collection that this node offers is not right", defect)
        )
      ),
    { discard: true }
  ).pipe(Effect.forkScoped)
})
