/**
 * Defines the RPC services for queries. They are part of `DatabaseServices`.
 *
 * An untyped caller names the service, passes the collection as the only parameter, and sends the other
 * fields of the payload as JSON: `sendDataWithParams(json, "distri/Aggregate", ["orders"])`. Each service's
 * `bytes` codec handles such calls. Typed calls use `packed`, a binary encoding that keeps dates and bytes.
 *
 * A node of an earlier release does not offer these services, so a client routes around that node (QA10). For
 * the same reason some have a second name, which ends in 2: only nodes that know `total` and long `$in` lists
 * offer it. A name that ends in 3 is for `$search`, `$score` and `$folded`, and one that ends in 4 for `$near`.
 */
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { FieldsSchema } from "@distri/store/command/Command"
import { Aggregation } from "@distri/store/query/Aggregation"
import { Explained, Query } from "@distri/store/query/Query"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Service from "../../rpc/Service.ts"
import { ReadError, WatchError } from "./DatabaseError.ts"
import * as JsonApi from "./internal/jsonApi.ts"
import {
  consistencyFields,
  pageFields,
  PageReply,
  readServiceOptions
} from "./internal/readSchemas.ts"
import { packed } from "./Packed.ts"
import { Watch2, Watch3, Watch4, WatchText } from "./WatchService.ts"

const { collection, filter, limit, skip } = Aggregation.fields

const FindRequest = Schema.Struct({
  ...Query.fields,
  ...pageFields,
  skip,
  total: Schema.optionalKey(Schema.Boolean)
})

const findOptions = {
  ...readServiceOptions,
  payload: packed(FindRequest),
  success: packed(PageReply),
  bytes: { decode: JsonApi.decodeCollectionRequest(FindRequest), encode: JsonApi.encodePage }
}

/** Reads one page of a query. An untyped caller gets `{documents, next?, total?, version}`. @category protocols */
export class Find extends Service.make("distri/Find", findOptions) {}
/** @category protocols */
export class Find2 extends Service.make("distri/Find2", findOptions) {}
/** @category protocols */
export class Find3 extends Service.make("distri/Find3", findOptions) {}
/** @category protocols */
export class Find4 extends Service.make("distri/Find4", findOptions) {}

const ExplainRequest = Schema.Struct({ ...Query.fields, ...consistencyFields })

const explainOptions = {
  ...readServiceOptions,
  payload: packed(ExplainRequest),
  success: Explained,
  bytes: { decode: JsonApi.decodeCollectionRequest(ExplainRequest) }
}

/** Reports the plan of a query and its cost. @category protocols */
export class Explain extends Service.make("distri/Explain", explainOptions) {}
/** @category protocols */
export class Explain2 extends Service.make("distri/Explain2", explainOptions) {}
/** @category protocols */
export class Explain3 extends Service.make("distri/Explain3", explainOptions) {}
/** @category protocols */
export class Explain4 extends Service.make("distri/Explain4", explainOptions) {}

const AggregateRequest = Schema.Struct({ ...Aggregation.fields, ...consistencyFields })

const aggregateOptions = {
  ...readServiceOptions,
  payload: packed(AggregateRequest),
  success: packed(Schema.Struct({ groups: Schema.Array(FieldsSchema), version: LogIndex })),
  bytes: { decode: JsonApi.decodeCollectionRequest(AggregateRequest), encode: JsonApi.encodeReply }
}

/** Groups documents and computes fields for each group (see `Queries.aggregate`). @category protocols */
export class Aggregate extends Service.make("distri/Aggregate", aggregateOptions) {}
/** @category protocols */
export class Aggregate2 extends Service.make("distri/Aggregate2", aggregateOptions) {}
/** @category protocols */
export class Aggregate3 extends Service.make("distri/Aggregate3", aggregateOptions) {}
/** @category protocols */
export class Aggregate4 extends Service.make("distri/Aggregate4", aggregateOptions) {}

const DistinctRequest = Schema.Struct({
  collection,
  path: Schema.String,
  filter,
  skip,
  limit,
  ...consistencyFields
})

const distinctOptions = {
  ...readServiceOptions,
  payload: packed(DistinctRequest),
  success: packed(Schema.Struct({ values: Schema.Array(Schema.Any) })),
  bytes: { decode: JsonApi.decodeCollectionRequest(DistinctRequest), encode: JsonApi.encodeReply }
}

/** Lists the distinct values at `path` (see `Queries.distinct`). @category protocols */
export class Distinct extends Service.make("distri/Distinct", distinctOptions) {}
/** @category protocols */
export class Distinct2 extends Service.make("distri/Distinct2", distinctOptions) {}
/** @category protocols */
export class Distinct3 extends Service.make("distri/Distinct3", distinctOptions) {}
/** @category protocols */
export class Distinct4 extends Service.make("distri/Distinct4", distinctOptions) {}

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
 *
 * @category protocols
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

/** @category protocols */
export class QueryServices
  extends /* @__PURE__ */ RpcGroup.make(
    Find,
    Explain,
    Aggregate,
    Distinct,
    LiveQuery,
    WatchText,
    Find2,
    Explain2,
    Aggregate2,
    Distinct2,
    Watch2,
    Find3,
    Explain3,
    Aggregate3,
    Distinct3,
    Watch3,
    Find4,
    Explain4,
    Aggregate4,
    Distinct4,
    Watch4
  ) {}
