/**
 * Keeps a partial restore from counting anything twice (BK32, BK33).
 *
 * The backup has what triggers had derived within the restored part, so their writes to it are skipped. Their other
 * writes keep the rest in step. A document is an exception if it also depends on a change that stays, as a count does
 * on a newer reply. A program does not declare what a trigger writes, so dry runs find it out: one undoes
 * those changes, and another replays them to the triggers.
 */
import { Client } from "@distri/core"
import { ifAvailable, isOffered } from "@distri/core/operator/editing"
import { listTriggers } from "@distri/core/operator/triggers"
import type { ReferenceInfo } from "@distri/features/upgrades/DataServices"
import {
  MergeOutputs,
  RestoreDocuments,
  type Rows,
  type TriggerWrite
} from "@distri/features/admin/services/RestoreServices"
import { idsAt } from "@distri/functions/references/clearing"
import { changedFields } from "@distri/functions/transaction/triggerOutputs"
import { batchMax } from "@distri/store/command/Limits"
import type { Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { type Checked, matchesOf } from "../db/dataPath.ts"
import * as Deletions from "../db/deletions.ts"
import { failCommand } from "../terminal/Program.ts"
import * as Drift from "./drift.ts"
import * as Plan from "../loading/plan.ts"
import { compareWhole, replay, trace, type Writes } from "./probes.ts"
import * as Rewinds from "./rewinds.ts"
import type { Opened } from "./backupFile.ts"
import { sparing } from "./sparing.ts"
import * as Upgrading from "../loading/upgrading.ts"

type Part = ReadonlyArray<Plan.Changes>

/** What the operator has named: triggers as `COLLECTION.NAME`, and the collections of `--rewind`. */
export type Choices = Record<"rewinds" | "runTriggers" | "skipTriggers", ReadonlyArray<string>>

export const list = Effect.fnUntraced(function* (
  checked: Checked,
  { collections, outputs }: Opened,
  { dryRun, rewinds, runTriggers, skipTriggers }: Choices & { readonly dryRun: boolean }
) {
  const all = checked.size === 0 ? [] : yield* Client.use(listTriggers)
  const handled = all.filter(({ isHistory }) => !isHistory)
  const names = handled.map(({ collection, name }) => `${collection}.${name}`)
  const named = [...runTriggers, ...skipTriggers]
  for (const name of Arr.difference(named, names))
    yield* failCommand(
      `this restore fires no trigger "${name}"${names.length > 0 ? `; name one of ${names.join(", ")}` : ""}`
    )
  for (const name of rewinds.filter((it) => !collections.some((each) => each.name === it)))
    yield* failCommand(`--rewind names "${name}", but the backup has no such collection`)
  const client = yield* Client
  const merging = client.call(MergeOutputs, { outputs: outputs ?? [], isDryRun: dryRun })
  const hasOutputs = outputs !== undefined && outputs.length + handled.length > 0
  return {
    all,
    /** What triggers have written, here or in the backup. A later restore of an earlier backup needs those too. */
    outputs: hasOutputs ? yield* ifAvailable(client, MergeOutputs, merging) : outputs,
    rewinds,
    /** The collections whose triggers have handlers. */
    firing: Arr.dedupe(handled.map(({ collection }) => collection)),
    isHistory: (name: string) => all.some((each) => each.isHistory && each.name === name),
    named,
    skipped: skipTriggers,
    /** Those about which the operator has not decided. */
    unnamed: Arr.difference(names, named)
  }
})

interface Request extends Effect.Success<ReturnType<typeof list>> {
  readonly checked: Checked
  readonly backup: ReadonlyArray<Plan.Source>
  /** Those along which the restore brings back what is below a document. */
  readonly references: ReadonlyArray<ReferenceInfo>
  readonly filter?: Fields
}

/** Returns `wanted` without the documents that are left to the triggers, and the client that must write it. */
export const examine = Effect.fnUntraced(function* (request: Request, wanted: Part) {
  const client = yield* Client
  if (!(yield* isConcerned(request, wanted))) return { client, part: wanted }
  const compared = yield* compare(request, wanted)
  const { firing, upgrade } = compared
  const derived = yield* findDerived(request, compared, wanted)
  const part = yield* Effect.forEach(wanted, (changes) =>
    withoutDerived(upgrade, changes, derived.get(changes.source.name)!)
  )
  yield* Drift.refuse({ firing, part, unnamed: request.unnamed, upgrade, wanted })
  const sealed = findSealed(part, request.references)
  for (const changes of part.filter(({ source }) => request.firing.includes(source.name))) {
    yield* refuseCleared(part, changes)
    yield* refuseAppended(request, part, sealed, changes)
  }
  yield* Rewinds.refuse({ ...request, ...compared, part })
  for (const changes of part)
    yield* Rewinds.refuseLagging({ ...request, ...compared, part }, changes)
  return { client: sparing(client, request, part, sealed), part }
})

/** Like `examine`, but fails if `--field` would overwrite one of these top-level `fields` that triggers derive. */
export const examineFields = Effect.fnUntraced(function* (
  request: Request,
  changes: Plan.Changes,
  fields: ReadonlyArray<string>
) {
  const client = yield* Client
  if (!(yield* isConcerned(request, [changes]))) return client
  const { name } = changes.source
  const part = [changes]
  const compared = yield* compare(request, part)
  const derived = yield* findDerived(request, compared, part)
  for (const [id, { cause, kept, lasting }] of derived.get(name)!)
    for (const field of Arr.intersection([...(kept ?? []), ...lasting], fields))
      return yield* failCommand(
        `triggers derive ${field} of "${id}" of ${name} from changes in ${cause} that would stay, so nothing was restored; leave that document out with --filter, or recompute the field`
      )
  yield* Rewinds.refuse({ ...request, ...compared, part, fields })
  return sparing(client, request, [], new Set())
})

const isConcerned = Effect.fnUntraced(function* ({ checked, firing }: Request, part: Part) {
  if (firing.length === 0 || !part.some(({ source }) => checked.has(source.name))) return false
  if (yield* isOffered(yield* Client, RestoreDocuments)) return true
  return yield* failCommand(
    "nodes of an earlier release cannot hold back their triggers, so nothing was restored; upgrade them first"
  )
})

/** How a document depends on changes which stay. */
interface Dependency {
  /** The collection of one such change. */
  cause: string
  /** The fields that an undo changes, so that the triggers can keep them right. */
  kept?: ReadonlyArray<string>
  /** The fields that only a replay writes, as for a trigger that ignores deletes, or if the undo is refused. */
  lasting: ReadonlyArray<string>
  /** The fields that get the current time. They may differ from the backup, and may be restored. */
  stamps: ReadonlyArray<string>
}

type Derived = Map<string, Dependency>

/** Compares each collection that has triggers with the backup, and follows the cascades of the restore's deletes. */
const compare = Effect.fnUntraced(function* ({ backup, checked, firing }: Request, part: Part) {
  const upgrade = yield* Upgrading.make
  const plans = yield* Effect.forEach(firing, (name) =>
    compareWhole({ backup, checked, upgrade }, name)
  )
  const { isDeleted } = yield* Deletions.follow(
    checked,
    part.map(({ remove, source }) => ({ collection: source.name, ids: [...remove] })),
    (name, id) => part.some(({ replace, source }) => source.name === name && replace.has(id))
  )
  const stays = (name: string, id: string) => !Plan.restores(part, name, id) && !isDeleted(name, id)
  return { firing: plans, isDeleted, stays, upgrade }
})
type Comparison = Effect.Success<ReturnType<typeof compare>>

const findDerived = Effect.fnUntraced(function* (
  request: Request,
  { firing, isDeleted }: Comparison,
  part: Part
) {
  const found = new Map<string, Derived>(part.map(({ source }) => [source.name, new Map()]))
  for (const plan of firing) {
    const { newer, same, source } = plan
    const { name } = source
    const stays = (id: string) => !same.has(id) && !Plan.restores(part, name, id)
    const update = ({ collection, id, stamps }: TriggerWrite, change: (it: Dependency) => void) => {
      if (!Plan.restores(part, collection, id)) return
      const derived = found.get(collection)!
      if (!derived.has(id)) derived.set(id, { cause: name, lasting: [], stamps: [] })
      const dependency = derived.get(id)!
      dependency.stamps = Arr.union(dependency.stamps, stamps)
      change(dependency)
    }
    const earlier = Stream.filter(source.documents, ({ _id }) => stays(_id))
    const [undoneRows, replayedRows]: [Array<Rows>, Array<Rows>] = [[], []]
    const visit = (undo: Writes, redo: Writes) => {
      const [undone, replayed] = [undo.written, redo.written]
      undoneRows.push(...undo.rows)
      replayedRows.push(...redo.rows)
      const written = Arr.groupBy(undone, ({ collection, id }) => `${collection}/${id}`)
      for (const write of undone)
        update(write, (it) => {
          if (write.fields.length > 0 || (write.isDeleted && write.stamps.length === 0))
            it.kept = Arr.union(it.kept ?? [], write.fields)
        })
      for (const write of replayed) {
        const alike = written[`${write.collection}/${write.id}`] ?? []
        const fields = Arr.difference(
          write.named,
          alike.flatMap((it) => [...it.named, ...it.fields])
        )
        update(write, (it) => (it.lasting = Arr.union(it.lasting, fields)))
      }
    }
    const [kept, cascaded] = [false, true].map((goes) =>
      [...newer].filter((id) => stays(id) && isDeleted(name, id) === goes)
    )
    yield* trace(request, name, kept!, earlier, visit)
    // The leader spares nothing from the triggers of a large cascade, so those still keep the documents that remain.
    const remaining = ({ rows, written }: Writes) => ({
      rows,
      written: written.filter(({ collection, id }) => !isDeleted(collection, id))
    })
    yield* trace(request, name, cascaded!, Stream.empty, (undo, redo) =>
      visit(remaining(undo), remaining(redo))
    )
    yield* refuseRows(part, name, undoneRows, replayedRows)
  }
  return found
})

/** The ids of the documents that triggers have added or deleted for changes in `cause` are unknown, so any may be one. */
const refuseRows = Effect.fnUntraced(function* (
  part: Part,
  cause: string,
  undone: Writes["rows"],
  replayed: Writes["rows"]
) {
  const isReached = ({ collection, id }: Rows["parents"][number]) =>
    part.some(
      ({ below, changed, same, source }) =>
        source.name === collection && [below, changed, same].some((ids) => ids.has(id))
    )
  for (const { missing, remove, source } of part) {
    const isOwn = ({ collection }: Rows) => collection === source.name
    const [before, after] = [undone.filter(isOwn), replayed.filter(isOwn)]
    const refuse = (what: string) =>
      failCommand(
        `triggers have ${what} ${source.name} for changes in ${cause} that would stay, and the restore could undo that, so nothing was restored; restore those changes too (with --filter and --drop), or leave those documents out with --filter`
      )
    if (remove.size > 0 && after.some(({ isMatch }) => isMatch)) yield* refuse("added documents to")
    const mayReturn = before.some(({ isMatch, parents }) => isMatch || parents.some(isReached))
    if (missing.size > 0 && mayReturn && after.some(({ deletes }) => deletes))
      yield* refuse("deleted documents of")
  }
})

/** The backup's derived values assume the references that the restore clears. */
const refuseCleared = (part: Part, changes: Plan.Changes) => {
  const { dangling, source } = changes
  const cleared = (dangling.size > 0 ? source.documents : Stream.empty).pipe(
    Stream.filter(({ _id }) => Plan.restores(part, source.name, _id)),
    Stream.map((before) => ({
      id: before._id,
      before,
      after: Plan.withoutDangling(changes, before)
    })),
    Stream.filter(({ after, before }) => after !== before)
  )
  return Stream.runForEach(
    Stream.grouped(cleared, batchMax),
    Effect.fnUntraced(function* (batch) {
      for (const { collection, id, named } of (yield* replay(source.name, batch)).written)
        if (named.length > 0 && Plan.restores(part, collection, id))
          return yield* failCommand(
            `triggers derive "${id}" of ${collection} from a reference of ${source.name} that would be cleared, so nothing was restored; first restore the deleted documents of ${Arr.dedupe([...dangling.keys()].map(({ to }) => to)).join(", ")}, which you can delete again afterwards`
          )
    })
  )
}

/** If the row that a trigger has appended for a change stays, as in a ledger, the row for its undo must not be skipped. */
const refuseAppended = Effect.fnUntraced(function* (
  request: Request,
  part: Part,
  sealed: ReadonlySet<string>,
  { missing, remove, replace, source }: Plan.Changes
) {
  /** By collection with rows that stay: the documents that those belong to. */
  const owners = new Map<string, Set<string>>()
  for (const each of part.filter(({ source: { name } }) => sealed.has(name))) {
    const { name } = each.source
    // Below a match, the plan does not list the newer documents.
    const { newer } =
      each.below.size > 0 ? yield* Plan.ofAll(request.checked, Upgrading.none, each.source) : each
    const ids = [...newer].filter((id) => !each.remove.has(id))
    if (ids.length > 0) owners.set(name, yield* ownersOf(request.checked, name, ids))
  }
  const unlisted = [...sealed].filter((name) => !part.some(({ source }) => source.name === name))
  if (owners.size + unlisted.length === 0) return
  const mayStay = ({ collection, parents }: Rows) =>
    unlisted.includes(collection) ||
    (owners.has(collection) &&
      (parents.length === 0 ||
        parents.some((it) => owners.get(collection)!.has(`${it.collection}/${it.id}`))))
  const found: Array<string> = []
  // Apart, so that the add for one kind of change and that for the undo of another do not pass for a pair.
  for (const [newer, ids] of [
    [remove, new Set()],
    [[], missing],
    [[], replace]
  ] as const) {
    const earlier = Stream.filter(ids.size > 0 ? source.documents : Stream.empty, ({ _id }) =>
      ids.has(_id)
    )
    yield* trace(request, source.name, newer, earlier, (undone, replayed) =>
      found.push(
        ...Arr.intersection(
          appendedBy(undone),
          appendedBy({ ...replayed, rows: replayed.rows.filter(mayStay) })
        )
      )
    )
  }
  for (const name of found)
    return yield* failCommand(
      `triggers have added documents to ${name} for the changes in ${source.name} that this would undo, and those would stay, so nothing was restored; select with --filter only what must come back, or restore both collections with --filter and --drop, or each with a command of its own, ${name} first`
    )
})

const appendedBy = ({ rows, written }: Writes) =>
  rows
    .flatMap(({ adds, collection }) => (adds ? collection : []))
    .filter((name) => !written.some((it) => it.collection === name && it.isDeleted))

/** The documents whose deletes would cascade to those with `ids`, each as `COLLECTION/ID`. */
const ownersOf = Effect.fnUntraced(function* (checked: Checked, name: string, ids: Array<string>) {
  const owners = new Set<string>()
  for (const { from, onDelete, path, to } of yield* Deletions.fetchReferences)
    for (const $in of from === name && onDelete === "cascade" ? Arr.chunksOf(ids, 500) : [])
      for (const row of yield* matchesOf(checked, name, { _id: { $in } }, path.split(".", 1)))
        for (const id of idsAt(row, path)) owners.add(`${to}/${id}`)
  return owners
})

/** The triggers can keep a document right only if it exists, and nothing else in it is to be restored. */
const withoutDerived = Effect.fnUntraced(function* (
  upgrade: Upgrading.Upgrade,
  changes: Plan.Changes,
  derived: Derived
) {
  if (derived.size === 0) return changes
  const { missing, remove, source } = changes
  const idsWith = (holds: (it: Dependency) => unknown) =>
    [...derived.keys()].filter((id) => holds(derived.get(id)!))
  const left = new Set(idsWith(({ kept }) => kept))
  const conflicts = idsWith(({ kept, lasting }) => kept || lasting.length > 0).filter(
    (id) => missing.has(id) || remove.has(id)
  )
  const documents = Stream.filter(source.documents, ({ _id }) => derived.has(_id))
  yield* Plan.forEachWithCurrent({ upgrade }, source.name, documents, (document, current) => {
    const { kept, lasting, stamps } = derived.get(document._id)!
    const isLost = (field: string) =>
      kept ? ![...kept, ...stamps].includes(field) : lasting.includes(field)
    if (changedFields(document, current ?? {}).some(isLost)) conflicts.push(document._id)
  })
  for (const id of conflicts)
    return yield* failCommand(
      `triggers derive "${id}" of ${source.name} from changes in ${derived.get(id)!.cause} that would stay, so nothing was restored; restore those too (with --drop for newer documents), leave that document out with --filter, or restore its other fields with --field`
    )
  const replace = new Set([...changes.replace].filter((id) => !left.has(id)))
  const same = new Set([...changes.same].filter((id) => !left.has(id)))
  const changed = new Set([...changes.changed, ...left])
  return { ...changes, changed, replace, same, count: missing.size + replace.size + remove.size }
})

/** The collections in which the backup has what triggers would add. A new id differs in each run, so it tells nothing. */
const findSealed = (part: Part, references: ReadonlyArray<ReferenceInfo>) => {
  const sealed = new Set(
    part.flatMap(({ missing, source }) => (missing.size > 0 ? source.name : []))
  )
  for (const name of sealed)
    for (const { from, onDelete, to } of references)
      if (to === name && onDelete === "cascade") sealed.add(from)
  for (const { count, newer, remove, same, source } of part)
    if (count + same.size > 0 && newer.size === remove.size) sealed.add(source.name)
  return sealed
}
