/**
 * Sends the batches of a partial restore, so that its triggers skip the restored part (BK32), and count nothing again
 * outside it (BK39).
 *
 * A write outside the part is right only if the trigger has taken it back with the change since the backup. So a dry
 * run makes each batch twice, with that change in between. If the results differ, the operator must choose.
 */
import type { Client } from "@distri/core"
import {
  type BulkEdit,
  EditDocuments,
  EditRefused
} from "@distri/features/admin/services/BulkEditServices"
import {
  type Mode,
  type Place,
  RestoreDocuments,
  type TriggerWrite
} from "@distri/features/admin/services/RestoreServices"
import { isSystemCollection } from "@distri/database/node/replica/systemCollections"
import { InvalidCommand } from "@distri/store/command/Refusal"
import type { Decoded } from "@distri/store/value/Json"
import * as Packed from "@distri/store/value/Packed"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Result from "effect/Result"
import * as Plan from "../loading/plan.ts"

type Tool = Client["Service"]
/** As `list` of `triggered.ts` returns them. */
type Triggers = Record<"firing" | "named" | "skipped" | "unnamed", ReadonlyArray<string>>

/** Returns a client that probes each batch, and then sends it with the documents that its triggers must not write. */
export const sparing = (
  client: Tool,
  { firing, named, skipped, unnamed }: Triggers,
  part: ReadonlyArray<Plan.Changes>,
  sealed: ReadonlySet<string>
): Tool => {
  const placesFor = ({ collection, fields, id, isDeleted }: TriggerWrite): Array<Place> => {
    const isRestored = Plan.restores(part, collection, id)
    const isBelow = part.some(({ below, source }) => source.name === collection && below.has(id))
    // A trigger that deletes documents may add them again under other ids.
    if (isDeleted && fields.length > 0 && (isRestored || isBelow))
      return [{ collection, id }, { collection }]
    return isRestored ? [{ collection, id }] : []
  }
  const edit = Effect.fnUntraced(function* (
    { isDryRun, ...request }: (typeof EditDocuments.payloadSchema)["Type"],
    options: Parameters<Tool["call"]>[2]
  ) {
    const places = new Map<string, Place>()
    const send = (mode: Mode) => {
      const how = {
        mode,
        spared: [...places.values()],
        skipped: mode === "repeat" ? named : skipped
      }
      return client.call(RestoreDocuments, { ...request, ...how }, options)
    }
    let probed = yield* send("probe")
    // A trigger may have failed at a write that is now skipped, and go on to others.
    for (let known = 0; ; known = places.size) {
      const closed = probed.rows.flatMap(({ adds, collection }) =>
        adds && sealed.has(collection) ? { collection } : []
      )
      for (const place of [...closed, ...probed.written.flatMap(placesFor)])
        places.set(JSON.stringify(place), place)
      if (places.size === known) break
      probed = yield* send("probe")
    }
    if (isDryRun && unnamed.length > 0 && Result.isSuccess(probed.outcome)) {
      const { _tag, collection } = (Packed.decode(request.edit) as Decoded).value as BulkEdit
      // The triggers have never seen the delete of a newer document, so that repeats nothing.
      const mayRepeat = _tag === "Load" && probed.rows.length > 0
      const { outcome, repeated } = mayRepeat ? yield* send("repeat") : probed
      const own = unnamed.filter((name) => name.startsWith(`${collection}.`))
      const isUnknown = Result.isFailure(outcome) || outcome.success.lacks === "triggers"
      if (isUnknown && (own.length > 0 || !firing.includes(collection)))
        return yield* choose(
          `a dry run cannot judge what triggers would write for ${collection}, because ${Result.isFailure(outcome) ? `it cannot take the change back (${outcome.failure.message})` : "they fail without documents that it lacks"}`,
          own.length > 0 ? own : unnamed
        )
      const outside = repeated.filter((it) => !it.id || !Plan.restores(part, it.collection, it.id))
      for (const { collection: target, id, trigger } of outside)
        return yield* choose(
          isSystemCollection(target)
            ? `the trigger ${trigger} would add a job or an event again with each restore`
            : `the trigger ${trigger} would write ${id ? `"${id}" of ` : ""}${target}, which is not restored, in a way that counts again with each restore`,
          Arr.dedupe(outside.map((it) => it.trigger))
        )
    }
    return yield* Effect.fromResult((yield* send(isDryRun ? "dry" : "real")).outcome)
  })
  const call: Tool["call"] = (service, payload, options) =>
    service._tag === EditDocuments._tag
      ? (edit(payload as never, options) as never)
      : client.call(service, payload, options)
  return { ...client, call }
}

/** The sender halves a batch after this refusal, so one that was only too large to repeat still passes. */
const choose = (cause: string, triggers: ReadonlyArray<string>) => {
  const issue = `${cause}; add --skip-trigger ${triggers} if it has already counted these documents, or --run-trigger ${triggers} if it should see the restore, as an audit log does`
  return Effect.fail(new EditRefused({ reason: new InvalidCommand({ path: "", issue }) }))
}
