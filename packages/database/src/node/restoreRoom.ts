/** Frees the room and the unique keys that a restore needs for the documents of its backup. */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { batchMax, pageMax } from "@distri/store/command/Limits"
import { jsonBytes } from "@distri/store/value/Canonical"
import type { Document } from "@distri/store/value/Value"
import { newKey } from "../caller/BulkLoad.ts"
import { upsertOf } from "../caller/replacePlan.ts"
import type { Documents } from "../protocol/Documents.ts"
import { swapKeyPrefix } from "../protocol/swapKey.ts"

interface Source<E> {
  readonly name: string
  readonly documents: Stream.Stream<Document, E>
}

/**
 * Not a drop of the collection: until its documents were back, their schedules and files would lack an owner (BK34).
 * A document that refers to a deleted one may be replaced next, so these deletes have the key that never cascades.
 * Returns their number.
 */
export const deleteOthers = Effect.fnUntraced(function* <E, E2>(
  target: Documents<E>,
  { documents, name: collection }: Source<E2>
) {
  const wanted = new Set(yield* Stream.runCollect(Stream.map(documents, ({ _id }) => _id)))
  const [query, timeout] = [{ collection, projection: { include: ["_id"] } }, "1 minute"] as const
  let cursor: string | undefined
  let deleted = 0
  do {
    const { found, next } = yield* target.read(query, { cursor, limit: pageMax, timeout })
    const others = found
      .map(({ document }) => String(document["_id"]))
      .filter((id) => !wanted.has(id))
    for (const $in of Arr.chunksOf(others, batchMax))
      yield* target.execute(
        { _tag: "DeleteDocuments", collection, filter: { _id: { $in } } },
        { timeout, idempotencyKey: yield* newKey(swapKeyPrefix) }
      )
    deleted += others.length
    cursor = next
  } while (cursor !== undefined)
  return deleted
})

/** Frees the room that documents have taken since the backup. One that is refused, as for a unique key, waits for its turn. */
export const shrink = <E, E2>(target: Documents<E>, { documents, name }: Source<E2>) =>
  documents.pipe(
    Stream.mapEffect(
      Effect.fnUntraced(
        function* (document) {
          const stored = yield* target.get(name, document._id)
          if (stored._tag === "Some" && jsonBytes(stored.value.document) > jsonBytes(document))
            yield* target.execute({ _tag: "Batch", operations: [upsertOf(name, document)] })
        },
        (effect) => Effect.ignore(effect)
      ),
      { concurrency: 32 }
    ),
    Stream.runDrain
  )
