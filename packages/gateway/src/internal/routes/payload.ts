/** Decodes the JSON payload of a call, and names each field that does not fit. */
import * as JsonCodec from "@distri/core/rpc/codec/JsonCodec"
import * as Parts from "@distri/core/rpc/codec/Parts"
import type * as Service from "@distri/core/rpc/Service"
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import * as SchemaIssue from "effect/SchemaIssue"
import type { Issue } from "../../GatewayOptions.ts"
import { Problem } from "../http/problem.ts"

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
