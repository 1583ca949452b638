/** Reports the results of a handler that its schemas reject, or cannot encode in full. */
import * as Exit from "effect/Exit"
import type * as Schema from "effect/Schema"
import { type LossCheck, lossCheckOf } from "../codec/json/jsonLoss.ts"
import type * as Service from "../service/Service.ts"
import { errorAtHandler } from "../service/handlerPlace.ts"

/** Explains that a handler ended with a `value` that its schema does not allow. */
export const toSchemaViolation =
  (service: Service.Any, schema: "success" | "error", value: unknown) => (issue: unknown) => {
    const detail =
      schema === "error"
        ? // The caller never receives this error, so include it in the log.
          `has to catch or declare "${String(value)}", which`
        : `ended with ${value === undefined ? "undefined, which" : "a value that"}`
    const message = `the handler of ${service._tag} ${detail} its \`${schema}\` schema does not allow: ${issue instanceof Error ? issue.message : String(issue)}`
    return schema === "error" && value instanceof Error
      ? new Error(message, { cause: value })
      : errorAtHandler(service, message)
  }

/** Fails for a result of which JSON would drop a part (SC6). A handler may still return nothing. */
export const makeLossCheck = (schema: Schema.Top): LossCheck => {
  let check: LossCheck | undefined
  return (value) => (value === undefined ? Exit.void : (check ??= lossCheckOf(schema))(value))
}
