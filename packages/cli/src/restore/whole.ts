/**
 * Restores whole collections into a running cloud. Scripts run this without a confirmation (BK30), so it refuses to
 * bring back access or to cascade (BK20, BK21).
 */
import { Backup, Client } from "@distri/core"
import { fetchShapes } from "@distri/core/operator/editing"
import { listTriggers, withoutTriggers } from "@distri/core/operator/triggers"
import { expiryOf } from "@distri/store/state/toStored"
import type { Document } from "@distri/store/value/Value"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import type { Opened } from "./backupFile.ts"
import { awaitCascades, listReferences } from "../db/Cascades.ts"
import { type Checked, idsOf, listChecked } from "../db/dataPath.ts"
import * as Deletions from "../db/deletions.ts"
import * as Loading from "../loading/loading.ts"
import { noteHints } from "../operator/Operator.ts"
import { note, plural, report, reportAll, table } from "../terminal/Output.ts"
import { failCommand, warn } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { grantsAccess, members, refuseOwnerless, users } from "../loading/access.ts"
import * as Plan from "../loading/plan.ts"
import * as Preview from "./preview.ts"
import * as Room from "./room.ts"
import * as Schedules from "./schedules.ts"
import * as Triggered from "./triggered.ts"
import * as Upgrading from "../loading/upgrading.ts"

export interface Options extends Preview.Confirmation, Triggered.Choices {
  readonly backup: Opened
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
export const restore = Effect.fnUntraced(function* (selected: Sources, options: Options) {
  const client = yield* Client
  const { documents } = client
  const { all, drop, onConflict = "fail" } = options
  const names = selected.map(({ name }) => name)
  yield* requireNoCascade
  const occupied = drop ? [] : yield* Effect.filter(names, hasDocuments)
  if (occupied.length > 0 && onConflict === "fail")
    return yield* failCommand(
      `the cloud already has documents in ${occupied.join(", ")}, so nothing was restored; choose whether to keep or replace documents with the same id, or to drop the collections first (--on-conflict keep, --on-conflict replace, --drop)`
    )
  const isExact = all && occupied.length === 0
  const checked: Checked = isExact ? new Set() : yield* listChecked(options.unchecked)
  const keeps = onConflict === "keep"
  if (drop && checked.size > 0) yield* refuseTriggers(names)
  // A full restore leaves them to the expiry, which also cascades.
  const live = (sources: Sources, noted: ReadonlyArray<string> = []) =>
    isExact || options.unchecked ? Effect.succeed([...sources]) : withoutExpired(sources, noted)
  const given = yield* live(selected, names)
  const backup = { ...options.backup, collections: yield* live(options.backup.collections) }
  const defined = yield* withDefinitions(given)
  if (!keeps) yield* checkFit(checked, given, defined)
  const { isRestored, sources, tool } = yield* besideTriggers(checked, defined, {
    ...options,
    backup
  })
  const check = Effect.gen(function* () {
    if (!isExact && !options.restoreAccess) yield* refuseAccess(checked, sources, keeps)
    if (drop && checked.size > 0) yield* refuseCascades(checked, sources)
    const restored = sources.find(({ name }) => name === members)?.documents
    if (restored && checked.has(members))
      yield* refuseOwnerless({ restored, isDeleted: () => drop, keeps })
    yield* Backup.checkFiles(documents, sources, keeps)
  })
  yield* check
  yield* Room.check(sources, keeps, () => drop)
  const target = yield* prepare(
    checked,
    sources,
    drop ? "replace" : onConflict,
    () => drop,
    useFilter
  ).pipe(Effect.provideService(Client, tool))
  const schedules = yield* Schedules.prepare(backup, isRestored, { ...options, keeps })
  const outcome = yield* confirm(checked, sources, options)
  if (outcome === "previewed") return []
  // The cloud may have changed while the prompt waited.
  if (outcome === "answered") yield* check
  const total = sources.reduce((sum, { count }) => sum + count, 0)
  const onProgress = yield* Progress.counter("restoring", total)
  // A full restore also brings back what the triggers have written.
  const skipsTriggers = isExact || options.unchecked
  const writer = skipsTriggers ? (yield* withoutTriggers(client, note)).documents : target
  const results = yield* Backup.restore(writer, sources.map(withFilesChecked), {
    drop,
    onConflict,
    onProgress
  })
  return yield* Effect.as(schedules.write, results)
}, Effect.scoped)

export const requireNoCascade = Effect.flatMap(awaitCascades, ({ length }) =>
  length === 0
    ? Effect.void
    : failCommand(
        "a cascade is under way, which could delete what this restores; repeat the command once distri db cascades lists none"
      )
)

/** Gives each collection the definition that it will have: the stored one, else the declared one, else the backup's (BK5). */
export const withDefinitions = Effect.fnUntraced(function* (all: Sources) {
  const client = yield* Client
  const { collections } = yield* fetchShapes(client)
  return yield* Effect.forEach(all, (source) =>
    Effect.map(Backup.describe(client.documents, source.name), (stored): Plan.Source => {
      const declared = collections.findLast(({ name }) => name === source.name)?.definition
      return { ...source, definition: stored ?? declared ?? source.definition }
    })
  )
})

/** Nobody could read such a document, but it would fire triggers, and need unique keys that others may have taken (BK41). */
export const withoutExpired = Effect.fnUntraced(function* (
  all: Sources,
  noted: ReadonlyArray<string>
) {
  const [defined, nowMs] = [yield* withDefinitions(all), yield* Clock.currentTimeMillis]
  return yield* Effect.forEach(
    all,
    Effect.fnUntraced(function* (source, at) {
      const { expires } = defined[at]!.definition
      if (expires === undefined) return source
      const isLive = (document: Document) => (expiryOf(expires, document) ?? Infinity) > nowMs
      const documents = Stream.filter(source.documents, isLive)
      const count = noted.includes(source.name) ? yield* Stream.runCount(documents) : source.count
      if (count < source.count)
        yield* note(
          `${source.name}: ${plural(source.count - count, "expired document")} of the backup to leave out`
        )
      return { ...source, count, documents }
    })
  )
})

const checkFit = Effect.fnUntraced(function* (checked: Checked, given: Sources, defined: Sources) {
  const upgrade = checked.size > 0 ? yield* Upgrading.make : Upgrading.none
  for (const [at, source] of given.entries()) {
    const documents = upgrade(source.name, source.documents)
    yield* Backup.checkFit({ ...source, documents }, defined[at]!.definition)
  }
})

/** Leaves out what triggers must keep up, keeps the entries of histories, and puts parents first (TG7, BK33). */
const besideTriggers = Effect.fnUntraced(function* (
  checked: Checked,
  given: Sources,
  options: Options
) {
  const { all, backup, drop, onConflict } = options
  const listed = yield* Triggered.list(checked, backup, options)
  const { all: triggers, isHistory } = listed
  const references = triggers.length === 0 ? [] : yield* listReferences
  const ordered = Plan.inOrder(new Map(given.map((each) => [each.name, each])), references)
  const keeps = onConflict === "keep"
  if (triggers.length === 0 && !(keeps && backup.schedules)) {
    const isRestored = (name: unknown) => given.some((each) => each.name === name)
    return { isRestored, sources: [...given], tool: yield* Client }
  }
  const upgrade = checked.size > 0 ? yield* Upgrading.make : Upgrading.none
  const wanted = yield* Effect.forEach(ordered, (source) =>
    Effect.map(Plan.ofAll(checked, upgrade, source), (plan) =>
      Plan.changesOf(plan, { drop, keeps: keeps || (all && isHistory(source.name)) })
    )
  )
  const request = { ...listed, checked, backup: backup.collections, references: [] }
  const { client: tool, part } = yield* Triggered.examine(request, wanted)
  const isRestored = (name: unknown, id: string) => Plan.restores(part, name, id)
  const sources = yield* Effect.forEach(part, ({ changed, replace, source }, at) => {
    if (drop && replace.size < wanted[at]!.replace.size)
      return failCommand(
        `triggers derive documents of ${source.name} from changes that would stay, so nothing was restored; add --filter '{}', which leaves those to the triggers`
      )
    if (drop || keeps) return Effect.succeed(source)
    const documents = Stream.filter(
      source.documents,
      ({ _id }) => !changed.has(_id) || replace.has(_id)
    )
    return Effect.succeed({
      ...source,
      documents,
      count: source.count - changed.size + replace.size
    })
  })
  return { isRestored, sources, tool }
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
    const { changed, missing, newer, same } = yield* Plan.ofAll(checked, upgrade, source)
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
  return { hints, rows }
})

/** Tries the load of collections that have their definitions, and returns its target. */
export const prepare = Effect.fnUntraced(function* (
  checked: Checked,
  all: Sources,
  onConflict: "fail" | "keep" | "replace",
  isDropped: (collection: string, id: string) => boolean,
  danglingAdvice = ""
) {
  const upgrade = checked.size > 0 ? yield* Upgrading.make : Upgrading.none
  for (const each of all) {
    const source = { ...each, documents: upgrade(each.name, each.documents) }
    yield* checkLimits(source, onConflict === "keep", isDropped)
    if (onConflict === "replace") yield* Schedules.refuseSwaps(source.name, source.documents)
  }
  const inputs = all.map(({ documents, name }) => ({
    name,
    danglingAdvice,
    isDropped: (id: string) => isDropped(name, id),
    items: Stream.map(documents, (document) => ({ document }))
  }))
  return (yield* Loading.prepare(checked, inputs, { origin: "backup", onConflict })).documents
})

/** The restored documents and those that stay may exceed a limit only together (BK36). */
const checkLimits = Effect.fnUntraced(function* (
  source: Plan.Source,
  keeps: boolean,
  isDropped: (collection: string, id: string) => boolean
) {
  const { definition, documents, name } = source
  if ((definition.documentsMax ?? definition.bytesMax) === undefined) return
  const stored = Plan.stored(name, {}).pipe(
    Stream.map((found) => found as Document),
    Stream.filter(({ _id }) => !isDropped(name, _id)),
    Stream.provideContext(yield* Effect.context<Stream.Services<ReturnType<typeof Plan.stored>>>())
  )
  const inTheEnd = Stream.suspend(() => {
    const seen = new Set<string>()
    const both = keeps ? Stream.concat(stored, documents) : Stream.concat(documents, stored)
    return Stream.filter(both, ({ _id }) => seen.size < seen.add(_id).size)
  })
  yield* Backup.checkFit(
    { ...source, definition: Struct.omit(definition, ["documentsMax"]), documents: inTheEnd },
    definition,
    `${name}, with the documents that stay,`
  ).pipe(Effect.catchTag("BackupError", ({ issue }) => failCommand(issue)))
})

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
    const plan = yield* Plan.ofAll(checked, upgrade, source)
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
