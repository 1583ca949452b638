/** Restores whole collections into a running cloud. That has no preview, so it refuses what would need one (BK20, BK21). */
import { Backup, Client } from "@distri/core"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import { awaitCascades } from "../db/Cascades.ts"
import { type Checked, idsOf, listChecked } from "../db/dataPath.ts"
import * as Deletions from "../db/deletions.ts"
import * as Loading from "../db/loading.ts"
import { plural } from "../Output.ts"
import { failCommand } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { grantsAccess, users } from "./access.ts"
import * as Plan from "./plan.ts"
import * as Upgrading from "./upgrading.ts"

export interface Options {
  readonly all: boolean
  readonly drop: boolean
  readonly onConflict: Backup.RestoreOptions["onConflict"]
  readonly restoreAccess: boolean
  readonly unchecked: boolean
}

type Sources = ReadonlyArray<Plan.Source>

const useFilter = `\nto keep references valid, restore the missing document first, or add --filter '{}', which previews and applies their "clear" or "cascade"`

export const restore = Effect.fnUntraced(function* (sources: Sources, options: Options) {
  const { documents } = yield* Client
  const { all, drop, onConflict = "fail" } = options
  const names = sources.map(({ name }) => name)
  // The nodes refuse the id of a deleted document until its cascade has ended.
  yield* Effect.ignore(awaitCascades)
  const isEmpty = drop || (yield* Effect.filter(names, hasDocuments)).length === 0
  const isExact = all && isEmpty
  // `Backup.restore` reports that.
  const isRefused = !isEmpty && onConflict === "fail"
  const total = sources.reduce((sum, { count }) => sum + count, 0)
  const onProgress = yield* Progress.counter("restoring", total)
  const loading = { drop, onConflict, onProgress }
  if (isExact || isRefused) return yield* Backup.restore(documents, sources, loading)

  const checked = yield* listChecked(names, options.unchecked)
  if (!options.restoreAccess) yield* refuseAccess(checked, sources, onConflict === "keep")
  if (drop && checked.size > 0) yield* refuseCascades(checked, sources)
  yield* Backup.checkFiles(documents, sources, onConflict === "keep")
  const target = yield* prepare(
    checked,
    sources,
    drop ? "replace" : onConflict,
    () => drop,
    useFilter
  )
  return yield* Backup.restore(target, sources.map(withFilesChecked), loading)
}, Effect.scoped)

export const prepare = (
  checked: Checked,
  all: Sources,
  onConflict: "fail" | "keep" | "replace",
  isDropped: (collection: string, id: string) => boolean,
  danglingAdvice = ""
) =>
  Loading.prepare(
    checked,
    all.map(({ documents, name }) => ({
      name,
      danglingAdvice,
      isDropped: (id) => isDropped(name, id),
      items: Stream.map(documents, (document) => ({ document }))
    })),
    { origin: "backup", onConflict }
  )

export const withFilesChecked = (source: Plan.Source) => Struct.omit(source, ["mayHaveFiles"])

const hasDocuments = (collection: string) =>
  Client.use(({ documents }) => documents.count(collection)).pipe(
    Effect.map((count) => count > 0),
    Effect.catchTag("CollectionNotFound", () => Effect.succeed(false))
  )

const refuseAccess = Effect.fnUntraced(function* (checked: Checked, all: Sources, keeps: boolean) {
  const granting = all.filter(({ name }) => grantsAccess(name))
  if (granting.length === 0 || !(yield* hasDocuments(users))) return
  const upgrade = yield* Upgrading.make
  // A copy under another name grants nothing.
  for (const source of granting.filter(({ name }) => checked.size === 0 || checked.has(name))) {
    const plan = Plan.emptyPlan({ ...source, documents: upgrade(source.name, source.documents) })
    yield* Plan.compare({ checked, upgrade, filter: {}, matches: () => true }, plan)
    const count = plan.missing.size + (keeps ? 0 : plan.changed.size)
    if (count > 0)
      return yield* failCommand(
        `${plural(count, "document")} of ${source.name} could bring back revoked access, so nothing was restored; add --restore-access to restore them too, or --filter '{}' to leave them out`
      )
  }
})

const refuseCascades = Effect.fnUntraced(function* (checked: Checked, sources: Sources) {
  const isRestored = (collection: string) => sources.some(({ name }) => name === collection)
  const references = yield* Deletions.fetchReferences
  for (const { documents, name: collection } of sources) {
    if (!references.some(({ from, to }) => to === collection && !isRestored(from))) continue
    const newer = new Set(yield* idsOf(checked, collection, {}))
    yield* Stream.runForEach(documents, ({ _id }) => Effect.succeed(newer.delete(_id)))
    const roots = [{ collection, ids: [...newer] }]
    const { consequences } = yield* Deletions.follow(checked, roots, isRestored)
    if (consequences.length > 0)
      return yield* failCommand(
        `other collections refer to documents of ${collection} that the backup lacks, so nothing was restored; restore those collections too, or add --filter '{}' to preview and confirm this:\n${consequences.map(Deletions.describe).join("\n")}`
      )
  }
})
