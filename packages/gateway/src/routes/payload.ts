/** Decodes the payload of a call from JSON and from its URL, and names each field that does not fit. */
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import * as SchemaAST from "effect/SchemaAST"
import * as SchemaIssue from "effect/SchemaIssue"
import { plainReader } from "@distri/rpc/codec/json/compiledJson"
import * as JsonCodec from "@distri/rpc/codec/json/JsonCodec"
import { InvalidPayload } from "@distri/rpc/request/InvalidPayload"
import * as Parts from "@distri/rpc/codec/values/Parts"
import {
  findDropped,
  refusesUnknownFields,
  strictJsonDecoder
} from "@distri/rpc/service/unknownFields"
import type { HttpRoute } from "@distri/rpc/service/HttpRoute"
import * as Service from "@distri/rpc/service/Service"
import type { Issue } from "../GatewayOptions.ts"
import type { Exchange } from "../http/exchange.ts"
import { Problem } from "../http/problem.ts"
import * as UrlEncoded from "../http/urlEncoded.ts"
import * as UrlFields from "../http/urlFields.ts"

/** A larger body could have a million mistakes, so only its first is reported. */
const allIssuesBytesMax = 16 * 1024
const issuesMax = 20
const messageMaxLength = 200

export const invalidPayload = (
  { _tag: service }: Service.Any,
  issue: string,
  issues?: ReadonlyArray<Issue>
) => {
  const { _tag: code, message } = new InvalidPayload({ service, issue })
  return new Problem(400, message, { code, issues })
}

/** JSON has three numbers as texts, and the schema names only those when it gets another text. */
const reworded = (message: string) =>
  message.replaceAll('Expected "Infinity" | "-Infinity" | "NaN"', "Expected number")

const formatIssues = SchemaIssue.makeFormatterStandardSchemaV1()

const issuesOf = ({ issue }: Schema.SchemaError): ReadonlyArray<Issue> =>
  formatIssues(issue)
    .issues.slice(0, issuesMax)
    .map(({ message, path = [] }) => ({
      path: path.map((key) => (typeof key === "number" ? key : String(key))),
      // Programs put it after the name of the field.
      message:
        message === "Missing key" ? "is required" : reworded(message).slice(0, messageMaxLength)
    }))

/** `fields` replace those of the body. */
export const payloadDecoder = (
  service: Service.Any
): ((data: Uint8Array, fields?: object) => Effect.Effect<unknown, Problem>) => {
  const { payload } = Parts.of(service)
  if (JsonCodec.isBytes(payload)) return (data) => Effect.succeed(data)
  const toProblem = (issue: string, mismatch?: Schema.SchemaError, path?: Issue["path"]) =>
    invalidPayload(
      service,
      reworded(issue),
      path ? [{ path, message: "is not a field" }] : mismatch && issuesOf(mismatch)
    )
  const isStrict = refusesUnknownFields(service)
  const decodeAny = JsonCodec.isVoid(payload)
    ? () => Effect.void
    : JsonCodec.jsonDecoder(payload, toProblem)
  const decodeBody = isStrict ? strictJsonDecoder(payload, toProblem) : decodeAny
  const read = plainReader(payload)
  const accepts = isStrict ? isComplete : undefined
  return (data, fields) => {
    const text = JsonCodec.isVoid(payload) ? undefined : harmlessText(data)
    const value = text === undefined ? undefined : read(text, fields, accepts)
    if (value !== undefined) return Effect.succeed(value)
    // The fields of a form stay tolerant.
    const decode = data === emptyObject ? decodeAny : decodeBody
    return decode({ data, fields, errors: data.length <= allIssuesBytesMax ? "all" : "first" })
  }
}

const isComplete = (json: unknown, value: unknown) => findDropped(json, value) === undefined

const utf8 = new TextDecoder()

/** The text of a body that is too short to exceed a limit, and has neither a number that may be rounded nor bad UTF-8. */
const harmlessText = (data: Uint8Array) => {
  if (data === emptyObject) return "{}"
  if (data.length >= JsonCodec.measuredLengthMin) return undefined
  const text = utf8.decode(data)
  return /[\d.]{16}|\ufffd/.test(text) ? undefined : text
}

export const emptyObject = new TextEncoder().encode("{}")

/**
 * Whether an empty input empties an optional field (GW72). In a `GET` or `DELETE` it is a filter that is not set.
 * It is not set either if a plain service is posted a new record, one with required fields.
 */
const emptiesOptional = (
  service: Service.Any,
  { method, parameters }: HttpRoute,
  fields: UrlFields.Fields
) =>
  method === "POST"
    ? Service.optionsOf(service).kind === "mutation" ||
      Parts.of(service).file !== undefined ||
      fields.has(UrlFields.anyName) ||
      [...fields].every(([name, ast]) => SchemaAST.isOptional(ast) || parameters.includes(name))
    : method === "PUT" || method === "PATCH"

/** The fields in the path, the query string and a form. The path wins, since it names what the request is about. */
export const urlDecoder = (
  service: Service.Any,
  route: HttpRoute,
  fields: UrlFields.Fields,
  isForeign: boolean
) => {
  const segments = route.path.split("/")
  const places = route.parameters.map((name) => [name, segments.indexOf(`{${name}}`)] as const)
  const blanks = UrlFields.blanksOf(
    Parts.of(service).payload,
    emptiesOptional(service, route, fields)
  )
  const isStrict = route.method !== "GET" && !isForeign && refusesUnknownFields(service)
  const unchecked = UrlFields.uncheckedOf(fields)
  const invalid = ({ message, name }: UrlFields.Mistake) =>
    Result.fail(invalidPayload(service, `${name} ${message}`, [{ path: [name], message }]))
  return (
    { path, search }: Exchange,
    form: ReadonlyArray<UrlEncoded.Parameter> | undefined,
    hasBody = true
  ): Result.Result<Record<string, unknown>, Problem> => {
    const query = UrlEncoded.parse(search)
    if (Result.isFailure(query)) return Result.fail(query.failure)
    const values =
      search === "" && form === undefined
        ? Result.succeed({})
        : UrlFields.fromParameters(fields, blanks, {
            form: form ?? [],
            query: query.success,
            hasBody,
            inPath: route.parameters,
            isForeign,
            isStrict: isStrict && form === undefined
          })
    if (Result.isFailure(values)) return invalid(values.failure)
    const all: Record<string, unknown> = form ? { ...unchecked, ...values.success } : values.success
    const parts = places.length === 0 ? [] : path.split("/")
    for (const [name, index] of places) {
      const text = Result.try(() => decodeURIComponent(parts[index]!))
      if (Result.isFailure(text))
        return invalid({ name, message: "must be percent-encoded; write % as %25" })
      const value = UrlFields.valueOf(fields, name, [text.success])
      if (Result.isFailure(value)) return invalid(value.failure)
      all[name] = value.success
    }
    return Result.succeed(all)
  }
}
