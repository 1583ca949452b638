/**
 * Defines the RPC services of the document database and their handlers.
 *
 * "Byte level" below describes an untyped call by name. Its data is JSON and its first parameter is the
 * collection: `sendDataWithParams(json, "AddDocument", ["catalog"])`. CreateCollection and DeleteCollection
 * take the name as their data. Replies are JSON; a date is `{"$date": ms}` and bytes are
 * `{"$bytes": base64}`.
 *
 * Typed callers use `Client.collection` and `Client.documents`, which call these services.
 */
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import {
  CreateCollection as Create,
  FieldsSchema,
  FilterSchema,
  UserOperation,
  type UserOperation as Operation
} from "@distri/store/command/Command"
import { Written } from "@distri/store/command/Result"
import { Explained, Query } from "@distri/store/query/Query"
import { LogIndex } from "@distri/store/value/LogIndex"
import { Database } from "./Database.ts"
import { DescribeError, WriteError } from "./DatabaseError.ts"
import { Description } from "./Documents.ts"
import { hideSystemCollections } from "./internal/systemCollections.ts"
import { packed } from "./Packed.ts"
import type { Principal } from "../rpc/Access.ts"
import * as JsonApi from "./internal/jsonApi.ts"
import {
  consistencyFields,
  Found,
  pageFields,
  PageReply,
  readOptions
} from "./internal/readSchemas.ts"
import { redirectAmbiguous, redirectUnavailable, serveRead } from "./internal/redirect.ts"
import { CurrentRequest, timeLeft } from "../rpc/RequestContext.ts"
import * as Service from "../rpc/Service.ts"
import { makeHandlers as makeQueryHandlers, QueryServices } from "./QueryServices.ts"
import { Watch } from "./WatchService.ts"

/** A command (a write, as the log stores it) has at most 900 KiB, so a larger body is not decoded. */
const bodyBytesMax = 1024 * 1024

/** The most commands in one `ExecuteAll`. */
const commandsMax = 1024

/** The most ids in one `GetDocuments`. */
const idsMax = 1024

const writeOptions = {
  error: WriteError,
  access: "database",
  repeat: "keyed",
  bodyBytesMax
} as const

const { _tag: _, ...createFields } = Create.fields
const DocumentRequest = Schema.Struct({ collection: Schema.String, document: FieldsSchema })
const DeleteRequest = Schema.Struct({
  collection: Schema.String,
  filter: FilterSchema,
  limit: Schema.optionalKey(Schema.Natural)
})

const Changed = Schema.Struct({ version: LogIndex })
const ChangedOne = Schema.Struct({ _id: Schema.String, version: LogIndex })
const ChangedMany = Schema.Struct({ modified: Schema.Natural, version: LogIndex })

/**
 * Byte level: data is the name, as JSON text or bare, or JSON as in
 * `{"name": "users", "indexes": [{"name": "age", "keys": ["age"]}], "expires": "until"}`.
 *
 * @category protocols
 * @since 0.1.0
 */
export class CreateCollection extends Service.make("CreateCollection", {
  ...writeOptions,
  payload: Schema.Struct(createFields),
  success: Changed,
  bytes: { decode: JsonApi.decodeCreate }
}) {}

/** Byte level: data is the name, bare or as JSON. @category protocols @since 0.1.0 */
export class DeleteCollection extends Service.make("DeleteCollection", {
  ...writeOptions,
  payload: Schema.Struct({ collection: Schema.String }),
  success: Changed,
  bytes: { decode: JsonApi.decodeName }
}) {}

/**
 * Adds a document, under a new ULID when it has no `_id`. Byte level: data is the document.
 *
 * @category protocols
 * @since 0.1.0
 */
export class AddDocument extends Service.make("AddDocument", {
  ...writeOptions,
  payload: packed(DocumentRequest),
  success: ChangedOne,
  bytes: { decode: JsonApi.inCollection("document") }
}) {}

/**
 * Replaces the document of the same `_id`, or adds it. Byte level: data is the document.
 *
 * @category protocols
 * @since 0.1.0
 */
export class UpdateDocument extends Service.make("UpdateDocument", {
  ...writeOptions,
  payload: packed(DocumentRequest),
  success: ChangedOne,
  bytes: { decode: JsonApi.inCollection("document") }
}) {}

/**
 * Deletes every match; `{}` matches all. Byte level: data is the filter.
 *
 * @category protocols
 * @since 0.1.0
 */
export class DeleteDocument extends Service.make("DeleteDocument", {
  ...writeOptions,
  payload: packed(DeleteRequest),
  success: ChangedMany,
  bytes: { decode: JsonApi.inCollection("filter") }
}) {}

/** Opens a session of numbered writes. @category protocols @since 0.1.0 */
export class OpenSession extends Service.make("OpenSession", {
  ...writeOptions,
  success: Schema.String
}) {}

/**
 * Executes any write, including a `Batch`. Byte level: data is the operation.
 *
 * @category protocols
 * @since 0.1.0
 */
export class Execute extends Service.make("Execute", {
  ...writeOptions,
  payload: packed(Schema.Struct({ operation: UserOperation })),
  success: Written,
  bytes: { decode: JsonApi.decodeExecute }
}) {}

/**
 * Executes independent writes that the client batched into one request. Each is an encoded log command
 * (`@distri/store/command/CommandCodec`) with a sequence number in an open session, so it takes effect
 * once. The results are in the order of the commands.
 *
 * @category protocols
 * @since 0.1.0
 */
export class ExecuteAll extends Service.make("ExecuteAll", {
  ...writeOptions,
  payload: Schema.Struct({
    commands: Schema.Array(Schema.Uint8Array).check(Schema.isMaxLength(commandsMax))
  }),
  success: Schema.Array(Schema.Union([Written, WriteError]))
}) {}

/**
 * Reads one page of a query. Byte level: data is a filter or empty; parameters are the collection, a limit,
 * a cursor and a consistency (`""` selects the default). The reply has `documents`, `version`, and `next`
 * when there is more.
 *
 * @category protocols
 * @since 0.1.0
 */
export class ReadCollection extends Service.make("ReadCollection", {
  ...readOptions,
  payload: packed(Schema.Struct({ query: Query, ...pageFields })),
  success: packed(PageReply),
  bytes: { decode: JsonApi.decodeRead, encode: JsonApi.encodePage }
}) {}

/**
 * Whether a caller may see the list of collections: true for nodes and for callers with read access.
 *
 * @category predicates
 */
export const knowsCollections = (
  mayCall: (service: string, caller: Principal) => boolean,
  caller: Principal
): boolean => caller.identity._tag === "Node" || mayCall(ReadCollection._tag, caller)

/**
 * Reads a document by id. Byte level: parameters are the collection, the id and a consistency (`""` selects
 * the default); the id may be the data instead. The reply has `document` and `rev`, or is `{}`.
 *
 * @category protocols
 * @since 0.1.0
 */
export class GetDocument extends Service.make("GetDocument", {
  ...readOptions,
  payload: Schema.Struct({ collection: Schema.String, id: Schema.String, ...consistencyFields }),
  success: packed(Schema.Struct({ found: Schema.optionalKey(Found) })),
  bytes: { decode: JsonApi.decodeGet, encode: JsonApi.encodeFound }
}) {}

/**
 * Serves reads by id that the client batched into one request, all from one version. `null` marks a missing
 * document. A reply that would be too large is truncated; the client requests the rest again.
 *
 * @category protocols
 * @since 0.1.0
 */
export class GetDocuments extends Service.make("distri/GetDocuments", {
  // The prefix `distri/` keeps a newly added built-in service from colliding with a user's service.
  ...readOptions,
  payload: Schema.Struct({
    collection: Schema.String,
    ids: Schema.Array(Schema.String).check(Schema.isMaxLength(idsMax)),
    ...consistencyFields
  }),
  success: packed(Schema.Array(Schema.NullOr(Found)))
}) {}

/** How many documents match. @category protocols @since 0.1.0 */
export class CountDocuments extends Service.make("CountDocuments", {
  ...readOptions,
  payload: packed(
    Schema.Struct({
      collection: Schema.String,
      filter: Schema.optionalKey(FilterSchema),
      ...consistencyFields
    })
  ),
  success: Schema.Natural
}) {}

/** Reports the plan of a query and its cost. @category protocols @since 0.1.0 */
export class ExplainQuery extends Service.make("ExplainQuery", {
  ...readOptions,
  payload: packed(Schema.Struct({ query: Query, ...consistencyFields })),
  success: Explained
}) {}

/**
 * The indexes, expiry and limits of a collection. Byte level: data is the name, bare or as JSON.
 *
 * @category protocols
 */
export class DescribeCollection extends Service.make("distri/DescribeCollection", {
  ...readOptions,
  payload: Schema.Struct({ collection: Schema.String }),
  success: Schema.UndefinedOr(Description),
  error: DescribeError,
  bytes: { decode: JsonApi.decodeName }
}) {}

const writes = [
  CreateCollection,
  DeleteCollection,
  AddDocument,
  UpdateDocument,
  DeleteDocument,
  OpenSession,
  Execute,
  ExecuteAll
] as const

/**
 * @category protocols
 * @since 0.1.0
 */
export class DatabaseServices extends RpcGroup.make(
  ...writes,
  ReadCollection,
  GetDocument,
  GetDocuments,
  CountDocuments,
  ExplainQuery,
  DescribeCollection,
  Watch
).merge(QueryServices) {
  /** Serves this node's database. */
  static readonly layer = DatabaseServices.toLayer(
    Effect.gen(function* () {
      const database = hideSystemCollections(yield* Database)
      const { documents, executeAll, executeFromAfar, getAll, getNow, openSession, poll } = database

      const execute = Effect.fnUntraced(function* (operation: Operation) {
        const idempotencyKey = yield* keyAsSent
        return yield* executeFromAfar(operation, {
          idempotencyKey,
          timeout: yield* timeLeft
        }).pipe(
          Effect.tapErrorTag("Unavailable", redirectUnavailable),
          // Without an idempotency key, another node could not deduplicate the retry.
          Effect.tapErrorTag("Ambiguous", () =>
            idempotencyKey === undefined ? Effect.void : redirectAmbiguous
          )
        )
      })
      const executeForId = (operation: Operation) =>
        Effect.map(execute(operation), ({ id = "", version }) => ({ _id: id, version }))
      return DatabaseServices.of({
        ...(yield* makeQueryHandlers(database)),
        CreateCollection: (payload) => execute({ _tag: "CreateCollection", ...payload }),
        DeleteCollection: (payload) => execute({ _tag: "DeleteCollection", ...payload }),
        AddDocument: (payload) => executeForId({ _tag: "AddDocument", ...payload }),
        UpdateDocument: ({ collection, document }) =>
          executeForId(JsonApi.replacement(collection, document)),
        DeleteDocument: (payload) => execute({ _tag: "DeleteDocuments", ...payload }),
        OpenSession: () =>
          Effect.flatMap(Effect.all([keyAsSent, timeLeft]), (args) => openSession(...args)).pipe(
            Effect.tapErrorTag("Unavailable", redirectUnavailable),
            Effect.tapErrorTag("Ambiguous", () => redirectAmbiguous)
          ),
        Execute: ({ operation }) => execute(operation),
        ExecuteAll: Effect.fnUntraced(
          function* ({ commands }) {
            const results = yield* executeAll(commands, yield* timeLeft)
            const outcomes = results.map(Result.merge)
            const unavailable = outcomes.find((outcome) => outcome._tag === "Unavailable")
            // A redirect makes the client retry on another node, which deduplicates the writes that ran here.
            const started = outcomes.some(({ _tag }) => _tag === "Written" || _tag === "Ambiguous")
            if (unavailable !== undefined) yield* redirectUnavailable(unavailable, started)
            if (outcomes.some(({ _tag }) => _tag === "Ambiguous")) yield* redirectAmbiguous
            return outcomes
          },
          Effect.tapErrorTag("Unavailable", redirectUnavailable)
        ),
        ReadCollection: ({ query, ...options }) =>
          serveRead((wait) => documents.read(query, { ...options, ...wait })),
        GetDocument: ({ collection, id, ...options }, { client }) => {
          const request = Context.getOrUndefined(client.annotations, CurrentRequest)
          const immediate = request && getNow?.(collection, id, options, request)
          if (immediate !== undefined) return Effect.mapEager(immediate, toFound)
          return Effect.map(
            serveRead((wait) => documents.get(collection, id, { ...options, ...wait })),
            toFound
          )
        },
        "distri/GetDocuments": ({ collection, ids, ...options }) =>
          serveRead((wait) => getAll(collection, ids, { ...options, ...wait })),
        CountDocuments: ({ collection, filter, ...options }) =>
          serveRead((wait) => documents.count(collection, filter, { ...options, ...wait })),
        ExplainQuery: ({ query, ...options }) =>
          serveRead((wait) => documents.explain(query, { ...options, ...wait })),
        "distri/DescribeCollection": ({ collection }) =>
          serveRead((wait) => documents.describe!(collection, wait)),
        Watch: (request) => Effect.tapErrorTag(poll(request), "Unavailable", redirectUnavailable)
      })
    })
  )
}

/** The idempotency key without the server's per-caller prefix. `OpenSession` uses it as the session id. */
const keyAsSent = Effect.map(CurrentRequest, ({ idempotencyKey, sent }) =>
  sent === undefined ? idempotencyKey : sent.key
)

const writeServices: ReadonlySet<string> = new Set(writes.map(({ _tag }) => _tag))

/** Whether the service of that name writes into the database, and does nothing else. */
export const isWrite = (service: string): boolean => writeServices.has(service)

const toFound = (found: Option.Option<typeof Found.Type>) =>
  Option.isSome(found) ? { found: found.value } : {}
