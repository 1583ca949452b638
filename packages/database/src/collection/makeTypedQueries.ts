/** Implements `aggregate`, `distinct` and `live` of a typed collection, on untyped `Documents`. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Stream from "effect/Stream"
import type { Fields } from "@distri/store/value/Value"
import type { DocumentSchema } from "./schema/Definition.ts"
import type { OnUndecodable } from "./CollectionClient.ts"
import type { DocumentDecodeError } from "./schema/CollectionError.ts"
import type { Documents, Found, LiveResult } from "../protocol/Documents.ts"
import type { TypedQueries } from "./TypedQueries.ts"
import type { DocumentCodec } from "./schema/documentCodec.ts"
import { Unchanged } from "./schema/unchanged.ts"

/** Applies the `onUndecodable` policy to documents that do not match the schema. */
type HandleUndecodable = (
  errors: ReadonlyArray<DocumentDecodeError>,
  policy: OnUndecodable | undefined
) => Effect.Effect<void, DocumentDecodeError>

// TypeScript cannot compare the path types of a generic schema, so queries and filters are typed as `object`.
export const make = <S extends DocumentSchema, E>(
  documents: Documents<E>,
  collection: string,
  codec: DocumentCodec<S["Type"]>,
  handleUndecodable: HandleUndecodable
): TypedQueries<S, E> => ({
  aggregate: (aggregation: object, options) =>
    documents.aggregate({ ...aggregation, collection }, options) as Effect.Effect<never>,
  distinct: (path, filter: object | undefined, options) =>
    documents.distinct(collection, path, filter as Fields, options) as Effect.Effect<never>,
  live: (query: object = {}, { onUndecodable, ...options } = {}) =>
    Stream.mapEffect(
      documents.live({ ...query, collection }, options),
      makeLiveDecoder(codec, handleUndecodable, onUndecodable)
    )
})

/**
 * Decodes a live query's results. An unchanged document is decoded once: it stays the same object, or, if it
 * is undecodable, `policy` is applied to it only once.
 */
const makeLiveDecoder = <D>(
  codec: DocumentCodec<D>,
  handleUndecodable: HandleUndecodable,
  policy?: OnUndecodable
) => {
  const cache = new Unchanged<Found, Found<D> | DocumentDecodeError>()
  return Effect.fnUntraced(function* (result: LiveResult) {
    const found: Array<Found<D>> = []
    const undecodable: Array<DocumentDecodeError> = []
    const newlyUndecodable: Array<DocumentDecodeError> = []
    for (const stored of result.found) {
      let decoded = cache.get(stored)
      if (decoded === undefined) {
        decoded = cache.set(stored, Result.merge(yield* Effect.result(codec.decode(stored))))
        if ("_tag" in decoded) newlyUndecodable.push(decoded)
      }
      if ("_tag" in decoded) undecodable.push(decoded)
      else found.push(decoded)
    }
    if (newlyUndecodable.length > 0) yield* handleUndecodable(newlyUndecodable, policy)
    return { ...result, found, ...(undecodable.length > 0 && { undecodable }) }
  })
}
