/**
 * Holds the files of a write that is no mutation's: of a client, a migration, an import or a restore (FI3).
 *
 * Such a command cannot be extended, so its holds are committed first. The sweeper leaves a new hold alone for far
 * longer than a write may take.
 */
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import type { Operation, SingleOperation } from "@distri/store/command/Command"
import { InvalidCommand, InvalidDocument } from "@distri/store/command/Refusal"
import { documentOf } from "@distri/store/command/validate"
import { Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { millisOf } from "@distri/rpc/base/millisOf"
import { hold, type Reference, unknownFile, writtenBy } from "./fileRecords.ts"
import { type Check, proposeValid } from "../writes/propose.ts"
import type { RunCommit } from "../writes/groupedCommits.ts"

export const make = (commit: RunCommit, newId: Effect.Effect<string>): Check => {
  const holdFile = Effect.fnUntraced(function* (
    single: SingleOperation,
    file: Reference,
    timeoutMs: number
  ) {
    const id =
      single._tag === "AddDocument"
        ? String(documentOf(single)["_id"])
        : "id" in single
          ? single.id
          : ""
    const isHeld = yield* commit({
      operation: { _tag: "Batch", operations: hold(file, single.collection, id || "(a filter)") },
      sender: { _tag: "System" },
      id: yield* newId,
      grows: false,
      timeoutMs
    }).pipe(
      Effect.as(true),
      Effect.catchTag("BatchRefused", () => Effect.succeed(false)),
      // The write itself has not started.
      Effect.catchTag("Ambiguous", () => Effect.fail(new Unavailable({ reason: "NoLeader" })))
    )
    if (isHeld && id === "") return yield* new InvalidCommand({ path: "", issue: byFilter })
    if (!isHeld && !file.isBare)
      return yield* new InvalidDocument({ path: "fileId", issue: unknownFile })
  })
  const holdFiles = (operation: Operation, timeout: Duration.Input) => {
    const singles =
      operation._tag === "Batch" ? operation.operations : [operation as SingleOperation]
    const holds = singles.flatMap((single) =>
      writtenBy(single).map((file) => holdFile(single, file, millisOf(timeout)))
    )
    return Effect.all(holds, { concurrency: 100 })
  }

  return {
    appliesTo: ({ kind, proposals }) =>
      kind !== "commits" &&
      proposals.some(({ command }) => writtenBy(command.operation).length > 0),
    run: (batch, next) =>
      Effect.forEach(
        batch.proposals,
        (each) => Effect.result(Effect.as(holdFiles(each.command.operation, batch.timeout), each)),
        { concurrency: "unbounded" }
      ).pipe(Effect.flatMap((held) => proposeValid(next, held, batch)))
  }
}

const byFilter =
  "only a mutation can store a file by a filter; use db, or update each document by its id"
