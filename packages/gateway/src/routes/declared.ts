/** Serves a service at the route of its option `http`. Path, query string and body make its payload. */
import type { Client } from "@distri/core/Client"
import { compiledJson } from "@distri/rpc/codec/json/compiledJson"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import * as Parts from "@distri/rpc/codec/values/Parts"
import type { HttpRoute } from "@distri/rpc/service/HttpRoute"
import * as Service from "@distri/rpc/service/Service"
import * as Array from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import type { Exchange } from "../http/exchange.ts"
import * as MediaType from "../http/mediaType.ts"
import type { ApiRoute, Operation, Route } from "../http/route.ts"
import { shapeOf } from "../http/router.ts"
import * as UrlEncoded from "../http/urlEncoded.ts"
import * as UrlFields from "../http/urlFields.ts"
import type { Deployment } from "../http/deployment.ts"
import { emptyObject, invalidPayload, payloadDecoder, urlDecoder } from "./payload.ts"
import { isOctetStream, serviceRoute, statusOf } from "./services.ts"
import { describeUpload, fieldsBesideFile, uploadReceiver } from "./upload.ts"

export const declaredRoutes = (
  client: Client["Service"],
  { basePath, crossSiteForms, forwardHeaders, services }: Deployment
): ReadonlyArray<ApiRoute> =>
  services.flatMap((service) => {
    const { http, user } = Service.optionsOf(service)
    if (http === undefined) return []
    const { file, output, payload, success } = Parts.of(service)
    const fields = file
      ? fieldsBesideFile(service)
      : JsonCodec.isVoid(payload)
        ? new Map()
        : UrlFields.fieldsOf(payload)
    const issue = findIssue(service, http, fields, basePath)
    if (issue !== undefined) throw new TypeError(`${titleOf(service._tag, http)} ${issue}`)
    for (const schema of user ? [payload, user.schema] : [payload]) compiledJson(schema)
    const status = statusOf((output ?? success).ast)
    const call = serviceRoute(client, service, forwardHeaders, status, http.method === "GET")
    const isForeign = crossSiteForms.lists(http)
    return {
      ...call,
      ...http,
      ...(file
        ? { receive: uploadReceiver(service, file, http, isForeign) }
        : {
            decode: fields
              ? decoderOf(service, http, fields, isForeign, call.decode!)
              : wholeBodyDecoder(service, call.decode!)
          }),
      operation: {
        ...call.operation,
        ...(fields && describeFields(http, fields, call.operation)),
        ...(file && describeUpload(service, file, http)),
        id: service._tag,
        tag: http.path.split("/").find((each) => !/^(?:api|v\d+|\{.*|)$/.test(each)) ?? "routes",
        summary: service._tag
      }
    }
  })

const titleOf = (name: string, { method, path }: Pick<Route, "method" | "path">) =>
  `the route "${method} ${path.replaceAll(/\{(\w+)\}/g, ":$1")}" of ${name}`

const hasBody = ({ method }: HttpRoute) => method !== "GET" && method !== "DELETE"

/** Why the gateway cannot serve `service` at `route`. */
const findIssue = (
  service: Service.Any,
  route: HttpRoute,
  fields: UrlFields.Fields | undefined,
  basePath: string
) => {
  const { file, input, output, success } = Parts.of(service)
  const status = statusOf((output ?? success).ast) ?? 200
  if (basePath !== "" && `${route.path}/`.startsWith(`${basePath}/`))
    return `repeats the option basePath, which the gateway puts before every route; remove one of the two`
  if (route.method === "GET" && Service.optionsOf(service).kind === "mutation")
    return "would let a link or a crawler write; give a mutation POST, PUT, PATCH or DELETE"
  if (input && !file)
    return "cannot take a Service.input, which needs the WebSocket; for an upload, use Service.file()"
  if (file && !hasBody(route)) return "has no body for its file; give it POST, PUT or PATCH"
  if (output ? status !== 200 : !(status >= 200 && status <= 203))
    return `cannot answer with the httpApiStatus ${status}: a result has 200 to 203, and a stream 200`
  if (fields === undefined)
    return route.parameters.length === 0 && hasBody(route)
      ? undefined
      : "fills the payload's fields by their names; make the payload a Schema.Struct"
  const missing = route.parameters.find((name) => !fields.has(name))
  if (missing !== undefined)
    return `has the parameter :${missing}, which is no field of its payload (${[...fields.keys()].join(", ")})`
  const inUrl = hasBody(route) ? route.parameters : [...fields.keys()]
  const nested = inUrl.find((name) => !UrlFields.fitsUrl(fields.get(name)!))
  return nested && `cannot take the field ${nested} in a URL; flatten it, or send it in a POST`
}

/** Refuses a declared route that a request, or OpenAPI, could not tell from another. */
export const checkDistinct = (declared: ReadonlyArray<ApiRoute>, others: ReadonlyArray<Route>) => {
  const byShape = Array.groupBy<Route, string>([...declared, ...others], shapeOf)
  for (const route of declared)
    for (const other of byShape[shapeOf(route)]!) {
      if (other === route || (other.method !== route.method && other.path === route.path)) continue
      const owner = declared.find((each) => each === other)?.operation.id ?? "the gateway"
      const cure = other.method === route.method ? "change one" : "name their parameters alike"
      throw new TypeError(
        `${titleOf(route.operation.id, route)} collides with ${titleOf(owner, other)}; ${cure}`
      )
    }
}

/** Quoted JSON, XML, or a text without any `=`. */
const noForm = /^\s*(?:[[{"'`<]|%7b)|^[^=]+$/i

/** `curl -d` gives any body the type of a form, so the body itself decides. What is no form has to be JSON. */
const formIn = (body: Uint8Array, exchange: Exchange) => {
  const type = exchange.header("content-type") ?? ""
  if (!/^application\/x-www-form-urlencoded/i.test(type)) return
  const source = Buffer.from(body)
    .toString("latin1")
    .replace(/^\xef\xbb\xbf/, "")
  const charset = MediaType.parse(type)?.params.get("charset") ?? undefined
  return noForm.test(source) ? undefined : UrlEncoded.parse(source, UrlEncoded.textDecoder(charset))
}

type Decode = NonNullable<Route["decode"]>

const wholeBodyDecoder = (service: Service.Any, decode: Decode) => {
  const takesNoForm = invalidPayload(
    service,
    "a form cannot fill this payload; send JSON, or make it a Schema.Struct or Schema.Record"
  )
  return (body: Uint8Array, exchange: Exchange) =>
    Effect.mapError(decode(body, exchange), (problem) =>
      body.length > 0 && formIn(body, exchange) ? takesNoForm : problem
    )
}

const decoderOf = (
  service: Service.Any,
  route: HttpRoute,
  fields: UrlFields.Fields,
  isForeign: boolean,
  decodeWhole: Decode
) => {
  const decodeUrl = urlDecoder(service, route, fields, isForeign)
  const decode = payloadDecoder(service)
  const takesBytes = fields.has(UrlFields.anyName) && route.parameters.length === 0
  return (body: Uint8Array, exchange: Exchange) => {
    // The option `bytes` may make a record.
    if (takesBytes && isOctetStream(exchange.header("content-type")))
      return decodeWhole(body, exchange)
    const isEmpty = body.length === 0
    // Some clients give every request the type of a form.
    const form = isEmpty && !hasBody(route) ? undefined : formIn(body, exchange)
    const values = form
      ? Result.flatMap(form, (given) => decodeUrl(exchange, given, !isEmpty))
      : decodeUrl(exchange, undefined, !isEmpty)
    return Result.isFailure(values)
      ? Effect.fail(values.failure)
      : decode(form || isEmpty ? emptyObject : body, values.success)
  }
}

/** For OpenAPI. The fields outside the path are in the body, or in the query string if there is none. */
const describeFields = (
  route: HttpRoute,
  fields: UrlFields.Fields,
  { body }: Operation
): Partial<Operation> => {
  const schemasOf = (names: ReadonlyArray<string>) =>
    Object.fromEntries(names.map((name) => [name, Schema.make<Schema.Top>(fields.get(name)!)]))
  const rest = [...fields.keys()].filter(
    (name) => name !== UrlFields.anyName && !route.parameters.includes(name)
  )
  const path = schemasOf(route.parameters)
  if (fields.has(UrlFields.anyName) && hasBody(route)) return { path }
  if (rest.length === 0) return { path, body: undefined }
  if (hasBody(route))
    return rest.length === fields.size
      ? {}
      : { path, body: { ...body!, schema: Schema.Struct(schemasOf(rest)) } }
  const required = rest.filter((name) => !SchemaAST.isOptional(fields.get(name)!))
  return { path, query: schemasOf(rest), required, body: undefined }
}
