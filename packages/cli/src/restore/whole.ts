/**
 * Restores whole collections into a running cloud. Scripts run this without a confirmation (BK30), so it refuses to
 * bring back access or to cascade (BK20, BK21).
 */
import { Backup, Client } from "@distri/core"
import { listTriggers, withoutTriggers } from "@distri/core/client/triggers"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import { awaitCascades, listReferences } from "../db/Cascades.ts"
import { type Checked, idsOf, listChecked } from "../db/dataPath.ts"
import * as Deletions from "../db/deletions.ts"
import * as Loading from "../db/loading.ts"
import { noteHints } from "../operator/Operator.ts"
import { note, plural, report, reportAll, table } from "../Output.ts"
import { failCommand, warn } from "../Program.ts"
import * as Progress from "../Progress.ts"
import { grantsAccess, members, refuseOwnerless, users } from "./access.ts"
import * as Plan from "./plan.ts"
import * as Preview from "./preview.ts"
import * as Triggered from "./triggered.ts"
import * as Upgrading from "./upgrading.ts"

export interface Options extends Preview.Confirmation {
  readonly location: string
  readonly at: string | undefined
  readonly all: boolean
  readonly drop: boolean
  readonly onConflict: Backup.RestoreOptions["onConflict"]
  readonly restoreAccess: boolean
  readonly unchecked: boolean
}

type Sources = ReadonlyArray<Plan.Source>

const useFilter = `\nto keep references valid, restore the missing document first, or add --filter '{}', which previews and applies their "clear" or "cascade"`

/** Returns no results after a dry run. */
export const restore = Effect.fnUntraced(function* (given: Sources, options: Options) {
  const client = yield* Client
  const { documents } = client
  const { all, drop, onConflict = "fail" } = options
  const names = given.map(({ name }) => name)
  // The nodes refuse the id of a deleted document until its cascade has ended.
  yield* Effect.ignore(awaitCascades)
  const occupied = drop ? [] : yield* Effect.filter(names, hasDocuments)
  if (occupied.length > 0 && onConflict === "fail")
    return yield* failCommand(
      `the cloud already has documents in ${occupied.join(", ")}, so nothing was restored; choose whether to keep or replace documents with the same id, or to drop the collections first (--on-conflict keep, --on-conflict replace, --drop)`
    )
  const isExact = all && occupied.length === 0
  const checked: Checked = isExact ? new Set() : yield* listChecked(options.unchecked)
  const { advice, last, sources } = yield* besideTriggers(checked, given, options)
  const check = Effect.gen(function* () {
    if (!isExact && !options.restoreAccess)
      yield* refuseAccess(checked, sources, onConflict === "keep")
    if (drop && checked.size > 0) yield* refuseTriggers(names)
    if (drop && checked.size > 0) yield* refuseCascades(checked, sources)
    const restored = sources.find(({ name }) => name === members)?.documents
    if (restored && checked.has(members))
      yield* refuseOwnerless({ restored, isDeleted: () => drop, keeps: onConflict === "keep" })
    yield* Backup.checkFiles(documents, sources, onConflict === "keep")
  })
  yield* check
  const target = yield* prepare(
    checked,
    sources,
    drop ? "replace" : onConflict,
    () => drop,
    useFilter
  )
  yield* noteHints(advice)
  const outcome = yield* confirm(checked, sources, options)
  if (outcome === "previewed") return []
  // The cloud may have changed while the prompt waited.
  if (outcome === "answered") yield* check
  const total = [...sources, ...last].reduce((sum, { count }) => sum + count, 0)
  const onProgress = yield* Progress.counter("restoring", total)
  // A full restore also brings back what the triggers have written.
  const skipsTriggers = isExact || options.unchecked
  const writer = skipsTriggers ? (yield* withoutTriggers(client, note)).documents : target
  const results = yield* Backup.restore(writer, sources.map(withFilesChecked), {
    drop,
    onConflict,
    onProgress
  })
  if (last.length === 0) return results
  const keeping = yield* prepare(checked, last, "keep", () => false)
  const rest = { onConflict: "keep", onProgress } as const
  return [...results, ...(yield* Backup.restore(keeping, last.map(withFilesChecked), rest))]
}, Effect.scoped)

/** Sets apart what triggers maintain, keeps the entries of histories, and puts parents first (TG7). */
const besideTriggers = Effect.fnUntraced(function* (
  checked: Checked,
  given: Sources,
  { all, drop, onConflict }: Options
) {
  const triggers = checked.size === 0 || drop ? [] : yield* Client.use(listTriggers)
  const references = triggers.length === 0 ? [] : yield* listReferences
  const { adviceFor, isHistory, maintained } = yield* Triggered.examine(checked, given, references)
  const last = given.filter(({ name }) => !drop && maintained.has(name))
  const kept = given.filter((each) => !last.includes(each))
  const ordered = Plan.inOrder(new Map(kept.map((each) => [each.name, each])), references)
  const sources = yield* Effect.forEach(ordered, (source) =>
    all && onConflict === "replace" && isHistory(source.name)
      ? Effect.map(planOf(checked, Upgrading.none, source), ({ missing }) => ({
          ...source,
          count: missing.size,
          documents: Stream.filter(source.documents, ({ _id }) => missing.has(_id))
        }))
      : Effect.succeed(source)
  )
  return { sources, last, advice: adviceFor(given.map(({ name }) => name)) }
})

/** Fails if the operator declines. Compares the documents only if somebody reads the preview. */
const confirm = Effect.fnUntraced(function* (checked: Checked, sources: Sources, options: Options) {
  const { at, drop, dryRun, location, onConflict, replayed, yes } = options
  if (dryRun || (yes && at !== undefined && replayed?.isMoving)) {
    const { hints, rows } = yield* compare(checked, sources, options)
    yield* reportAll(rows, Preview.columns)
    yield* noteHints(hints)
    yield* Preview.confirmByFlag(Preview.countChanges(rows), options)
    return "previewed"
  }
  const mayAsk = !yes && (drop || onConflict === "replace")
  const keyboard = mayAsk ? yield* Preview.openKeyboard(location === "-") : undefined
  if (keyboard === undefined) return "unasked"
  const { hints, rows } = yield* compare(checked, sources, options)
  if (rows.every((row) => row.replace + row.delete + row.same === 0)) return "unasked"
  // Standard output is for the result, and may be redirected.
  yield* report({ preview: rows }, table(rows, Preview.columns), warn)
  yield* noteHints(hints)
  yield* Preview.confirmByPrompt(Preview.countChanges(rows), keyboard)
  return "answered"
}, Effect.scoped)

const compare = Effect.fnUntraced(function* (
  checked: Checked,
  sources: Sources,
  { drop, onConflict }: Options
) {
  const upgrade = checked.size > 0 ? yield* Upgrading.make : Upgrading.none
  const [rows, hints]: [Array<Preview.Row>, Array<string>] = [[], []]
  for (const source of sources) {
    const { changed, missing, newer, same } = yield* planOf(checked, upgrade, source)
    const none = new Set<string>()
    const [replace, remove] = [onConflict === "keep" ? none : changed, drop ? newer : none]
    rows.push({
      collection: source.name,
      add: missing.size,
      replace: replace.size,
      delete: remove.size,
      same: same.size,
      leave: changed.size - replace.size + newer.size - remove.size
    })
    hints.push(
      ...Preview.hint(source.name, replace, "replace, which undoes all later changes"),
      ...Preview.hint(source.name, remove, "delete, since the backup lacks them")
    )
  }
  if (drop) hints.push("--drop empties each collection first, and keeps its indexes and limits")
  return { hints, rows }
})

const planOf = (checked: Checked, upgrade: Upgrading.Upgrade, source: Plan.Source) => {
  const plan = Plan.emptyPlan({ ...source, documents: upgrade(source.name, source.documents) })
  return Effect.as(Plan.compare({ checked, upgrade, filter: {}, matches: () => true }, plan), plan)
}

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
  ).pipe(Effect.map(({ documents }) => documents))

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
    const plan = yield* planOf(checked, upgrade, source)
    const count = plan.missing.size + (keeps ? 0 : plan.changed.size)
    if (count > 0)
      return yield* failCommand(
        `${plural(count, "document")} of ${source.name} could bring back revoked access, so nothing was restored; add --restore-access to restore them too, or --filter '{}' to leave them out`
      )
  }
})

const refuseTriggers = Effect.fnUntraced(function* (names: ReadonlyArray<string>) {
  const found = (yield* Client.use(listTriggers)).find((each) => names.includes(each.collection))
  if (found !== undefined)
    return yield* failCommand(
      `--drop would skip the triggers of ${found.collection}, so nothing was restored; add --filter '{}', which deletes the documents one by one`
    )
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
