/**
 * Serves `POST /call/NAME`. Request and response are JSON, or bytes where the schema is `Uint8Array` or
 * where `Content-Type` or `Accept` asks for bytes. A result that is a stream of JSON items is always sent as
 * Server-Sent Events, and closed by an `end` event.
 */
import { ServiceError } from "@distri/rpc/calls/CallError"
import type { Client } from "@distri/core/Client"
import { FileNotFound, type StoredFile } from "@distri/database/protocol/StoredFile"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import * as JsonResult from "@distri/rpc/wire/JsonResult"
import * as Parts from "@distri/rpc/codec/values/Parts"
import { bytesDecoderOf } from "@distri/rpc/service/unknownFields"
import { plainJson } from "@distri/rpc/codec/json/plainJson"
import { addressHeader } from "@distri/rpc/service/Limit"
import * as Service from "@distri/rpc/service/Service"
import type * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as Stream from "effect/Stream"
import { contextFor, keyIssue, selectHeaders } from "../auth.ts"
import { isCallError } from "../callErrors.ts"
import { bytesType, event, eventsType, type Exchange, jsonType } from "../http/exchange.ts"
import {
  callOptions,
  idempotencyKeyHeader,
  stringParameter,
  timeoutHeader
} from "../http/parameters.ts"
import {
  badRequest,
  type CloudError,
  type Failure,
  Problem,
  problemMediaType
} from "../http/problem.ts"
import type { ApiRoute, Content } from "../http/route.ts"
import * as UrlEncoded from "../http/urlEncoded.ts"
import { isFilePart, sendFile } from "./download.ts"
import { invalidPayload, payloadDecoder } from "./payload.ts"
import { isDownload, sendStoredFile } from "./storedFile.ts"
import { describeUpload, uploadReceiver } from "./upload.ts"

/** `status` is that of a success, if it is not 200 or 204. `isGet`: a `StoredFile` is answered with its bytes. */
export const serviceRoute = (
  client: Client["Service"],
  service: Service.Any,
  forwardHeaders: ReadonlyArray<string>,
  status?: number,
  isGet = false
): ApiRoute => {
  const name = service._tag
  const { error: errorSchema, file, input: inputItem, payload } = Parts.of(service)
  const { http, isUserOptional = false, repeat, user } = Service.optionsOf(service)
  const errorGroups = groupErrorsByStatus(errorSchema)
  const [responder, responseContent] = responseOf(Parts.of(service), isGet)
  const call = responder(client, service, failureMapper(errorGroups), status)
  const respond: typeof call = (exchange, body) => {
    const issue = keyIssue(service, exchange.user, exchange.header("idempotency-key"))
    return issue === undefined ? call(exchange, body) : Effect.fail(badRequest(issue))
  }
  const webSocketHint =
    inputItem &&
    !file &&
    `${name} takes a stream; call it with GatewayClient, over the WebSocket, or declare an upload with Service.file()`
  return {
    method: "POST",
    path: `/call/${name.split("/").map(encodeURIComponent).join("/")}`,
    permissions: [{ action: "call", name }],
    admitsGuests: isUserOptional,
    ...(file
      ? { receive: uploadReceiver(service, file) }
      : {
          decode: webSocketHint
            ? () => Effect.fail(new Problem(501, webSocketHint))
            : bodyDecoder(service)
        }),
    handle:
      user === undefined && forwardHeaders.length === 0
        ? respond
        : (exchange, body) => {
            const names = exchange.isCrossSite
              ? forwardHeaders.filter((each) => each === addressHeader)
              : forwardHeaders
            const headers = selectHeaders(names, exchange.request.headers)
            return Effect.updateContext(
              respond(exchange, body),
              (context: Context.Context<never>) =>
                contextFor(service, exchange.user, headers, context)
            )
          },
    operation: {
      id: http ? `call${name}` : name,
      tag: "services",
      summary: webSocketHint || `Call ${name}`,
      headers: {
        ...timeoutHeader,
        ...(repeat === "keyed" && idempotencyKeyHeader),
        ...describeHeaders(forwardHeaders)
      },
      ...(file ? describeUpload(service, file) : { body: contentOf(payload) }),
      responses: webSocketHint
        ? { 501: { type: problemMediaType } }
        : { [status ?? (responseContent ? 200 : 204)]: responseContent, ...errorResponses(service) }
    }
  }
}

/**
 * The service's `bytes` option turns a binary body into the payload. It also gets the query's values,
 * `?param=a&param=b` as ["a", "b"], and decides what they mean.
 */
const bodyDecoder = (service: Service.Any): NonNullable<ApiRoute["decode"]> => {
  const decodeBytes = bytesDecoderOf(service)
  const decodeJson = payloadDecoder(service)
  return (body, exchange) => {
    const isBytes = isOctetStream(exchange.header("content-type"))
    const query = UrlEncoded.parse(exchange.search)
    if (query._tag === "Failure") return Effect.fail(query.failure)
    if (query.success.some(([name]) => !isBytes || name !== "param"))
      return Effect.fail(unexpectedQuery)
    const params = query.success.map(([, text]) => text)
    return isBytes
      ? Effect.mapErrorEager(decodeBytes(body, params), (issue) => invalidPayload(service, issue))
      : decodeJson(body)
  }
}

/** For OpenAPI: the errors of a service and of its middleware, and the refusals by its user and limit. */
export const errorResponses = (service: Service.Any): Record<number, Content> => ({
  ...(Service.optionsOf(service).user &&
    !Service.optionsOf(service).isUserOptional && { 403: { type: problemMediaType } }),
  ...(Parts.of(service).file && { 413: { type: problemMediaType } }),
  ...(Service.optionsOf(service).limit && { 429: { type: problemMediaType } }),
  ...Object.fromEntries(
    groupErrorsByStatus(Parts.of(service).error).map(({ schema, status }) => [
      status,
      { type: problemMediaType, schema }
    ])
  )
})

export const describeHeaders = (names: ReadonlyArray<string>) =>
  Object.fromEntries(
    names
      .filter((name) => name !== addressHeader)
      .map((name) => [name, stringParameter("Passed on to the service.")])
  )

/** Whether the first media type of a header is `bytesType`. */
export const isOctetStream = (header = "") => /^application\/octet-stream *(?:[;,]|$)/i.test(header)

const wantsBytes = (exchange: Exchange) => isOctetStream(exchange.header("accept"))

const unexpectedQuery = badRequest(
  `a call takes its payload in the body; the only query parameter is param, with Content-Type: ${bytesType}`
)

/** The content type and schema of a body. Undefined if there is no body; an event stream always has one. */
const contentOf = (schema: Schema.Top, type = jsonType): Content | undefined => {
  if (JsonCodec.isBytes(schema)) return { type: bytesType }
  if (type === eventsType && isFilePart(schema)) return { type: "*/*" }
  return JsonCodec.isVoid(schema) && type === jsonType ? undefined : { type, schema }
}

/** The client has decoded the values with this schema, so a failure to encode them is a defect. */
export const jsonEncoder = (schema: Schema.Top) => {
  const encode = plainJson(schema)
  return (value: unknown) => Effect.catchEager(encode(value), Effect.die)
}

type Responder = (
  client: Client["Service"],
  service: Service.Any,
  onFailure: (error: unknown) => Effect.Effect<never, Failure>,
  status: number | undefined
) => ApiRoute["handle"]

const responseOf = (
  { output, success }: Parts.Parts,
  isGet: boolean
): [Responder, Content | undefined] => {
  if (output) return [streamResponder, contentOf(output, eventsType)]
  return isGet && isDownload(success)
    ? [fileResponder, { type: "*/*" }]
    : [resultResponder, contentOf(success)]
}

const fileResponder: Responder = (client, service, onFailure) =>
  Effect.fnUntraced(function* (exchange, payload) {
    const options = yield* callOptions(exchange)
    const result = yield* client.call(service, payload, options).pipe(Effect.catch(onFailure))
    const file = Option.isOption(result) ? Option.getOrNull(result) : result
    if (!file) return yield* new FileNotFound()
    yield* sendStoredFile(client, exchange, file as StoredFile)
  })

const resultResponder: Responder = (client, service, onFailure, status) => {
  const { file, success } = Parts.of(service)
  const type = contentOf(success)?.type
  const toJson = jsonEncoder(success)
  const { bytes, http } = Service.optionsOf(service)
  const passesOn = type === jsonType && (http !== undefined || JsonResult.isVerbatim(service))
  let asJson: object | undefined
  const send = (exchange: Exchange, value: unknown) => {
    if (value instanceof JsonResult.JsonResult)
      return exchange.send(status ?? 200, jsonType, value.bytes)
    if (type === undefined)
      return status ? exchange.send(status, "text/plain", "") : exchange.sendEmpty()
    return type === bytesType || wantsBytes(exchange)
      ? Effect.flatMap(Effect.orDie(bytes.encode(value)), (body) =>
          exchange.send(status ?? 200, bytesType, body)
        )
      : Effect.flatMapEager(toJson(value), (json) => exchange.send(status ?? 200, jsonType, json))
  }
  const optionsOf = callOptionsFor(service)
  const respond: ApiRoute["handle"] = (exchange, payload) =>
    Effect.flatMapEager(optionsOf(exchange), (given) => {
      const options =
        passesOn && !wantsBytes(exchange)
          ? { ...(asJson ??= JsonResult.callOptionsOf(service)), ...given }
          : given
      return Effect.matchEffect(client.call(service, payload, options), {
        onFailure,
        onSuccess: (value) => send(exchange, value)
      })
    })
  return file ? (exchange, payload) => exchange.holdOpen(respond(exchange, payload)) : respond
}

/** An upload waits longer for its handler than for its client, so that a pause of the client is status 408. */
const callOptionsFor = (service: Service.Any): typeof callOptions =>
  Parts.of(service).file
    ? (exchange) => Effect.map(callOptions(exchange), (given) => ({ timeout: 60_000, ...given }))
    : callOptions

/**
 * `streamResponder` casts every stream to this type, which is correct only for a byte stream. The cast is
 * safe, because the items of other streams go only to `toEvent`, which takes `unknown`.
 */
type Items = Stream.Stream<Uint8Array, unknown>

const streamResponder: Responder = (client, service, onFailure) => {
  const item = Parts.of(service).output!
  const toJson = jsonEncoder(item)
  const toEvent = (value: unknown) => Effect.map(toJson(value), (json) => event(json))
  const optionsOf = callOptionsFor(service)
  return Effect.fnUntraced(function* (exchange, payload) {
    const options = yield* optionsOf(exchange)
    const items = (client.stream(service as Service.AnyStreaming, payload, options) as Items).pipe(
      Stream.catch((error) => Stream.fromEffect(onFailure(error)))
    )
    if (JsonCodec.isBytes(item)) return yield* exchange.sendStream(bytesType, items)
    if (isFilePart(item)) return yield* sendFile(exchange, items)
    const events = Stream.mapArrayEffect(items, (batch) => Effect.forEach(batch, toEvent))
    yield* exchange.sendStream(
      eventsType,
      Stream.concat(events, Stream.make(event("null", { name: "end" })))
    )
  })
}

/** The annotation `httpApiStatus` of a schema. */
export const statusOf = (ast: SchemaAST.AST): number | undefined => {
  const status =
    SchemaAST.resolve(ast)?.["httpApiStatus"] ?? ast.context?.annotations?.["httpApiStatus"]
  return status === undefined ? undefined : Number(status)
}

/** Groups the typed errors of a service by their `httpApiStatus` annotation. Default: 422. */
export const groupErrorsByStatus = (errorSchema: Schema.Top) => {
  const schemasByStatus = new Map<number, Array<Schema.Top>>()
  const visit = (ast: SchemaAST.AST, inherited: number): void => {
    const status = statusOf(ast) ?? inherited
    if (ast._tag === "Union" && ast.encoding === undefined)
      for (const type of ast.types) visit(type, status)
    else if (ast._tag !== "Never")
      schemasByStatus.set(status, [...(schemasByStatus.get(status) ?? []), Schema.make(ast)])
  }
  visit(errorSchema.ast, 422)
  return Array.from(schemasByStatus, ([status, schemas]) => ({
    status,
    schema: Schema.Union(schemas)
  }))
}

/** Turns a typed error of the service into a `Problem` with its status. A `CallError` passes unchanged. */
export const failureMapper =
  (errorGroups: ReturnType<typeof groupErrorsByStatus>) =>
  (error: unknown): Effect.Effect<never, Failure> => {
    // A `Problem` is the failure of an upload's body.
    if (isCallError(error) || error instanceof Problem) return Effect.fail(error)
    // The error of a middleware that the nodes have, and the gateway's definition of the service lacks.
    if (error instanceof ServiceError)
      return Effect.fail(new Problem(422, error.message, { code: error._tag, error: error.error }))
    const { schema, status } = errorGroups.find(({ schema }) => Schema.is(schema)(error))!
    const { _tag: code = "ServiceError", message } = Object(error) as Partial<CloudError>
    return Effect.flatMap(jsonEncoder(schema)(error), (json) =>
      Effect.fail(new Problem(status, String(message || json), { code, error: JSON.parse(json) }))
    )
  }
