/** Completes a write before it enters the log. */
import type * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import type { UserOperation } from "@distri/store/command/Command"

/**
 * Generates ids for added documents that lack one. The ids are random, so they must be chosen before the
 * command enters the log.
 */
export const withIds = (
  random: SecureRandom.SecureRandom["Service"],
  operation: UserOperation
): Effect.Effect<UserOperation> => {
  if (operation._tag === "Batch")
    return Effect.map(
      Effect.forEach(operation.operations, (single) => withIds(random, single)),
      (operations) => ({ ...operation, operations: operations as typeof operation.operations })
    )
  const needsId =
    (operation._tag === "AddDocument" && operation.document["_id"] === undefined) ||
    (operation._tag === "UpdateDocuments" && operation.upsert === true)
  return needsId && operation.newId === undefined
    ? Effect.map(random.ulid, (newId) => ({ ...operation, newId }))
    : Effect.succeed(operation)
}
