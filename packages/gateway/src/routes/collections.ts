/** Serves the documents of a collection under `/collections/NAME`. A document's `ETag` is its revision. */
import type { CallError } from "@distri/rpc/calls/CallError"
import type { Client } from "@distri/core/Client"
import type * as Collection from "@distri/database/collection/Collection"
import { Consistency } from "@distri/database/protocol/Documents"
import { pageMax } from "@distri/store/command/Limits"
import { DocumentNotFound } from "@distri/store/command/Refusal"
import type { Written } from "@distri/store/command/Result"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Predicate from "effect/Predicate"
import * as Schema from "effect/Schema"
import { permissionsTo, type Rules, withoutOtherId } from "../collections/rules.ts"
import { type Exchange, jsonType } from "../http/exchange.ts"
import {
  callOptions,
  idempotencyKeyHeader,
  rejectBody,
  queryDecoder,
  stringParameter,
  timeoutHeader
} from "../http/parameters.ts"
import { badRequest, type Failure, Problem } from "../http/problem.ts"
import type { ApiRoute, Operation } from "../http/route.ts"
import type { Auth } from "../auth.ts"
import { toJson } from "../storedTypes.ts"
import { changesRoute, filterParameter } from "./changes.ts"
import * as DocumentJson from "./documentJson.ts"
import { describeStored, describeUpdate } from "./documentSchemas.ts"

/** A collection that the gateway serves. `json` converts its documents and queries from and to JSON. */
interface Resource {
  readonly name: string
  /** Describes a document in the OpenAPI document. */
  readonly schema: Schema.Top
  readonly rules: Rules
  readonly auth: Auth
  readonly collection: Collection.Client<Collection.Any, CallError>
  readonly json: DocumentJson.DocumentJson
}

export const collectionRoutes = (
  client: Client["Service"],
  auth: Auth,
  rules: Rules
): ReadonlyArray<ApiRoute> => {
  const { definition } = rules
  const resource = {
    name: definition.collection,
    schema: describeStored(definition.document),
    rules,
    auth,
    collection: client.collection(definition),
    json: DocumentJson.make(rules)
  }
  const routes = [
    ...[find, add, get, replace, update, remove].map((route) => route(resource)),
    changesRoute(client, rules, resource.json)
  ]
  // A route without its own `decode` accepts no body.
  return routes.map((route) => ({ decode: rejectBody, ...route }))
}

const readParameters = {
  consistency: Consistency.annotate({ description: "Default `linearizable`." }),
  maxLag: Schema.Natural.annotate({ description: "For `bounded`, in milliseconds." })
}
const findParameters = {
  ...filterParameter,
  sort: stringParameter("Fields, with `-` for descending: `-due,title`."),
  limit: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: pageMax })).annotate({
    description: "Default 100."
  }),
  skip: Schema.Natural.annotate({ description: "Documents to skip before the first page." }),
  cursor: stringParameter("The `next` of the previous page."),
  total: Schema.Boolean.annotate({ description: "With `true`, the page has its `total`." }),
  ...readParameters
}
const decodeFind = queryDecoder(findParameters)
const decodeRead = queryDecoder(readParameters)
const rejectQuery = queryDecoder({})

const find = ({ collection, json, name, rules, schema }: Resource): ApiRoute => ({
  method: "GET",
  path: `/collections/${name}`,
  permissions: permissionsTo("read", name),
  handle: Effect.fnUntraced(function* (exchange) {
    const { filter, sort, ...readOptions } = yield* decodeFind(exchange)
    const query = {
      filter: yield* json.decodeFilter(filter),
      sort: sort && json.decodeSort(sort)
    }
    yield* rules.checkRead(query)
    const { found, next, total, version } = yield* collection.read(query as never, {
      ...readOptions,
      ...(yield* callOptions(exchange))
    })
    const documents = yield* Effect.forEach(found, ({ document }) => json.encode(document))
    yield* exchange.sendJson(toJson({ documents, next, total, version }))
  }),
  operation: {
    id: `${name}.find`,
    tag: name,
    summary: "Find documents",
    query: findParameters,
    headers: timeoutHeader,
    responses: { 200: { type: jsonType, schema: pageOf(schema) } }
  }
})

const pageOf = (document: Schema.Top) =>
  Schema.Struct({
    documents: Schema.Array(document),
    next: Schema.optionalKey(
      stringParameter("The `cursor` of the next page. Absent on the last page.")
    ),
    total: Schema.optionalKey(
      Schema.Natural.annotate({ description: "With `total=true`: the matches on all pages." })
    ),
    version: LogIndex
  })

const get = ({ collection, json, name, schema }: Resource): ApiRoute => ({
  method: "GET",
  path: `/collections/${name}/{id}`,
  permissions: permissionsTo("read", name),
  handle: Effect.fnUntraced(function* (exchange) {
    const id = yield* idOf(exchange)
    const found = yield* collection.get(id, {
      ...(yield* decodeRead(exchange)),
      ...(yield* callOptions(exchange))
    })
    if (Option.isNone(found)) return yield* new DocumentNotFound({ collection: name, id })
    // No 304 for `If-None-Match`: a cloud that starts with a new log reuses revisions for other contents.
    const { document, rev } = found.value
    yield* exchange.sendJson(toJson(yield* json.encode(document)), { etag: `"${rev}"` })
  }),
  operation: {
    id: `${name}.get`,
    tag: name,
    summary: "Get a document",
    query: readParameters,
    headers: timeoutHeader,
    responses: { 200: { type: jsonType, schema } }
  }
})

const writeResponse = {
  type: jsonType,
  schema: Schema.Struct({
    id: Schema.String,
    version: LogIndex,
    modified: Schema.Natural
  }).annotate({ identifier: "Written" })
}

const add = ({ auth, collection, json, name, rules }: Resource): ApiRoute => ({
  method: "POST",
  path: `/collections/${name}`,
  permissions: permissionsTo("add", name),
  decode: (body) => json.decodeDocument(body),
  handle: Effect.fnUntraced(function* (exchange, document) {
    yield* rejectQuery(exchange)
    if (exchange.header("if-match") !== undefined)
      return yield* Effect.fail(badRequest("POST takes no If-Match; replace a document with PUT"))
    const { id, modified, version } = yield* Effect.mapError(
      collection.add(document as never, yield* callOptions(exchange)),
      withoutOtherId(auth, exchange.user)
    )
    // The id "changes" is percent-encoded, so that its URL does not match the route of the change stream.
    const location = `${exchange.basePath}/collections/${name}/${id === "changes" ? "%63hanges" : encodeURIComponent(id)}`
    yield* exchange.send(201, jsonType, toJson({ id, version, modified }), {
      location,
      etag: `"${version}"`
    })
  }),
  operation: {
    id: `${name}.add`,
    tag: name,
    summary: "Add a document",
    headers: { ...timeoutHeader, ...idempotencyKeyHeader },
    body: { type: jsonType, schema: describeStored(rules.NewDocument) },
    responses: { 201: writeResponse }
  }
})

const replace = (resource: Resource): ApiRoute => ({
  ...writeById(
    resource,
    "PUT",
    {
      id: "replace",
      summary: "Replace or add a document",
      body: { type: jsonType, schema: describeStored(resource.rules.NewDocument) },
      responses: { 200: writeResponse, 201: writeResponse }
    },
    (_, document, options) =>
      resource.collection.replace(document as never, { upsert: true, ...options })
  ),
  decode: (body, exchange) =>
    Effect.flatMap(idOf(exchange), (id) => resource.json.decodeDocument(body, id))
})

const updateResponse = ({ schema }: Resource) => ({
  type: jsonType,
  schema: Schema.Struct({ ...writeResponse.schema.fields, document: Schema.optionalKey(schema) })
})

const update = (resource: Resource): ApiRoute => ({
  ...writeById(
    resource,
    "PATCH",
    {
      id: "update",
      summary: "Update fields of a document",
      body: { type: jsonType, schema: describeUpdate(resource.rules.definition.document) },
      responses: { 200: updateResponse(resource), 201: updateResponse(resource) }
    },
    // The body holds both the operators and options such as `if`.
    (id, body, options) =>
      Effect.andThen(
        resource.rules.checkWrite({ ...body, id }),
        resource.collection.update(id, body, { ...body, ...options })
      )
  ),
  decode: resource.json.decodeUpdate
})

const remove = (resource: Resource): ApiRoute =>
  writeById(resource, "DELETE", { id: "delete", summary: "Delete a document" }, (id, _, options) =>
    resource.collection.delete(id, options)
  )

/** `document` is present if the write asked for it with `returning`. */
type WriteOutcome = Pick<Written, "matched" | "modified" | "version"> & {
  readonly document?: { readonly _id: string } | undefined
}

/** The write options for `If-Match`: the document must exist and, unless the header is `*`, have `ifRev`. */
interface Precondition {
  readonly upsert?: false
  readonly ifRev?: LogIndex
}

const writeById = (
  { json, name }: Resource,
  method: ApiRoute["method"],
  operation: Pick<Operation, "id" | "summary"> & Partial<Operation>,
  write: (id: string, body: object, options: Precondition) => Effect.Effect<WriteOutcome, Failure>
): ApiRoute => ({
  method,
  path: `/collections/${name}/{id}`,
  permissions: permissionsTo("change", name),
  handle: Effect.fnUntraced(function* (exchange, body) {
    yield* rejectQuery(exchange)
    const id = yield* idOf(exchange)
    const options = { ...(yield* preconditionOf(exchange)), ...(yield* callOptions(exchange)) }
    const { document, matched, modified, version } = yield* Effect.mapError(
      write(id, body as object, options),
      // Without `If-Match` this write would have added the document, so it is the condition that has failed.
      (error) =>
        (method === "PUT" || (Predicate.hasProperty(body, "upsert") && body.upsert === true)) &&
        error instanceof DocumentNotFound
          ? new Problem(412, error.message, { code: error._tag })
          : error
    )
    // If the document is missing, a write without `upsert` has failed with `DocumentNotFound`.
    const wasUpserted = matched === 0
    // The revision of a changed document is the `version` of the write.
    const hasNewRevision = modified > 0 && method !== "DELETE"
    yield* exchange.send(
      wasUpserted ? 201 : 200,
      jsonType,
      toJson({ id, version, modified, document: document && (yield* json.encode(document)) }),
      hasNewRevision ? { etag: `"${version}"` } : {}
    )
  }),
  operation: {
    tag: name,
    headers: {
      "If-Match": stringParameter("Writes only if this is still the document's `ETag`."),
      ...timeoutHeader,
      ...idempotencyKeyHeader
    },
    responses: { 200: writeResponse },
    ...operation,
    id: `${name}.${operation.id}`
  }
})

const idOf = ({ path }: Exchange) =>
  Effect.try({
    try: () => decodeURIComponent(path.split("/").findLast(Boolean)!),
    catch: () => badRequest("the id in the URL must be percent-encoded UTF-8; write % as %25")
  })

/** Parses `If-Match`. A shell may have unquoted the `ETag`. Compression makes it `W/"17"` or `"17-gzip"`. */
const preconditionOf = (exchange: Exchange): Effect.Effect<Precondition, Problem> => {
  if (exchange.header("if-none-match") !== undefined)
    return Effect.fail(
      badRequest("writes take no If-None-Match; POST adds a document only if its _id is free")
    )
  const etag = exchange.header("if-match")
  if (etag === undefined) return Effect.succeed({})
  if (etag === "*") return Effect.succeed({ upsert: false })
  const revText = /^(?:W\/)?"?(\d{1,15})(?:[-;]{1,2}(?:gzip|br|zstd|deflate))*"?$/.exec(etag)?.[1]
  return revText === undefined
    ? Effect.fail(badRequest(`If-Match takes one ETag of the document, like "17", or *`))
    : Effect.succeed({ upsert: false, ifRev: LogIndex.make(Number(revText)) })
}
