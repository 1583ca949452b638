/** Decodes the payload of a call from JSON and from its URL, and names each field that does not fit. */
import * as JsonCodec from "@distri/core/rpc/codec/JsonCodec"
import * as Parts from "@distri/core/rpc/codec/Parts"
import type { HttpRoute } from "@distri/core/rpc/HttpRoute"
import type * as Service from "@distri/core/rpc/Service"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import type * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import type { Issue } from "../../GatewayOptions.ts"
import type { Exchange } from "../http/exchange.ts"
import { Problem } from "../http/problem.ts"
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
  const { _tag: code, message } = new JsonCodec.InvalidPayload({ service, issue })
  return new Problem(400, message, { code, issues })
}

const formatIssues = SchemaIssue.makeFormatterStandardSchemaV1()

const issuesOf = ({ issue }: Schema.SchemaError): ReadonlyArray<Issue> =>
  formatIssues(issue)
    .issues.slice(0, issuesMax)
    .map(({ message, path = [] }) => ({
      path: path.map((key) => (typeof key === "number" ? key : String(key))),
      message: message.slice(0, messageMaxLength)
    }))

/** `fields` replace those of the body. */
export const payloadDecoder = (
  service: Service.Any
): ((data: Uint8Array, fields?: object) => Effect.Effect<unknown, Problem>) => {
  const { payload } = Parts.of(service)
  if (JsonCodec.isBytes(payload)) return (data) => Effect.succeed(data)
  if (JsonCodec.isVoid(payload)) return () => Effect.void
  const decode = JsonCodec.jsonDecoder(payload, (issue, mismatch) =>
    invalidPayload(service, issue, mismatch && issuesOf(mismatch))
  )
  return (data, fields) =>
    decode({ data, fields, errors: data.length <= allIssuesBytesMax ? "all" : "first" })
}

export const emptyObject = new TextEncoder().encode("{}")

/** The fields in the path and in the query string. The path wins, since it names what the request is about. */
export const urlDecoder = (
  service: Service.Any,
  route: Pick<HttpRoute, "path" | "parameters">,
  fields: UrlFields.Fields
) => {
  const segments = route.path.split("/")
  const places = route.parameters.map((name) => [name, segments.indexOf(`{${name}}`)] as const)
  const invalid = ({ message, name }: { readonly name: string; readonly message: string }) =>
    invalidPayload(service, `${name} ${message}`, [{ path: [name], message }])
  return ({ path, search }: Exchange, form = "") => {
    const query = `${search.slice(1)}&${form}`
    const values = query === "&" ? Result.succeed({}) : UrlFields.fromQuery(fields, query)
    if (Result.isFailure(values)) return Result.fail(invalid(values.failure))
    const all: Record<string, unknown> = values.success
    const parts = path.split("/")
    for (const [name, index] of places) {
      const text = Result.try(() => decodeURIComponent(parts[index]!))
      if (Result.isFailure(text))
        return Result.fail(invalid({ name, message: "must be percent-encoded; write % as %25" }))
      all[name] = UrlFields.valueOf(fields.get(name)!, [text.success])
    }
    return Result.succeed(all)
  }
}
