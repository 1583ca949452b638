/** `distri restore --filter`: shows what would change in a running cloud, and with `--yes` changes it (BK19). */
import { Backup, Client } from "@distri/core"
import { beginDryRun, editByFilter, inBatches } from "@distri/core/operator/bulkEditing"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { readObject } from "../db/Arguments.ts"
import type { Opened } from "./backupFile.ts"
import { listReferences } from "../db/Cascades.ts"
import { announce } from "../db/checks.ts"
import { type Checked, explainRefusal, listChecked } from "../db/dataPath.ts"
import * as Deletions from "../db/deletions.ts"
import { checkWriter } from "../db/filterChecks.ts"
import { noteHints } from "../operator/Operator.ts"
import { note, plural, reportAll } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { members, refuseOwnerless } from "../loading/access.ts"
import * as Plan from "../loading/plan.ts"
import * as Preview from "./preview.ts"
import * as Room from "./room.ts"
import * as Schedules from "./schedules.ts"
import * as Triggered from "./triggered.ts"
import * as Upgrading from "../loading/upgrading.ts"
import * as Whole from "./whole.ts"

export interface Options extends Preview.Confirmation, Triggered.Choices {
  readonly filter: Fields
  readonly matches: (document: Document) => boolean
  /** Leaves the documents that have changed. */
  readonly keeps: boolean
  /** Deletes the matches that the backup lacks. */
  readonly drop: boolean
  readonly restoreAccess: boolean
  readonly unchecked: boolean
}

/** Before the long work on the backup begins. */
export const parseFilter = Effect.fnUntraced(function* (argument: string) {
  const filter = yield* readObject("--filter", argument)
  const parsed = Filter.parse(filter)
  return parsed._tag === "Filter"
    ? { filter, matches: compile(parsed.node) }
    : yield* failCommand(`--filter is wrong at "${parsed.path}": ${parsed.issue}`)
})

const none: ReadonlySet<string> = new Set()

type Changes = Plan.Changes

/** Without `named`, the filter applies to all collections. */
export const restore = Effect.fnUntraced(function* (
  backup: Opened,
  named: ReadonlyArray<string>,
  options: Options
) {
  yield* Whole.requireNoCascade
  const noted = named.length > 0 ? named : backup.collections.map(({ name }) => name)
  const stored = yield* Whole.withoutExpired(backup.collections, noted)
  const [references, upgrade] = [yield* listReferences, yield* Upgrading.make]
  const all = stored.map((each) => ({ ...each, documents: upgrade(each.name, each.documents) }))
  const selected = all.filter(({ name }) => named.length === 0 || named.includes(name))
  const checked = yield* listChecked(options.unchecked)
  // Among several collections, a field may be meant for only some.
  if (selected.length === 1 && checked.has(selected[0]!.name))
    yield* checkWriter(selected[0]!.name, options.filter, selected[0]!.documents)
  const plans = yield* Plan.make({ ...options, all, selected, references, upgrade, checked, named })
  const listed = yield* Triggered.list(checked, backup, options)
  const { firing, isHistory } = listed
  const { client, part: wanted } = yield* Triggered.examine(
    { ...listed, checked, backup: stored, references, filter: options.filter },
    plans.map((plan) => {
      const { name } = plan.source
      // A history keeps its later entries, and what was erased stays so.
      return Plan.changesOf(
        isHistory(name) && !named.includes(name) ? onlyMissing(plan) : plan,
        options
      )
    })
  )
  const concerned = wanted.filter((each) => each.count + each.same.size + leftIn(each) > 0)
  // A collection may have been empty at that moment.
  const isWhole = options.replayed !== undefined && Object.keys(options.filter).length === 0
  if (!isWhole && !plans.some(hasMatches))
    return yield* failCommand(
      `no document of ${selected.length === 1 ? selected[0]!.name : "the backup"} matches the filter; check the field's name, or take an earlier backup`
    )
  const deletions = yield* Deletions.follow(
    checked,
    concerned.map(({ remove, source }) => ({ collection: source.name, ids: [...remove] })),
    (name, id) => concerned.some(({ replace, source }) => source.name === name && replace.has(id)),
    firing
  )
  const { consequences, isDeleted, mustWait } = deletions
  const doomed = inOrderOfDeletes(concerned, deletions, references, firing)
  const shown = yield* show(concerned, consequences)
  const schedules = yield* prepareSchedules(backup, wanted, options)
  const total = shown + schedules.count
  if (total === 0) return yield* note("there is nothing to change")
  yield* Effect.forEach(consequences, (each) => refuseLoss(stored, checked, each))
  if (options.restoreAccess && checked.has(members)) yield* checkOwners(concerned, isDeleted)
  if (firing.length > 0) yield* tryDeletes(client, checked, doomed)
  const load = yield* prepareLoad(
    checked,
    concerned,
    (name, id) => isDeleted(name, id) && !mustWait(name, id)
  ).pipe(Effect.provideService(Client, client))
  if (!(yield* Preview.confirmByFlag(total, options))) return
  yield* announce(`restores ${plural(total, "document")}`)
  yield* Effect.gen(function* () {
    const direct = concerned.reduce((sum, { count }) => sum + count, 0)
    const onProgress = yield* Progress.counter("restoring", direct)
    const deleting = { checked, filter: options.filter, onProgress }
    // Most deletes go first, since such a document may have a unique key of the backup's.
    yield* deleteNewer(doomed, deleting, (name, id) => !mustWait(name, id))
    // The triggers of a large cascade may write what is replaced next.
    if (firing.length > 0) yield* Whole.requireNoCascade
    yield* load(onProgress)
    yield* deleteNewer(doomed, deleting, mustWait)
    yield* schedules.write
  }).pipe(Effect.provideService(Client, client), Effect.scoped)
  yield* note(`changed ${plural(total, "document")}`)
})

/** Referrers go first. The leader would finish a large cascade among them, and spare nothing from its triggers. */
const inOrderOfDeletes = (
  concerned: ReadonlyArray<Changes>,
  { isInCircle, rankOf }: Effect.Success<ReturnType<typeof Deletions.follow>>,
  references: Plan.Request["references"],
  firing: ReadonlyArray<string>
): Doomed => {
  const order = concerned.filter(({ remove }) => remove.size > 0).toReversed()
  return order.map(({ remove, source: { name } }, at) => ({
    collection: name,
    ids: [...remove].toSorted((a, b) => rankOf(name, a) - rankOf(name, b)),
    // A circle has no such order.
    isAtomic:
      firing.length > 0 &&
      ([...remove].some((id) => isInCircle(name, id)) ||
        references.some(
          ({ from, to }) => to === name && order.findIndex((it) => it.source.name === from) > at
        ))
  }))
}

/** A stored document below a match gets only its missing schedules: an interrupted restore may have written it. */
const prepareSchedules = Effect.fnUntraced(function* (
  backup: Opened,
  all: ReadonlyArray<Changes>,
  options: Options
) {
  const isBelow = (name: unknown, id: string) =>
    all.some(({ below, source }) => source.name === name && below.has(id))
  const isRestored = (name: unknown, id: string) =>
    Plan.restores(all, name, id) && !isBelow(name, id)
  const own = yield* Schedules.prepare(backup, isRestored, options)
  const below = yield* Schedules.prepare(backup, isBelow, { ...options, keeps: true })
  return { count: own.count + below.count, write: Effect.andThen(own.write, below.write) }
})

const onlyMissing = (plan: Plan.Plan): Plan.Plan => ({
  ...plan,
  same: new Set([...plan.same, ...plan.changed]),
  changed: new Set(),
  newer: new Set()
})

const hasMatches = ({ changed, foreign, missing, orphaned, same, withheld }: Plan.Plan) =>
  [changed, foreign, missing, orphaned, same, withheld].some(({ size }) => size > 0)

const leftIn = ({ changed, foreign, newer, orphaned, remove, replace, withheld }: Changes) =>
  changed.size -
  replace.size +
  newer.size -
  remove.size +
  foreign.size +
  orphaned.size +
  withheld.size

const checkOwners = (
  all: ReadonlyArray<Changes>,
  isDeleted: (name: string, id: string) => boolean
) => {
  const own = all.find(({ source }) => source.name === members)
  const restored = own
    ? Stream.filter(own.source.documents, ({ _id }) => own.missing.has(_id) || own.replace.has(_id))
    : Stream.empty
  return refuseOwnerless({ restored, isDeleted: (id) => isDeleted(members, id), keeps: false })
}

/** A restore deletes no document that the backup has, and none that a reference protects. */
const refuseLoss = Effect.fnUntraced(function* (
  backup: ReadonlyArray<Plan.Source>,
  checked: Checked,
  { ids, reference: { from, onDelete, path, to } }: Deletions.Consequence
) {
  const cure = "nothing was restored; restore or change such documents first, or leave out --drop"
  if (onDelete === "refuse" && checked.has(to))
    return yield* failCommand(
      `--drop cannot delete a document of ${to}, because "${path}" of "${ids[0]}" of ${from} refers to it\n${cure}`
    )
  const [source, doomed] = [backup.find(({ name }) => name === from), new Set(ids)]
  if (onDelete !== "cascade" || source === undefined) return
  yield* Stream.runForEach(
    Stream.filter(source.documents, ({ _id }) => doomed.has(_id)),
    ({ _id }) =>
      failCommand(
        `--drop would also delete "${_id}" of ${from}, which the backup has, because its "${path}" now names a document of ${to} that is to be deleted\n${cure}`
      )
  )
})

/** Returns the number of documents that would change. One in which a reference is cleared counts as replaced. */
const show = Effect.fnUntraced(function* (
  all: ReadonlyArray<Changes>,
  consequences: ReadonlyArray<Deletions.Consequence>
) {
  const byName = new Map(all.map((each) => [each.source.name, each]))
  const names = new Set([...byName.keys(), ...consequences.map(({ reference }) => reference.from)])
  const rows = Array.from(names, (collection) => {
    const each = byName.get(collection)
    const reachedBy = (action: string) =>
      new Set(
        consequences.flatMap(({ ids, reference: { from, onDelete } }) =>
          from === collection && onDelete === action ? ids : []
        )
      ).size
    return {
      collection,
      add: each?.missing.size ?? 0,
      replace: (each?.replace.size ?? 0) + reachedBy("clear"),
      delete: (each?.remove.size ?? 0) + reachedBy("cascade"),
      same: each?.same.size ?? 0,
      leave: each ? leftIn(each) : 0
    }
  })
  yield* reportAll(rows, Preview.columns)
  yield* noteHints([
    ...all.flatMap(hintsOf),
    ...all.flatMap(danglingIn),
    ...consequences.map(Deletions.describe)
  ])
  return Preview.countChanges(rows)
})

const hintsOf = ({ foreign, newer, orphaned, remove, replace, source, withheld }: Changes) =>
  [
    {
      ids: replace,
      what: "replace, which undoes all later changes; --on-conflict keep leaves them, and --field restores only some fields"
    },
    { ids: remove, what: "delete, since the backup lacks them" },
    {
      ids: remove === newer ? none : newer,
      what: "leave, although the backup lacks them; --drop deletes them"
    },
    {
      ids: withheld,
      what: "leave, since access may have been revoked; --restore-access includes them"
    },
    { ids: foreign, what: "leave, since they no longer match the filter" },
    {
      ids: orphaned,
      what: "leave out, since what they belong to is deleted"
    }
  ].flatMap(({ ids, what }) => Preview.hint(source.name, ids, what))

const danglingIn = ({ dangling }: Changes) =>
  Array.from(dangling, ([{ from, onDelete, path, to }, ids]) => {
    const outcome = { cascade: "so its documents are left out", clear: "so it is cleared" }[
      onDelete
    ]
    return `${from}.${path} names ${plural(ids.size, "deleted document")} of ${to}, such as ${[...ids][0]}, ${outcome ?? "which stays so"}; to avoid that, restore those first`
  })

type OnProgress = (documents: number) => Effect.Effect<void>

/** Tries the adds and replacements, and returns the function that writes them. */
const prepareLoad = Effect.fnUntraced(function* (
  checked: Checked,
  all: ReadonlyArray<Changes>,
  isDropped: (collection: string, id: string) => boolean
) {
  const { documents } = yield* Client
  const defined = yield* Whole.withDefinitions(
    all.map((changes) => ({
      ...changes.source,
      documents: (changes.missing.size + changes.replace.size > 0
        ? changes.source.documents
        : Stream.empty
      ).pipe(
        Stream.filter(({ _id }) => changes.missing.has(_id) || changes.replace.has(_id)),
        Stream.map((document) => Plan.withoutDangling(changes, document))
      )
    }))
  )
  yield* Room.check(defined, false, isDropped)
  const collections = defined.filter((_, at) => all[at]!.missing.size + all[at]!.replace.size > 0)
  yield* Effect.catchTag(
    Backup.checkFiles(documents, collections, false),
    "BackupError",
    ({ issue }) => failCommand(issue)
  )
  const sources = collections.map(Whole.withFilesChecked)
  const target = yield* Whole.prepare(checked, sources, "replace", isDropped)
  return (onProgress: OnProgress) =>
    Backup.restore(target, sources, { onConflict: "replace", onProgress }).pipe(
      Effect.catchTag("AddAllFailed", ({ reason }) => incomplete(reason))
    )
})

const incomplete = ({ message }: { readonly message: string }) =>
  failCommand(
    `the restore is incomplete: ${message.replace(", or drop the collection first", "")}\nfix that, then repeat the command`
  )

type Doomed = ReadonlyArray<{
  readonly collection: string
  readonly ids: ReadonlyArray<string>
  readonly isAtomic: boolean
}>

/** A trigger may refuse a delete. `refuseLoss` has checked the references, which a dry run may still find in place. */
const tryDeletes = Effect.fnUntraced(function* (
  client: Client["Service"],
  checked: Checked,
  all: Doomed
) {
  const send = beginDryRun(client)
  for (const { ids, ...edit } of all.filter((each) => checked.has(each.collection)))
    yield* inBatches(ids, ($in) =>
      send({ _tag: "DeleteDocuments", ...edit, filter: { _id: { $in } }, isOfRestore: true })
    ).pipe(
      Stream.runDrain,
      Effect.catchTag("EditRefused", ({ reason }) =>
        reason._tag === "ConditionFailed"
          ? Effect.void
          : failCommand(explainRefusal(reason, undefined, "does"))
      )
    )
})

const deleteNewer = Effect.fnUntraced(function* (
  all: Doomed,
  { checked, filter, onProgress }: { checked: Checked; filter: Fields; onProgress: OnProgress },
  isDue: (collection: string, id: string) => boolean
) {
  const client = yield* Client
  for (const { collection, ids: doomed, isAtomic } of all) {
    const edit = { _tag: "DeleteDocuments", collection, filter } as const
    const ids = doomed.filter((id) => isDue(collection, id))
    if (checked.has(collection))
      yield* editByFilter(
        client,
        { ...edit, isOfRestore: true, ...(isAtomic && { isAtomic }) },
        ids,
        false
      ).pipe(
        Stream.runForEach(({ matched }) => onProgress(matched)),
        Effect.catchTag("EditRefused", incomplete)
      )
    else
      for (const $in of Arr.chunksOf(ids, 100)) {
        yield* client.documents.execute({ ...edit, filter: { $and: [{ _id: { $in } }, filter] } })
        yield* onProgress($in.length)
      }
  }
})
