/**
 * Defines the RPC services for queries. They are part of `DatabaseServices`.
 *
 * An untyped caller names the service, passes the collection as the only parameter, and sends the other
 * fields of the payload as JSON: `sendDataWithParams(json, "distri/Aggregate", ["orders"])`. Each service's
 * `bytes` codec handles such calls. Typed calls use `packed`, a binary encoding that keeps dates and bytes.
 */
import * as Schema from "effect/Schema"
import { FieldsSchema } from "@distri/store/command/Command"
import { Aggregation } from "@distri/store/query/Aggregation"
import { Explained, Query } from "@distri/store/query/Query"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Service from "@distri/rpc/service/Service"
import { ReadError, WatchError } from "./DatabaseError.ts"
import * as JsonApi from "./jsonApi.ts"
import { consistencyFields, pageFields, PageReply, readServiceOptions } from "./readSchemas.ts"
import { packed } from "./Packed.ts"

const { collection, filter, limit, skip } = Aggregation.fields

const FindRequest = Schema.Struct({
  ...Query.fields,
  ...pageFields,
  skip,
  total: Schema.optionalKey(Schema.Boolean)
})

/** Reads one page of a query. An untyped caller gets `{documents, next?, total?, version}`. */
export class Find extends Service.make("distri/Find", {
  ...readServiceOptions,
  payload: packed(FindRequest),
  success: packed(PageReply),
  bytes: { decode: JsonApi.decodeCollectionRequest(FindRequest), encode: JsonApi.encodePage }
}) {}

const ExplainRequest = Schema.Struct({ ...Query.fields, ...consistencyFields })

/** Reports the plan of a query and its cost. */
export class Explain extends Service.make("distri/Explain", {
  ...readServiceOptions,
  payload: packed(ExplainRequest),
  success: Explained,
  bytes: { decode: JsonApi.decodeCollectionRequest(ExplainRequest) }
}) {}

const AggregateRequest = Schema.Struct({ ...Aggregation.fields, ...consistencyFields })

/** Groups documents and computes fields for each group (see `Queries.aggregate`). */
export class Aggregate extends Service.make("distri/Aggregate", {
  ...readServiceOptions,
  payload: packed(AggregateRequest),
  success: packed(Schema.Struct({ groups: Schema.Array(FieldsSchema), version: LogIndex })),
  bytes: { decode: JsonApi.decodeCollectionRequest(AggregateRequest), encode: JsonApi.encodeReply }
}) {}

const DistinctRequest = Schema.Struct({
  collection,
  path: Schema.String,
  filter,
  skip,
  limit,
  ...consistencyFields
})

/** Lists the distinct values at `path` (see `Queries.distinct`). */
export class Distinct extends Service.make("distri/Distinct", {
  ...readServiceOptions,
  payload: packed(DistinctRequest),
  success: packed(Schema.Struct({ values: Schema.Array(Schema.Any) })),
  bytes: { decode: JsonApi.decodeCollectionRequest(DistinctRequest), encode: JsonApi.encodeReply }
}) {}

const LiveRequest = Schema.Struct({
  ...Query.fields,
  skip,
  limit: pageFields.limit,
  etag: Schema.optionalKey(Schema.String),
  waitMs: Schema.optionalKey(Schema.Natural),
  ...consistencyFields
})

/**
 * A live query for untyped callers. Replies with one page and its `etag`. A request with that `etag` is a
 * long poll: it returns when the page has changed, or after `waitMs` (default and at most 20 s). `more` tells
 * whether further documents match.
 */
export class LiveQuery extends Service.make("distri/LiveQuery", {
  ...readServiceOptions,
  payload: packed(LiveRequest),
  success: packed(
    Schema.Struct({
      documents: Schema.Array(FieldsSchema),
      more: Schema.Boolean,
      version: LogIndex,
      etag: Schema.String
    })
  ),
  error: Schema.Union([ReadError, WatchError]),
  concurrency: 10_000,
  waits: true,
  bytes: { decode: JsonApi.decodeCollectionRequest(LiveRequest), encode: JsonApi.encodeReply }
}) {}
