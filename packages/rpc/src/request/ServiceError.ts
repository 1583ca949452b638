/** The error of a service, for a caller that lacks its schema. */
import * as Schema from "effect/Schema"

/**
 * The service failed with a typed error for which the caller has no schema: the call was by name, or the
 * error is that of a group's middleware. `error` is its encoded form.
 *
 * @category errors
 */
export class ServiceError extends Schema.TaggedError<ServiceError>()("ServiceError", {
  service: Schema.String,
  error: Schema.Json
}) {
  override get message() {
    return `${this.service} failed: ${JSON.stringify(this.error)}`
  }
}
