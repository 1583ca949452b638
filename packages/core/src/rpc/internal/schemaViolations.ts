/** Reports the results of a handler that its schemas reject, or cannot encode in full. */
import * as Effect from "effect/Effect"
import type * as Schema from "effect/Schema"
import { isSuccessExit } from "../codec/bodies.ts"
import { type LossCheck, lossCheckOf, noLossCheck } from "../codec/jsonLoss.ts"
import type * as Service from "../Service.ts"
import { errorAtHandler } from "./handlerPlace.ts"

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

/** Logs a warning the first time that JSON encoding drops part of a result. The result is still sent. */
export const makeLossWarning = (serviceName: string, schema: Schema.Top) => {
  let check: LossCheck | undefined
  return (value: unknown): Effect.Effect<unknown> => {
    check ??= lossCheckOf(schema)
    const checked = check(value)
    if (isSuccessExit(checked)) return checked
    return checked.pipe(
      Effect.catch(({ message }) => {
        check = noLossCheck
        return Effect.logWarning(
          `part of the result of ${serviceName} is lost in encoding: ${message}`
        )
      })
    )
  }
}
