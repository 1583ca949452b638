/** Why a backup cannot be read or made. */
import * as Schema from "effect/Schema"

/**
 * A backup cannot be read or restored, and nothing was changed. `issue` has the cause and the fix.
 *
 * @category errors
 */
export class BackupError extends Schema.TaggedError<BackupError>()("BackupError", {
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}

/** The folder holds no data of a node, as opposed to damaged data. */
export class EmptyFolder extends BackupError {}
