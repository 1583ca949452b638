/** `distri restore --filter`: shows what would change in a running cloud, and with `--yes` changes it (BK19). */
import { Backup, Client } from "@distri/core"
import { cleared, idsAt } from "@distri/core/functions/references/clearing"
import { compile } from "@distri/store/filter/compile"
import * as Filter from "@distri/store/filter/Filter"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as Struct from "effect/Struct"
import { readObject } from "../db/Arguments.ts"
import { listCascades, listReferences } from "../db/Cascades.ts"
import { noteHints } from "../operator/Operator.ts"
import { note, plural, reportAll } from "../Output.ts"
import { failCommand } from "../Program.ts"
import * as Progress from "../Progress.ts"
import * as Plan from "./plan.ts"
import * as Upgrading from "./upgrading.ts"

export interface Options {
  readonly filter: Fields
  readonly matches: (document: Document) => boolean
  /** Leaves the documents that have changed. */
  readonly keeps: boolean
  /** Deletes the matches that the backup lacks. */
  readonly drop: boolean
  readonly yes: boolean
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

const changesOf = (plan: Plan.Plan, { drop, keeps }: Options) => {
  const [replace, remove] = [keeps ? none : plan.changed, drop ? plan.newer : none]
  return { ...plan, replace, remove, count: plan.missing.size + replace.size + remove.size }
}
type Changes = ReturnType<typeof changesOf>

export const restore = Effect.fnUntraced(function* (
  stored: ReadonlyArray<Plan.Source>,
  names: ReadonlyArray<string>,
  options: Options
) {
  if ((yield* listCascades).length > 0)
    return yield* failCommand(
      "a cascade is under way, which could delete what this restores; repeat the command once distri db cascades lists none"
    )
  const [references, upgrade] = [yield* listReferences, yield* Upgrading.make]
  const all = stored.map((each) => ({ ...each, documents: upgrade(each.name, each.documents) }))
  const selected = all.filter(({ name }) => names.includes(name))
  const plans = yield* Plan.make({ ...options, all, selected, references, upgrade })
  const concerned = plans
    .map((plan) => changesOf(plan, options))
    .filter((each) => each.count + each.same.size + leftIn(each) > 0)
  if (!plans.some(hasMatches))
    return yield* failCommand(
      `no document of ${selected.length === 1 ? selected[0]!.name : "the backup"} matches the filter; check the field's name, or take an earlier backup`
    )
  yield* show(concerned)
  const total = concerned.reduce((sum, { count }) => sum + count, 0)
  if (total === 0) return yield* note("there is nothing to change")
  if (!options.yes)
    return yield* failCommand(`this would change ${plural(total, "document")}; confirm with --yes`)
  yield* apply(concerned, options.filter, total)
  yield* note(`changed ${plural(total, "document")}`)
})

const hasMatches = ({ changed, foreign, missing, orphaned, same }: Plan.Plan) =>
  [changed, foreign, missing, orphaned, same].some(({ size }) => size > 0)

const leftIn = ({ changed, foreign, newer, orphaned, remove, replace }: Changes) =>
  changed.size - replace.size + newer.size - remove.size + foreign.size + orphaned.size

const show = Effect.fnUntraced(function* (all: ReadonlyArray<Changes>) {
  const rows = all.map((each) => ({
    collection: each.source.name,
    add: each.missing.size,
    replace: each.replace.size,
    delete: each.remove.size,
    same: each.same.size,
    leave: leftIn(each)
  }))
  yield* reportAll(rows, {
    COLLECTION: (row) => row.collection,
    ADD: (row) => row.add,
    REPLACE: (row) => row.replace,
    DELETE: (row) => row.delete,
    SAME: (row) => row.same,
    LEAVE: (row) => row.leave
  })
  yield* noteHints([...all.flatMap(hintsOf), ...all.flatMap(danglingIn)])
})

const hintsOf = ({ foreign, newer, orphaned, remove, replace, source }: Changes) =>
  [
    {
      ids: replace,
      what: "replace, which undoes all later changes; --on-conflict keep leaves them"
    },
    { ids: remove, what: "delete, since the backup lacks them" },
    {
      ids: remove === newer ? none : newer,
      what: "leave, although the backup lacks them; --drop deletes them"
    },
    { ids: foreign, what: "leave, since they no longer match the filter" },
    {
      ids: orphaned,
      what: "leave out, since what they belong to is deleted"
    }
  ].flatMap(({ ids, what }) => {
    const [first] = ids
    return first === undefined
      ? []
      : `${source.name}: ${plural(ids.size, "document")}, such as ${first}, to ${what}`
  })

const danglingIn = ({ dangling }: Changes) =>
  Array.from(dangling, ([{ from, onDelete, path, to }, ids]) => {
    const outcome = { cascade: "so its documents are left out", clear: "so it is cleared" }[
      onDelete
    ]
    return `${from}.${path} names ${plural(ids.size, "deleted document")} of ${to}, such as ${[...ids][0]}, ${outcome ?? "which stays so"}; to avoid that, restore those first`
  })

const withoutDangling = ({ dangling }: Changes, document: Document) =>
  [...dangling].reduce((result, [reference, gone]) => {
    const ids = idsAt(result, reference.path).filter((id) => gone.has(id))
    return reference.onDelete === "clear" && ids.length > 0
      ? cleared(reference, result, ids)
      : result
  }, document)

const apply = Effect.fnUntraced(function* (
  all: ReadonlyArray<Changes>,
  filter: Fields,
  total: number
) {
  const { documents } = yield* Client
  const onProgress = yield* Progress.counter("restoring", total)
  const collections = all
    .filter(({ missing, replace }) => missing.size + replace.size > 0)
    .map((changes) => ({
      ...changes.source,
      documents: changes.source.documents.pipe(
        Stream.filter(({ _id }) => changes.missing.has(_id) || changes.replace.has(_id)),
        Stream.map((document) => withoutDangling(changes, document))
      )
    }))
  yield* Effect.catchTag(
    Backup.checkFiles(documents, collections, false),
    "BackupError",
    ({ issue }) => failCommand(issue)
  )
  // These go first, since one of them may have a unique key of the backup's.
  for (const { remove, source } of all.toReversed())
    for (const $in of Arr.chunksOf(remove, 100)) {
      const selection = { collection: source.name, filter: { $and: [{ _id: { $in } }, filter] } }
      yield* documents.execute({ _tag: "DeleteDocuments", ...selection })
      yield* onProgress($in.length)
    }
  const checked = collections.map((each) => Struct.omit(each, ["mayHaveFiles"]))
  yield* Backup.restore(documents, checked, { onConflict: "replace", onProgress }).pipe(
    Effect.catchTag("AddAllFailed", ({ reason }) =>
      failCommand(
        `the restore is incomplete: ${reason.message.replace(", or drop the collection first", "")}\nfix that, then repeat the command`
      )
    )
  )
}, Effect.scoped)
