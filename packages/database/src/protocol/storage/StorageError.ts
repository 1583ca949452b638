/** The failures that all kinds of storage share. */
import * as Effect from "effect/Effect"
import * as Schema from "effect/Schema"

/**
 * `issue` has the cause and the cure, for an operator.
 *
 * - `NotFound`: there is no object with this key.
 * - `Unavailable`: a later try may succeed.
 * - `Refused`: the key, a setting or a permission is wrong.
 *
 * @category errors
 */
export class StorageError extends Schema.TaggedError<StorageError>()("StorageError", {
  reason: Schema.Literals(["NotFound", "Unavailable", "Refused"]),
  issue: Schema.String
}) {
  override get message() {
    return this.issue
  }
}

export const refused = (issue: string) => new StorageError({ reason: "Refused", issue })

export const notFound = (key: string, place: string) =>
  new StorageError({ reason: "NotFound", issue: `there is no ${key} in ${place}` })

export const isNotFound = ({ reason }: StorageError): boolean => reason === "NotFound"

export const isKey = (key: string): boolean =>
  key.length <= 255 && key.split("/").every((name) => /^[\w-][\w.-]*$/.test(name))

/** A valid key means the same in a path and in a URL, and cannot leave its folder (SO2). */
export const checkKey = (key: string): Effect.Effect<string, StorageError> =>
  isKey(key)
    ? Effect.succeed(key)
    : Effect.fail(
        refused(
          `${JSON.stringify(key.slice(0, 80))} is no key; use up to 255 letters, digits and . _ - /, as in "files/a1"`
        )
      )
