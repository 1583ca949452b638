/** The errors that the services for an operator share. */
import * as Schema from "effect/Schema"

/** There is no such workflow, run, queue, job or message. @category errors */
export class WorkNotFound extends Schema.TaggedError<WorkNotFound>()("WorkNotFound", {
  message: Schema.String
}) {}

/** The state of the work does not allow the action. The message says what does. @category errors */
export class ActionRefused extends Schema.TaggedError<ActionRefused>()("ActionRefused", {
  message: Schema.String
}) {}
