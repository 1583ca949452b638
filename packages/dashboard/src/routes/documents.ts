/** The routes that show and change one document, and tell the page of the program's schemas. */
import type { Client } from "@distri/core/Client"
import { audit } from "@distri/features/node/audit"
import { ListReferences, UpgradeDocuments } from "@distri/features/upgrades/DataServices"
import {
  checkDocuments,
  editDocument,
  fetchShapes,
  ifAvailable
} from "@distri/core/operator/editing"
import { describeEdit, type Edit } from "@distri/features/admin/services/EditServices"
import { ReadFile } from "@distri/functions/files/ReadFile"
import { decodeUtf8 } from "@distri/rpc/codec/json/JsonCodec"
import { OperatorName } from "@distri/core/operator/operatorName"
import { readHistory, withoutTriggers } from "@distri/core/operator/triggers"
import {
  badRequest,
  bytesType,
  type Exchange,
  Problem,
  queryDecoder,
  type Route
} from "@distri/gateway/Http"
import { FieldsSchema } from "@distri/store/command/Command"
import { LogIndex } from "@distri/store/value/LogIndex"
import * as Packed from "@distri/store/value/Packed"
import type { Fields } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { parseObject, stringify } from "../protocol/documentJson.ts"
import { isSecret, mask, refuseSecrets } from "../protocol/secrets.ts"
import { type Allowed, requireEdits } from "./allowed.ts"
import { readingRoute } from "./readingRoute.ts"

export const documentRoutes = (
  client: Client["Service"],
  allowed: Allowed
): ReadonlyArray<Route> => [
  readingRoute("shapes", (exchange) => sendShapes(client, exchange)),
  readingRoute("document", (exchange) => sendDocument(client, exchange)),
  readingRoute("history", (exchange) => sendHistory(client, exchange)),
  readingRoute("file", (exchange) => sendFile(client, exchange)),
  {
    method: "POST",
    path: "/api/edit",
    permissions: [],
    handle: (exchange) => Effect.andThen(requireEdits(allowed), edit(client, exchange))
  }
]

const sendShapes = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const listing = client.call(ListReferences, undefined)
  const references = (yield* ifAvailable(client, ListReferences, listing)) ?? []
  yield* exchange.sendJson(JSON.stringify({ ...(yield* fetchShapes(client)), references }))
})

const decodeTarget = queryDecoder({ collection: Schema.String, id: Schema.String })

const sendDocument = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const { collection = "", id = "" } = yield* decodeTarget(exchange)
  const found = yield* client.documents.get(collection, id, { consistency: "session" })
  if (Option.isNone(found))
    return yield* Effect.fail(new Problem(404, `"${collection}" has no document "${id}"`))
  const document = yield* asProgramReads(client, collection, found.value.document)
  const [misfit] = yield* checkDocuments(client, collection, [document])
  yield* exchange.sendJson(
    stringify({
      document: mask(collection, document),
      rev: found.value.rev,
      issues: misfit?.issues ?? [],
      secrets: Object.keys(document).filter((field) => isSecret(collection, field))
    })
  )
})

const decodeHistory = queryDecoder({
  collection: Schema.String,
  id: Schema.String,
  limit: Schema.Natural
})

/** A deleted document has a history too. */
const sendHistory = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const { collection = "", id: documentId = "", limit = 20 } = yield* decodeHistory(exchange)
  const found = yield* readHistory(client, collection, { documentId }, limit + 1)
  const [entries, hasMore] = [found?.slice(0, limit) ?? null, (found?.length ?? 0) > limit]
  yield* exchange.sendJson(JSON.stringify({ entries, hasMore }))
})

const asProgramReads = Effect.fnUntraced(function* (
  client: Client["Service"],
  collection: string,
  stored: Fields
) {
  const upgrading = client.call(UpgradeDocuments, {
    collection,
    documents: Packed.encode([stored])
  })
  const packed = yield* ifAvailable(client, UpgradeDocuments, upgrading)
  const decoded = packed && Packed.decode(packed)
  return decoded?._tag === "Value" ? (decoded.value as ReadonlyArray<Fields>)[0]! : stored
})

const decodeFile = queryDecoder({
  fileId: ReadFile.payloadSchema.fields.fileId,
  size: Schema.Natural
})

/** Its sender has chosen its type and content, so it is never a page. */
const sendFile = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const { fileId, size } = yield* decodeFile(exchange)
  if (fileId === undefined || size === undefined)
    return yield* Effect.fail(badRequest("give the parameters fileId and size"))
  yield* exchange.sendStream(
    bytesType,
    client.stream(ReadFile, { fileId, start: 0, end: size }),
    () => ({ "content-type": bytesType, "content-disposition": "attachment" })
  )
})

const target = { collection: Schema.String, unchecked: Schema.optionalKey(Schema.Boolean) }
/** A change needs the revision that the user has seen. */
const seen = { ...target, id: Schema.String, rev: LogIndex }

const EditRequest = Schema.Union([
  Schema.TaggedStruct("add", { ...target, document: FieldsSchema }),
  Schema.TaggedStruct("update", { ...seen, set: FieldsSchema, unset: Schema.Array(Schema.String) }),
  Schema.TaggedStruct("delete", seen)
])
export type EditRequest = typeof EditRequest.Type

const readRequest = (exchange: Exchange) =>
  Effect.flatMap(exchange.body.read(), (bytes) =>
    decodeUtf8(bytes).pipe(
      Effect.flatMap(parseObject),
      Effect.flatMap((fields) =>
        Schema.decodeUnknownEffect(Schema.toType(EditRequest))(fields, {
          onExcessProperty: "error"
        })
      ),
      Effect.mapError((issue) => badRequest(`the edit is invalid: ${String(issue)}`)),
      (decoder) => exchange.body.decode(decoder)
    )
  )

const toEdit = (request: EditRequest): Edit => {
  const { collection } = request
  if (request._tag === "add") return { _tag: "AddDocument", collection, document: request.document }
  const byId = { collection, id: request.id, ifRev: request.rev }
  return request._tag === "delete"
    ? { _tag: "DeleteDocument", ...byId }
    : { _tag: "UpdateDocument", ...byId, set: request.set, unset: request.unset }
}

const fieldsOf = (request: EditRequest) => {
  if (request._tag === "add") return Object.keys(request.document)
  return request._tag === "update" ? [...Object.keys(request.set), ...request.unset] : []
}

const edit = Effect.fnUntraced(function* (client: Client["Service"], exchange: Exchange) {
  const request = yield* readRequest(exchange)
  yield* refuseSecrets(request.collection, fieldsOf(request))
  const operation = toEdit(request)
  const unchecked = request.unchecked === true
  const writer = unchecked ? yield* withoutTriggers(client) : client
  const id = yield* editDocument(writer, operation, { unchecked }).pipe(
    Effect.provideService(OperatorName, (yield* OperatorName) ?? "dashboard"),
    Effect.flatMap(({ isLogged, written }) => {
      const id = "id" in operation ? operation.id : written.id!
      return Effect.as(isLogged ? Effect.void : audit(describeEdit(operation, id)), id)
    }),
    // A page that closes must not keep a write from the log.
    Effect.uninterruptible,
    Effect.catchTag("DocumentMisfit", ({ _tag, issues, message }) =>
      Effect.fail(new Problem(422, message, { code: _tag, issues }))
    )
  )
  yield* exchange.sendJson(JSON.stringify({ id }))
})
