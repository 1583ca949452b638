/** The error of a payload that a service does not accept. */
import * as Schema from "effect/Schema"

/** The `issue` of an `InvalidPayload`. Part of the wire. */
export const keyReused =
  "its idempotency key was used for another call; use a new key for each call"

/**
 * The payload is invalid for the service, and the handler did not run. `issue` has the path and the cause.
 *
 * @category errors
 */
export class InvalidPayload extends Schema.TaggedError<InvalidPayload>()("InvalidPayload", {
  service: Schema.String,
  issue: Schema.String
}) {
  override get message() {
    return this.issue === keyReused
      ? `${this.service} did not run, because an earlier call with its idempotency key has ended, and had another service or payload. The payload also differs if a release with other defaults ran it: retry on that release, or check the data. Use a new key only for another call`
      : `${this.service} does not take this payload: ${this.issue}`
  }
}
