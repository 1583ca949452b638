/** Refuses a bulk load that would delete a document for a moment, if the document would lose its schedules by that (BK35). */
import * as Effect from "effect/Effect"
import type { UserOperation } from "@distri/store/command/Command"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { WriteError } from "../protocol/DatabaseError.ts"
import type { Reads } from "./reads/reads.ts"
import { schedulesCollection } from "./replica/systemCollections.ts"

/** `batch` has the key of a swap, and so writes one collection. */
export const refuseOwners = (
  read: Reads["read"],
  batch: Extract<UserOperation, { _tag: "Batch" }>
): Effect.Effect<void, WriteError> => {
  const deletes = batch.operations.filter((each) => each._tag === "DeleteDocument")
  if (deletes.length === 0) return Effect.void
  const { collection } = deletes[0]!
  const filter = { ownerCollection: collection, ownerId: { $in: deletes.map(({ id }) => id) } }
  return Effect.matchEffect(read({ collection: schedulesCollection, filter }, { limit: 1 }), {
    onFailure: (error) => {
      if (error._tag === "CollectionNotFound") return Effect.void
      return error._tag === "Overloaded" || error._tag === "Unavailable"
        ? Effect.fail(error)
        : Effect.die(error)
    },
    onSuccess: ({ found: [schedule] }) => {
      if (schedule === undefined) return Effect.void
      const issue = `${JSON.stringify(schedule.document["ownerId"])} of ${collection} swaps a unique key with more documents than fit into one write, which could delete its schedules; first give it an unused key`
      return Effect.fail(new InvalidCommand({ path: "", issue }))
    }
  })
}
