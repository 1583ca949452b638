/** Brings back the schedules that the restored documents own in the backup (BK35). */
import { Backup, Client, SteerSchedule, SummarizeWork } from "@distri/core"
import { ifAvailable, isOffered } from "@distri/core/operator/editing"
import { OwnsSchedules, RestoreSchedules } from "@distri/features/admin/services/RestoreServices"
import { toBatches } from "@distri/database/caller/BulkLoad"
import { ReplacePlan } from "@distri/database/caller/replacePlan"
import { batchMax } from "@distri/store/command/Limits"
import { equals } from "@distri/store/value/Compare"
import * as Packed from "@distri/store/value/Packed"
import type { Document } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import type { Opened } from "./backupFile.ts"
import { note, plural } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Plan from "../loading/plan.ts"
import { inRequests, none } from "../loading/upgrading.ts"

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

/** A swap of unique keys that takes several batches leaves a document absent, so a runner would delete its schedules. */
export const refuseSwaps = Effect.fnUntraced(function* (
  name: string,
  documents: Plan.Source["documents"]
) {
  const client = yield* Client
  const owns = (owners: { readonly ids?: ReadonlyArray<string> }) =>
    ifAvailable(client, OwnsSchedules, client.call(OwnsSchedules, { collection: name, ...owners }))
  if (!(yield* owns({}))) return
  const indexes = (yield* Backup.describe(client.documents, name))?.indexes.filter(
    (it) => it.unique
  )
  if (!indexes?.length) return
  // Of several documents with one id, the last counts.
  const pairs = new Map<string, readonly [Document, Document]>()
  yield* Plan.forEachWithCurrent({ upgrade: none }, name, documents, (document, current) => {
    if (current && !equals(current, document)) pairs.set(document._id, [document, current])
    else pairs.delete(document._id)
  })
  const plan = new ReplacePlan(name, { indexes }, yield* Clock.currentTimeMillis)
  const valid = [...pairs.values()].filter(([document]) => !plan.want(document, 0))
  for (const [, current] of valid) plan.have(current)
  for (const group of plan.groups()) {
    if (toBatches(group).length === 1) continue
    const all = group.flatMap(({ operation }) => ("id" in operation ? operation.id : []))
    for (const ids of Arr.chunksOf(all, batchMax))
      if (yield* owns({ ids }))
        return yield* failCommand(
          `"${all[0]}" of ${name} swaps a unique key with more documents than fit into one write, which could delete their schedules, so nothing was written; first give it an unused key with "distri db update"`
        )
  }
})
