/** Reads the headers and query parameters that several routes share. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import { scopedKey } from "../auth.ts"
import type { Exchange } from "./exchange.ts"
import { badRequest, type Problem } from "./problem.ts"
import type { ParameterSchemas } from "./route.ts"
import * as UrlEncoded from "./urlEncoded.ts"

/** The schema of a string parameter or header, with its description for the OpenAPI document. */
export const stringParameter = (description: string) => Schema.String.annotate({ description })

export const timeoutHeader = {
  "Request-Timeout": stringParameter("The deadline, such as `2s` or `500ms`.")
}
export const idempotencyKeyHeader = {
  "Idempotency-Key": stringParameter("Requests with the same key take effect once.")
}

/** The `decode` of a route without a body. A filter or condition in a body must not be silently ignored. */
export const rejectBody = (body: Uint8Array, { request }: Exchange): Effect.Effect<void, Problem> =>
  body.length === 0
    ? Effect.void
    : Effect.fail(
        badRequest(
          `${request.method} takes no body; send a query in the URL (curl -G), and a condition as If-Match`
        )
      )

interface CallOptions {
  timeout?: number
  idempotencyKey?: string
}

const unitMs: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000 }

/** Reads `Idempotency-Key` and `Request-Timeout`. A timeout without a unit is in seconds. */
export const callOptions = (exchange: Exchange): Effect.Effect<CallOptions, Problem> => {
  const options: CallOptions = {}
  const idempotencyKey = exchange.header("idempotency-key")
  if (idempotencyKey) options.idempotencyKey = scopedKey(exchange.user, idempotencyKey)
  const timeout = exchange.header("request-timeout")
  if (!timeout) return Effect.succeed(options)
  const [, amount, unit = "s"] = /^([\d.]+) ?(ms|s|m)?$/.exec(timeout) ?? []
  const timeoutMs = Number(amount) * unitMs[unit]!
  if (Number.isNaN(timeoutMs) || timeoutMs <= 0)
    return Effect.fail(
      badRequest(`Request-Timeout is a duration like 2s or 500ms, not "${timeout}"`)
    )
  options.timeout = timeoutMs
  return Effect.succeed(options)
}

/**
 * Returns a decoder for a query string. An unknown or repeated parameter is an error, because ignoring a
 * misspelled filter would return the wrong documents. An empty value counts as absent.
 */
export const queryDecoder = <P extends ParameterSchemas>(parameters: P) => {
  type Query = { readonly [Name in keyof P]?: P[Name]["Type"] }
  const names = Object.keys(parameters)
  const fields = Object.fromEntries(
    names.map((name) => [name, Schema.optionalKey(parameters[name]!)])
  )
  const decode = Schema.decodeUnknownEffect(
    Schema.toCodecStringTree(Schema.Struct(fields)) as unknown as Schema.Codec<Query, unknown>
  )
  return ({ search }: Exchange): Effect.Effect<Query, Problem> => {
    const given: Record<string, string> = {}
    const query = UrlEncoded.parse(search)
    if (query._tag === "Failure") return Effect.fail(query.failure)
    for (const [name, value] of query.success) {
      if (!names.includes(name))
        return Effect.fail(
          badRequest(
            `"${name}" is not a parameter of this route, which takes ${names.join(", ") || "none"}`
          )
        )
      if (Object.hasOwn(given, name))
        return Effect.fail(badRequest(`the parameter ${name} is given twice`))
      if (value !== "") given[name] = value
    }
    return Effect.mapError(decode(given), ({ message }) => badRequest(message))
  }
}
