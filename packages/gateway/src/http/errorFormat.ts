/** Applies the option `errors` to the failures that a gateway sends. */
import * as Options from "@distri/rpc/base/Options"
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"
import type { ErrorFormat } from "../GatewayOptions.ts"
import { jsonType } from "./exchange.ts"
import { type ErrorResponse, Problem } from "./problem.ts"

export const table: Options.Table<ErrorFormat> = {
  format: Options.callback,
  schema: (value) => Schema.isSchema(value) || "a schema",
  invalidStatus: (value) => value === 400 || value === 422 || "400 or 422"
}

export type Format = (problem: Problem) => Effect.Effect<ErrorResponse>

export const make = ({ format, invalidStatus = 400, schema }: ErrorFormat = {}): Format => {
  if (schema !== undefined && format === undefined)
    throw new TypeError("errors.schema describes what errors.format returns; add that function")
  return (given) => {
    const { code, detail, error, issues } = given.details
    const problem =
      given.status === 400 && invalidStatus !== 400
        ? new Problem(invalidStatus, detail, { code, error, issues, headers: given.headers })
        : given
    if (format === undefined) return Effect.succeed(problem)
    return Effect.try(() => toJson(format(problem.details))).pipe(
      Effect.map((json) => ({ ...problem, json, type: jsonType })),
      Effect.catch(({ cause }) =>
        Effect.as(Effect.logError("the gateway's errors.format failed", cause), problem)
      )
    )
  }
}

const toJson = (body: unknown) => {
  if (body === undefined || body instanceof Promise || Effect.isEffect(body))
    throw new TypeError("it must return the body at once, as a value for JSON.stringify")
  return JSON.stringify(body)
}
