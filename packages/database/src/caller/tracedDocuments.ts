/**
 * Gives each read and write a span, by OpenTelemetry's conventions for databases. The attributes name the
 * operation and its collection, and never hold a document, id or filter. `watch` and `live` get no span here.
 */
import type * as Effect from "effect/Effect"
import { withChildSpan } from "@distri/rpc/wire/Tracing"
import type { Documents, Queries } from "../protocol/Documents.ts"

export const tracedDocuments = <E>(
  documents: Documents<E> & Queries<E>
): Documents<E> & Queries<E> => ({
  ...documents,
  execute: (operation, options) =>
    traced(
      documents.execute(operation, options),
      operation._tag,
      "collection" in operation ? operation.collection : undefined
    ),
  read: (query, options) =>
    traced(documents.read(query, options), "ReadCollection", query.collection),
  get: (collection, id, options) =>
    traced(documents.get(collection, id, options), "GetDocument", collection),
  count: (collection, filter, options) =>
    traced(documents.count(collection, filter, options), "CountDocuments", collection),
  aggregate: (aggregation, options) =>
    traced(documents.aggregate(aggregation, options), "Aggregate", aggregation.collection),
  distinct: (collection, ...rest) =>
    traced(documents.distinct(collection, ...rest), "Distinct", collection),
  explain: (query, options) =>
    traced(documents.explain(query, options), "ExplainQuery", query.collection)
})

export const traced = <A, E>(effect: Effect.Effect<A, E>, operation: string, collection?: string) =>
  withChildSpan(effect, () => ({
    name: collection === undefined ? operation : `${operation} ${collection}`,
    attributes: {
      "db.system.name": "distri",
      "db.operation.name": operation,
      ...(collection !== undefined && { "db.collection.name": collection })
    }
  }))
