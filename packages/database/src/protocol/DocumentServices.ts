/**
 * Defines the RPC services that read and write documents. `DatabaseServices.ts` has their handlers.
 *
 * "By name" below describes an untyped call of a service by its name. Its data is JSON and its first
 * parameter is usually the collection: `sendDataWithParams(json, "AddDocument", ["catalog"])`. Replies are
 * JSON; a date is `{"$date": ms}` and bytes are `{"$bytes": base64}`. A service's option `bytes` converts
 * such calls.
 *
 * Typed callers use `Client.collection` and `Client.documents`, which call these services.
 *
 * The names and schemas are a wire format; `packed` encodes a value as one byte array, with its dates and
 * bytes. A new service gets the prefix `distri/`, so that it cannot collide with a user's service.
 */
import * as Schema from "effect/Schema"
import {
  CreateCollection as CreateCollectionCommand,
  FieldsSchema,
  FilterSchema,
  UserOperation
} from "@distri/store/command/Command"
import { Found, Written } from "@distri/store/command/Result"
import { Explained, Query } from "@distri/store/query/Query"
import { LogIndex } from "@distri/store/value/LogIndex"
import { DescribeError, WriteError } from "./DatabaseError.ts"
import { BuildStatus, Description } from "./Documents.ts"
import { writeOptions } from "./writeSchemas.ts"
import { packed } from "./Packed.ts"
import * as JsonApi from "./jsonApi.ts"
import { consistencyFields, pageFields, PageReply, readServiceOptions } from "./readSchemas.ts"
import { ZeroCopyBytes } from "@distri/rpc/codec/binary/CompactCodec"
import * as Service from "@distri/rpc/service/Service"

/** The most commands in one `ExecuteAll`. */
const commandsMax = 1024

/** The most ids in one `GetDocuments`. */
const idsMax = 1024

const { _tag: _, ...createFields } = CreateCollectionCommand.fields
const CreateRequest = Schema.Struct(createFields)
const DocumentRequest = Schema.Struct({ collection: Schema.String, document: FieldsSchema })
const DeleteRequest = Schema.Struct({
  collection: Schema.String,
  filter: FilterSchema,
  limit: Schema.optionalKey(Schema.Natural)
})

const VersionReply = Schema.Struct({ version: LogIndex })
const IdReply = Schema.Struct({ _id: Schema.String, version: LogIndex })
const ModifiedReply = Schema.Struct({ modified: Schema.Natural, version: LogIndex })

/**
 * By name: data is the collection's name, bare or as JSON, or a definition such as
 * `{"name": "users", "indexes": [{"name": "age", "keys": ["age"]}], "expires": "until"}`.
 *
 * @category protocols
 */
export class CreateCollection
  extends /* @__PURE__ */ Service.make("CreateCollection", {
    ...writeOptions,
    payload: CreateRequest,
    success: VersionReply,
    bytes: { decode: JsonApi.decodeCreate }
  }) {}

/** By name: data is the collection's name, bare or as JSON. @category protocols */
export class DeleteCollection
  extends /* @__PURE__ */ Service.make("DeleteCollection", {
    ...writeOptions,
    payload: Schema.Struct({ collection: Schema.String }),
    success: VersionReply,
    bytes: { decode: JsonApi.decodeCollectionName }
  }) {}

/**
 * Adds a document, under a new ULID when it has no `_id`. By name: data is the document.
 *
 * @category protocols
 */
export class AddDocument
  extends /* @__PURE__ */ Service.make("AddDocument", {
    ...writeOptions,
    payload: packed(DocumentRequest),
    success: IdReply,
    bytes: { decode: JsonApi.decodeCollectionAnd("document") }
  }) {}

/**
 * Replaces the document of the same `_id`, or adds it. By name: data is the document.
 *
 * @category protocols
 */
export class UpdateDocument
  extends /* @__PURE__ */ Service.make("UpdateDocument", {
    ...writeOptions,
    payload: packed(DocumentRequest),
    success: IdReply,
    bytes: { decode: JsonApi.decodeCollectionAnd("document") }
  }) {}

/**
 * Deletes every match, up to `limit`; `{}` matches all. By name: data is the filter.
 *
 * @category protocols
 */
export class DeleteDocument
  extends /* @__PURE__ */ Service.make("DeleteDocument", {
    ...writeOptions,
    payload: packed(DeleteRequest),
    success: ModifiedReply,
    bytes: { decode: JsonApi.decodeCollectionAnd("filter") }
  }) {}

/** Opens a session of numbered writes. @category protocols */
export class OpenSession extends Service.make("OpenSession", {
  ...writeOptions,
  success: Schema.String
}) {}

/**
 * Executes any write, including a `Batch`. By name: data is the operation. Typed callers use `ExecuteV2`.
 *
 * @category protocols
 */
export class Execute extends Service.make("Execute", {
  ...writeOptions,
  payload: packed(Schema.Struct({ operation: UserOperation })),
  success: Written,
  bytes: { decode: JsonApi.decodeExecute, encode: JsonApi.encodeReply }
}) {}

/**
 * Executes independent writes that the client batched into one request. Each is an encoded log command
 * (`@distri/store/command/CommandCodec`) with a sequence number in an open session, so it takes effect
 * once. The results are in the order of the commands.
 *
 * @category protocols
 */
export class ExecuteAll extends Service.make("ExecuteAll", {
  ...writeOptions,
  payload: Schema.Struct({
    commands: Schema.Array(ZeroCopyBytes).check(Schema.isMaxLength(commandsMax))
  }),
  success: Schema.Array(Schema.Union([Written, WriteError]))
}) {}

/**
 * Reads one page of a query. By name: data is a filter or empty; parameters are the collection, a limit,
 * a cursor and a consistency (`""` selects the default). The reply has `documents`, `version`, and `next`
 * when there is more.
 *
 * @category protocols
 */
export class ReadCollection extends Service.make("ReadCollection", {
  ...readServiceOptions,
  payload: packed(Schema.Struct({ query: Query, ...pageFields })),
  success: packed(PageReply),
  bytes: { decode: JsonApi.decodeRead, encode: JsonApi.encodePage }
}) {}

/**
 * Reads a document by id. By name: parameters are the collection, the id and a consistency (`""` selects
 * the default); the id may be the data instead. The reply has `document` and `rev`, or is `{}`.
 *
 * @category protocols
 */
export class GetDocument extends Service.make("GetDocument", {
  ...readServiceOptions,
  payload: Schema.Struct({ collection: Schema.String, id: Schema.String, ...consistencyFields }),
  success: packed(Schema.Struct({ found: Schema.optionalKey(Found) })),
  bytes: { decode: JsonApi.decodeGet, encode: JsonApi.encodeFound }
}) {}

/**
 * Serves reads by id that the client batched into one request, all from one version. `null` marks a missing
 * document. A reply that would be too large is truncated; the client requests the rest again.
 *
 * @category protocols
 */
export class GetDocuments extends Service.make("distri/GetDocuments", {
  ...readServiceOptions,
  payload: Schema.Struct({
    collection: Schema.String,
    ids: Schema.Array(Schema.String).check(Schema.isMaxLength(idsMax)),
    ...consistencyFields
  }),
  success: packed(Schema.Array(Schema.NullOr(Found)))
}) {}

/** How many documents match. @category protocols */
export class CountDocuments extends Service.make("CountDocuments", {
  ...readServiceOptions,
  payload: packed(
    Schema.Struct({
      collection: Schema.String,
      filter: Schema.optionalKey(FilterSchema),
      ...consistencyFields
    })
  ),
  success: Schema.Natural
}) {}

/** Reports the plan of a query and its cost. @category protocols */
export class ExplainQuery extends Service.make("ExplainQuery", {
  ...readServiceOptions,
  payload: packed(Schema.Struct({ query: Query, ...consistencyFields })),
  success: Explained
}) {}

/**
 * The indexes, expiry and limits of a collection. By name: data is the collection's name, bare or as JSON.
 *
 * @category protocols
 */
export class DescribeCollection extends Service.make("distri/DescribeCollection", {
  ...readServiceOptions,
  payload: Schema.Struct({ collection: Schema.String }),
  success: Schema.UndefinedOr(Description),
  error: DescribeError,
  bytes: { decode: JsonApi.decodeCollectionName }
}) {}

/** The running and failed builds of indexes. Release 0.6.0 may reply with undefined for none. @category protocols */
export class ListBuilds extends Service.make("distri/ListBuilds", {
  ...readServiceOptions,
  payload: Schema.Struct(consistencyFields),
  success: Schema.UndefinedOr(Schema.Array(BuildStatus)),
  error: DescribeError
}) {}
