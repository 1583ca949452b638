/** Brings back the schedules that the restored documents own in the backup (BK35). */
import { Client, SteerSchedule, SummarizeWork } from "@distri/core"
import { isOffered } from "@distri/core/client/editing"
import { RestoreSchedules } from "@distri/core/cloud/RestoreServices"
import * as Packed from "@distri/store/value/Packed"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Opened } from "../backupFile.ts"
import { note, plural } from "../Output.ts"
import { failCommand } from "../Program.ts"
import { inRequests } from "./upgrading.ts"

/** Counts the changes, and returns the effect that makes them. That must follow the owners, or runners delete them again. */
export const prepare = Effect.fnUntraced(function* (
  { schedules }: Opened,
  isRestored: (collection: unknown, id: string) => boolean,
  { keeps, unchecked }: Record<"keeps" | "unchecked", boolean>
) {
  const client = yield* Client
  const owned = Stream.filter(schedules?.documents ?? Stream.empty, (each) =>
    isRestored(each["ownerCollection"], String(each["ownerId"]))
  )
  const send = (isDryRun: boolean) =>
    Stream.grouped(owned, 500).pipe(
      Stream.flatMap((group) => Stream.fromArray(inRequests(group, (each) => each))),
      Stream.mapEffect((batch) => {
        const request = { definition: schedules!.definition, replaces: !keeps, isDryRun }
        const options = { timeout: "1 minute" } as const
        return client.call(
          RestoreSchedules,
          { ...request, schedules: Packed.encode(batch) },
          options
        )
      })
    )
  const nothing = { count: 0, write: Effect.void }
  const refuse = (cause: string, fix: string) =>
    unchecked
      ? Effect.as(note(`this command leaves out the schedules, because ${cause}`), nothing)
      : failCommand(
          `the documents own schedules, but ${cause}, so nothing was restored; ${fix}, or leave them out with --unchecked`
        )
  if ((yield* Stream.runHead(owned))._tag === "None") return nothing
  if (!(yield* isOffered(client, RestoreSchedules)))
    return yield* refuse("nodes of an earlier release cannot restore those", "upgrade them first")
  const count = yield* Stream.runSum(Stream.map(send(true), ({ changed }) => changed))
  if (count === 0) return nothing
  const hasRunner = yield* client.call(SummarizeWork, undefined).pipe(
    Effect.as(true),
    Effect.catchTag("NoRunner", () => Effect.succeed(false))
  )
  if (!hasRunner) return yield* refuse("no node runs queues", "start one with its workers")
  yield* note(`${plural(count, "schedule")} of these documents to restore`)
  const write = Stream.runForEach(send(false), ({ paused }) =>
    Effect.forEach(paused, (each) => client.call(SteerSchedule, { ...each, action: "resume" }), {
      concurrency: 16
    })
  )
  return { count, write }
})
