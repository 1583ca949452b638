/** Words what the database cannot take as an error of better-auth, which answers it with status 400 (AC32). */
import { APIError } from "better-auth/api"

/** `field` is also in the body, so that a form can mark it. */
export const refusal = (field: string, issue: string, code = "VALIDATION_ERROR") =>
  new APIError("BAD_REQUEST", { code, field, message: `${field} ${issue}` })

/** Any other error stays as it is. */
export const forBetterAuth = (error: any): unknown => {
  switch (error?._tag) {
    case "DuplicateKey":
      // better-auth knows a duplicate by these words. The error's own message has the id of the other document.
      return refusal(error.index, "is taken already (duplicate key)", "ALREADY_EXISTS")
    case "InvalidDocument":
      return refusal(error.path, `cannot be stored: ${error.issue}`)
    case "InvalidCommand":
      return error.path.startsWith("set.")
        ? refusal(fieldIn(error.path), `cannot be stored: ${error.issue}`)
        : error
    case "FilterError":
    case "InvalidQuery":
      return refusal(fieldIn(error.path), `cannot be searched for: ${error.issue}`)
    case "DocumentTooLarge":
      return new APIError("BAD_REQUEST", { code: "VALIDATION_ERROR", message: error.message })
    case "DatabaseFull":
      // better-auth prints any other error to the console.
      return Object.assign(new APIError("SERVICE_UNAVAILABLE"), { cause: error })
    default:
      return error
  }
}

/** A path such as `$and.0.slug.$eq`. */
const fieldIn = (path: string) =>
  path.split(/[.[\]]/).findLast((part) => /^[a-z_]/i.test(part)) ?? "a value"
