/**
 * Holds the files of a write that is no mutation's: of a client, a migration, an import or a restore (FI3).
 *
 * Such a command cannot be extended, so its holds are committed first. The sweeper leaves a new hold alone for far
 * longer than a write may take.
 */
import * as Array from "effect/Array"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Operation } from "@distri/store/command/Command"
import { batchMax } from "@distri/store/command/Limits"
import { InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import { documentOf } from "@distri/store/command/validate"
import { Unavailable } from "../../../log/ReplicatedLog.ts"
import { millisOf } from "../../../millisOf.ts"
import type { WriteError } from "../../protocol/DatabaseError.ts"
import type { FunctionHost } from "../FunctionHost.ts"
import { hold, unknownFile, writtenBy } from "./fileRecords.ts"
import { type Propose, proposeValid } from "./propose.ts"

export const withFiles = (
  propose: Propose,
  commit: FunctionHost["commit"],
  newId: Effect.Effect<string>
): Propose => {
  const holdFiles = Effect.fnUntraced(function* (operation: Operation, timeout: Duration.Input) {
    const singles = operation._tag === "Batch" ? operation.operations : [operation]
    const holds = []
    for (const single of singles)
      for (const file of writtenBy(single))
        if (single._tag === "UpdateDocument")
          holds.push(...hold(file, single.collection, single.id))
        else if (single._tag === "AddDocument")
          holds.push(...hold(file, single.collection, String(documentOf(single)["_id"])))
        else return yield* new InvalidCommand({ path: "", issue: byFilter })
    for (const operations of Array.chunksOf(holds, batchMax))
      yield* commit({
        operation: { _tag: "Batch", operations },
        sender: { _tag: "System" },
        id: yield* newId,
        grows: false,
        timeoutMs: millisOf(timeout)
      })
  }, Effect.mapError(ofWrite))

  return {
    one: (operation, sender, id, timeout, ...rest) => {
      const write = () => propose.one(operation, sender, id, timeout, ...rest)
      return hasFiles(operation) ? Effect.andThen(holdFiles(operation, timeout), write) : write()
    },
    all: (proposals, timeout) =>
      proposals.some(({ command }) => hasFiles(command.operation))
        ? Effect.forEach(
            proposals,
            (each) => Effect.result(Effect.as(holdFiles(each.command.operation, timeout), each)),
            { concurrency: "unbounded" }
          ).pipe(Effect.flatMap((held) => proposeValid(propose, held, timeout)))
        : propose.all(proposals, timeout)
  }
}

const hasFiles = (operation: Operation) => writtenBy(operation).length > 0

const byFilter =
  "only a mutation can store a file by a filter; use db, or update each document by its id"

/** The write itself has not started. */
const ofWrite = (error: WriteError): WriteError => {
  if (error._tag === "Ambiguous") return new Unavailable({ reason: "NoLeader" })
  return error._tag === "BatchRefused"
    ? new InvalidDocument({ path: "fileId", issue: unknownFile })
    : error
}
