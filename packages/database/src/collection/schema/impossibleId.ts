import type { UserOperation } from "@distri/store/command/Command"
import { DocumentNotFound } from "@distri/store/command/Refusal"
import * as Validate from "@distri/store/command/validate"
import { isId } from "@distri/store/value/Canonical"

/**
 * Returns the error of a write that needs an existing document, if no document can have its id (DB11). The store
 * would reject the write as malformed, but such an id usually comes from a user, and is not a bug.
 */
export const checkTarget = (operation: UserOperation): DocumentNotFound | undefined => {
  if (operation._tag !== "UpdateDocument" && operation._tag !== "DeleteDocument") return undefined
  const { collection, id } = operation
  if (typeof id !== "string" || isId(id) || ("upsert" in operation && operation.upsert))
    return undefined
  // A write that is also malformed in another way remains invalid.
  return Validate.check({ ...operation, id: "valid" })
    ? undefined
    : new DocumentNotFound({ collection, id })
}
