/** `distri restore --field`: puts back some fields of existing documents, and keeps all other changes (BK31). */
import { Backup, Client } from "@distri/core"
import type { Document } from "@distri/store/value/Value"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { listChecked } from "../db/dataPath.ts"
import { announce } from "../db/checks.ts"
import {
  applied,
  type Change,
  changesAt,
  leavesOf,
  type Path,
  toUpdate,
  valueAt
} from "../db/fieldChanges.ts"
import { checkWriter } from "../db/filterChecks.ts"
import * as Patching from "../loading/patching.ts"
import { namesOf, typeAt } from "../db/schema/fields.ts"
import { fetchTypes } from "../db/schema/records.ts"
import { noteHints } from "../operator/Operator.ts"
import { note, notFound, plural, reportAll } from "../terminal/Output.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import { grantsAccess } from "../loading/access.ts"
import type { Opened } from "./backupFile.ts"
import type * as Filtered from "./filtered.ts"
import { changesOf, emptyPlan, type Source } from "../loading/plan.ts"
import * as Preview from "./preview.ts"
import * as Triggered from "./triggered.ts"

type Options = Omit<Filtered.Options, "drop" | "keeps">

export const restore = Effect.fnUntraced(function* (
  backup: Opened,
  stored: Source,
  fields: ReadonlyArray<string>,
  options: Options
) {
  const { name } = stored
  if (grantsAccess(name) && !options.restoreAccess)
    return yield* failCommand(
      `a field of ${name} could bring back revoked access, so nothing was restored; add --restore-access to restore it anyway`
    )
  const target = yield* Patching.open(yield* listChecked(options.unchecked), name)
  const source = { ...stored, documents: target.upgrade(name, stored.documents) }
  if (target.checked.has(name)) yield* checkWriter(name, options.filter, source.documents)
  const paths = fields.map((field) => field.split("."))
  const plan = yield* compare(target, source, paths, options)
  yield* show(name, plan)
  const total = plan.changed.size
  if (total === 0) return yield* note("there is nothing to change")
  const { checked } = target
  const tool = yield* Triggered.examineFields(
    {
      ...(yield* Triggered.list(checked, backup, options)),
      backup: backup.collections,
      checked,
      references: []
    },
    changesOf({ ...emptyPlan(source), changed: plan.changed }, { drop: false, keeps: false }),
    paths.map(([field]) => field!)
  )

  const documents = Stream.filter(source.documents, ({ _id }) => plan.changed.has(_id))
  const written = Stream.map(
    documents,
    (each) => applied({ _id: each._id }, changesAt({}, each, paths)) as Document
  )
  yield* Backup.checkFiles(
    (yield* Client).documents,
    [{ ...source, documents: written }],
    false
  ).pipe(Effect.catchTag("BackupError", ({ issue }) => failCommand(issue)))
  const items = Stream.map(documents, (document) => ({ document }))
  const { write } = yield* Patching.prepare(target, {
    items,
    danglingAdvice:
      "\nrestore the missing document first, or exclude those that refer to it with --filter",
    toEdit: ({ document }, current) => {
      const changes = changesAt(current, document, paths)
      return classify(current, changes, options) === "changed"
        ? toUpdate(name, document._id, changes)
        : undefined
    }
  }).pipe(Effect.provideService(Client, tool))
  if (!(yield* Preview.confirmByFlag(total, options))) return
  yield* announce(`restores ${fields.join(", ")} in ${plural(total, "document")} of "${name}"`)
  yield* Backup.suspendBound((yield* Client).documents, name)
  yield* note(`changed ${plural((yield* write(total)).updated, "document")}`)
})

/** The filter applies to the result, because it may name the very field that the mistake has changed. */
const classify = (
  current: Document | undefined,
  changes: ReadonlyArray<Change>,
  { matches }: Options
) => {
  if (current === undefined) return "deleted"
  if (changes.length === 0) return "same"
  return matches(applied(current, changes) as Document) ? "changed" : "foreign"
}

/** Ids, by the result of `classify`. `cleared` are those of `changed` that lose a field. */
type Plan = Record<ReturnType<typeof classify> | "cleared", Set<string>>

/** The keys of a record may all differ. */
const suggestionsMax = 1000

const compare = Effect.fnUntraced(function* (
  { withCurrent }: Patching.Target,
  { count, documents, name }: Source,
  paths: ReadonlyArray<Path>,
  options: Options
) {
  const plan: Plan = {
    changed: new Set(),
    cleared: new Set(),
    deleted: new Set(),
    foreign: new Set(),
    same: new Set()
  }
  const type = (yield* fetchTypes(name))?.current ?? []
  // A path that neither the schema nor a document has is a typo.
  const unseen = new Set(paths.filter((path) => path.reduce(typeAt, type).length === 0))
  const known = new Set(namesOf(type))
  const observe = (document: Document) => {
    for (const path of unseen) if (valueAt(document, path) !== undefined) unseen.delete(path)
    if (unseen.size > 0 && known.size < suggestionsMax)
      for (const path of leavesOf(document)) known.add(path[0]!).add(path.join("."))
  }
  const parents = paths.flatMap((path) => path.map((_, length) => path.slice(0, length)))
  const matching = documents.pipe(
    Stream.filter((document) => (observe(document), options.matches(document))),
    Stream.map((document) => ({ document }))
  )
  const pairs = Progress.ofItems(withCurrent(matching), `reading ${name}`, count)
  yield* Stream.runForEach(pairs, ({ current, item: { document } }) => {
    if (current !== undefined) observe(current)
    const list = parents.find((path) =>
      [document, current ?? {}].some((each) => Array.isArray(valueAt(each, path)))
    )
    if (list !== undefined)
      return failCommand(
        `--field cannot name a part of a list, whose items may have moved; restore the whole list with --field ${list.join(".")}`
      )
    const changes = changesAt(current, document, paths)
    const kind = classify(current, changes, options)
    plan[kind].add(document._id)
    if (kind === "changed" && changes.some(({ value }) => value === undefined))
      plan.cleared.add(document._id)
    return Effect.void
  })
  if (Object.values(plan).every(({ size }) => size === 0))
    return yield* failCommand(
      `the backup has no matching document of ${name}; a filter selects documents by their values in the backup`
    )
  for (const path of unseen) yield* notFound("document with the field", path.join("."), [...known])
  return plan
})

const show = Effect.fnUntraced(function* (collection: string, plan: Plan) {
  const { changed, cleared, deleted, foreign, same } = plan
  const leave = deleted.size + foreign.size
  yield* reportAll([{ collection, update: changed.size, same: same.size, leave }], {
    COLLECTION: (row) => row.collection,
    UPDATE: (row) => row.update,
    SAME: (row) => row.same,
    LEAVE: (row) => row.leave
  })
  yield* noteHints([
    ...Preview.hint(collection, changed, "update, which undoes all later changes of these fields"),
    ...Preview.hint(collection, cleared, "lose a field that the backup lacks"),
    ...Preview.hint(collection, deleted, "leave deleted; a restore without --field adds them"),
    ...Preview.hint(collection, foreign, "leave, since they no longer match the filter")
  ])
})
