/**
 * Keeps a partial restore from overwriting what triggers maintain (TG7). A sum of the backup is wrong beside the
 * documents that stay, and a restored document that its trigger adds to it would count twice.
 *
 * A program does not declare what a trigger writes, so dry runs with a few documents find that out.
 */
import { Client } from "@distri/core"
import type { ReferenceInfo } from "@distri/core/cloud/DataServices"
import { sendBatch } from "@distri/core/client/bulkEditing"
import { listTriggers } from "@distri/core/client/triggers"
import type { BulkEdit } from "@distri/core/cloud/BulkEditServices"
import type { Document } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { streamDocuments } from "../db/Arguments.ts"
import type { Checked } from "../db/dataPath.ts"
import type { Source } from "./plan.ts"

const samplesMax = 10

export const examine = Effect.fnUntraced(function* (
  checked: Checked,
  sources: ReadonlyArray<Source>,
  references: ReadonlyArray<ReferenceInfo>
) {
  const triggers = checked.size === 0 ? [] : yield* Client.use(listTriggers)
  const isHistory = (name: string) => triggers.some((each) => each.isHistory && each.name === name)
  const firing = Arr.dedupe(triggers.flatMap((each) => (each.isHistory ? [] : each.collection)))
  /** By collection: those whose triggers write it. */
  const writers = new Map<string, Array<string>>()
  for (const name of firing)
    for (const written of yield* writtenBy(name, sources))
      if (written !== name) writers.set(written, [...(writers.get(written) ?? []), name])
  const names = sources.map(({ name }) => name)
  // These go last, and lose no document. One that others refer to, or that has triggers, cannot wait that long.
  const maintained = new Set(
    names.filter(
      (name) =>
        writers.get(name)?.some((each) => names.includes(each)) &&
        !firing.includes(name) &&
        !references.some(({ to }) => to === name)
    )
  )
  /** `changed` are the collections that the command would change if there were no triggers. */
  const adviceFor = (changed: ReadonlyArray<string>) => {
    const known = changed.flatMap((name) => {
      const theirs = `the triggers of ${writers.get(name)?.join(", ")} maintain`
      if (maintained.has(name))
        return `${theirs} ${name}, so it gets only the documents that are still missing after they have run; to overwrite the others, restore it alone with --collection`
      return writers.has(name) ? `${theirs} ${name}; backfill it after this restore` : []
    })
    const others = changed.filter(
      (name) =>
        !/^(auth|distri)-/.test(name) &&
        !writers.has(name) &&
        !isHistory(name) &&
        firing.some((each) => each !== name)
    )
    const unknown = `if the triggers of ${firing.join(", ")} maintain anything in ${others.join(", ")}, backfill it after this restore`
    return others.length > 0 ? [...known, unknown] : known
  }
  return { adviceFor, isHistory, maintained }
})

/** Tries to delete some stored documents, and to write some of the backup. A refusal only tells nothing. */
const writtenBy = Effect.fnUntraced(function* (collection: string, all: ReadonlyArray<Source>) {
  const client = yield* Client
  const stored = yield* streamDocuments({ collection, filter: {} }, samplesMax, {}).pipe(
    Stream.catchTag("CollectionNotFound", () => Stream.empty),
    Stream.runCollect
  )
  const source = all.find(({ name }) => name === collection)?.documents ?? Stream.empty
  const restored = yield* Stream.runCollect(Stream.take(source, samplesMax))
  const awaited = all.map(({ name }) => name)
  const edits = [
    ...stored.map((each): BulkEdit => {
      const filter = { _id: (each as Document)._id }
      return { _tag: "DeleteDocuments", collection, filter, isOfRestore: true }
    }),
    ...restored.map((replace): BulkEdit => ({
      _tag: "Load",
      collection,
      operations: [{ _tag: "UpdateDocument", collection, id: replace._id, replace, upsert: true }],
      origin: "backup",
      onConflict: "replace",
      awaited
    }))
  ]
  const found = yield* Effect.forEach(edits, (edit) =>
    sendBatch(client, edit, /* isDryRun */ true).pipe(
      Effect.map(({ triggered = [] }) => triggered),
      Effect.catchTag("EditRefused", () => Effect.succeed([]))
    )
  )
  return Arr.dedupe(found.flat())
})
