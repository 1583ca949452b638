/** Fails a write of a mutation that would break a reference, before that write is published (RF2, RF4). */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { operatorNames } from "@distri/store/command/Command"
import { ConditionFailed, DocumentNotFound } from "@distri/store/command/Refusal"
import type { Stored } from "@distri/store/state/State"
import { isId } from "@distri/store/value/Canonical"
import type { Document, Fields } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import type { Any } from "@distri/database/collection/schema/Definition"
import { idsAt } from "@distri/database/collection/checkedReferences"
import { fieldOf } from "@distri/database/collection/upgrades/differences"
import { suppliedBy } from "@distri/database/collection/upgrades/supplied"
import type { Edge } from "@distri/database/node/references/references"
import type { Restriction } from "../access/restriction.ts"
import type { Source } from "../stored/scan.ts"
import { upgraded } from "../stored/upgraded.ts"
import type { DbOperation } from "../DbWrite.ts"
import { IsAwaited } from "./awaited.ts"
import { edgesTo, getTarget, goneWith, idsOf, linksTo, visitReferrers } from "./edges.ts"
import { Orphans, orphansAt } from "./orphans.ts"
import { addedIn, findTaken, takenError } from "./reuse.ts"
import { begunIn, valuesMax } from "./storage.ts"

/** A write that has been applied to a copy of the draft. */
export interface Applied {
  readonly definition: Any
  readonly operation: DbOperation
  readonly changes: ReadonlyArray<Change>
  /** The copy. */
  readonly after: Source
}

/** The operations of a transaction. Its commit validates what they read. */
export interface Steps {
  readonly get: (collection: string, id: string) => Effect.Effect<unknown>
  /** Makes the run depend on which of these documents exist, but not on their contents. */
  readonly dependOnIds: (definition: Any, ids: ReadonlyArray<string>) => Effect.Effect<unknown>
  readonly followCascades: () => Effect.Effect<unknown>
  /** The state before the write. */
  readonly source?: () => Source
  /** Undefined if the writer has no rule there. */
  readonly visibleIn: (definition: Any) => Effect.Effect<Restriction | undefined>
}

/** Whether `operation` may give the field at `path` a value. */
const mayWrite = (operation: DbOperation, path: string): boolean =>
  !operation._tag.startsWith("Update") ||
  "replace" in operation ||
  "rename" in operation ||
  "upsert" in operation ||
  operatorNames.some((name) => {
    const operands = Object(operation)[name]
    if (operands === undefined) return false
    // A default takes the place of a field that is unset.
    const paths: Array<string> = name === "unset" ? operands : Object.keys(operands)
    return paths.some((each) => fieldOf(each) === fieldOf(path))
  })

/** Whether it is an update that can neither add a document nor change a reference, and so needs no check. */
export const keepsReferences = ({ after, definition, operation }: Applied): boolean =>
  operation._tag.startsWith("Update") &&
  !("upsert" in operation) &&
  !after.host.references.from(definition.collection).some(({ path }) => mayWrite(operation, path))

/** An id that a document had before is not checked, so that one from before the reference can still be changed. */
export const checkTargets = Effect.fnUntracedEager(function* (applied: Applied, steps: Steps) {
  const { after: source, changes, definition, operation } = applied
  for (const edge of source.host.references.from(definition.collection)) {
    if (!edge.isChecked || !mayWrite(operation, edge.path)) continue
    const all: Array<string> = []
    const added: Array<string> = []
    for (const { after, before } of changes) {
      if (after === undefined) continue
      const earlier = before ? yield* shownIds(applied, edge, before) : []
      for (const id of yield* idsOf(definition, edge.path, after)) {
        if (isId(id)) all.push(id)
        if (!earlier.includes(id)) added.push(id)
      }
    }
    yield* steps.dependOnIds(edge.to, distinct(all))
    if (added.length > 0) yield* requireAll(source, edge, distinct(added), steps)
  }
})

/** Most writes have one id, for which a set would cost more than the check. */
const distinct = (ids: Array<string>) => (ids.length > 1 ? [...new Set(ids)] : ids)

/** Without those that a cascade has yet to clear. */
const shownIds = ({ after: source, definition }: Applied, edge: Edge, stored: Stored) => {
  const all = idsOf(definition, edge.path, stored)
  if (edge.onDelete !== "clear") return all
  return Effect.flatMapEager(orphansAt(source), (orphans) => {
    if (orphans === undefined) return all
    const stays = (id: string) => Effect.map(orphans.isGone(edge, id), (isGone) => !isGone)
    return Effect.flatMap(all, (ids) => Effect.filter(ids, stays))
  })
}

function* requireAll(
  source: Source,
  edge: Edge,
  ids: Iterable<string>,
  steps: Steps
): Effect.fn.Return<void, DocumentNotFound> {
  const { to } = edge
  yield* steps.followCascades()
  const orphans = yield* orphansAt(source)
  const visible = yield* steps.visibleIn(to)
  if (orphans?.concern(to)) yield* orphans.preloadTargets(edge, ids)
  for (const id of ids) {
    const target = isId(id) ? yield* getTarget(source, edge, id) : undefined
    const exists =
      target !== undefined &&
      !(orphans?.concern(to) && (yield* orphans.isGone(edge, id))) &&
      (visible === undefined ||
        // The rule may depend on a field that a cascade has yet to clear.
        visible.has(
          yield* upgraded(to, (orphans && (yield* orphans.correct(to, target))) ?? target)
        ))
    if (exists) continue
    // A cascade that is under way would delete what a restore has just written.
    if ((yield* IsAwaited)(to.collection, id) && !(orphans && (yield* orphans.isGone(edge, id))))
      continue
    yield* steps.get(to.collection, id)
    return yield* new DocumentNotFound({ collection: to.collection, id })
  }
}

/** A new document under the id of a deleted one would bring back what the cascade has not reached. */
export const checkReuse = Effect.fnUntraced(function* (
  applied: Applied,
  steps: Steps,
  uncascaded: ReadonlyArray<string> = []
) {
  const { after, changes, definition } = applied
  const { collection } = definition
  if (linksTo(after, collection).length === 0) return
  const ids = addedIn(changes)
  if (ids.length === 0) return
  yield* steps.followCascades()
  const freed = new Set([
    ...uncascaded,
    ...changes.flatMap(({ id, kind }) => (kind === "expired" ? id : []))
  ])
  const id = yield* findTaken(steps.source?.() ?? after, { collection, ids, freed })
  if (id !== undefined) return yield* takenError(collection, id)
})

/** A search of `checkRefusals`: for the documents that match `where`, and have one of `values` at `path`. */
export interface Walked extends Pick<Edge, "path" | "sort"> {
  readonly definition: Any
  readonly values: ReadonlyArray<string>
  readonly where?: Fields
}

/** A document that the same cascade deletes refuses nothing. So this walks all of it that leads to a `refuse`. */
export const checkRefusals = Effect.fnUntraced(function* (applied: Applied, steps: Steps) {
  const { after: source, changes, definition } = applied
  const { references } = source.host
  const leadsToRefusal = (collection: string) =>
    [...references.below([collection])].some((name) =>
      references.to(name).some(({ onDelete }) => onDelete === "refuse")
    )
  const deleted = deletedIn(changes)
  const walked: Array<Walked> = []
  if (deleted.length === 0 || !leadsToRefusal(definition.collection)) return walked
  const queue = goneWith(references, definition.collection, deleted)
  const begun = [definition.collection, ...(yield* begunIn(source))]
  const orphans = new Orphans(source, begun, [...queue])
  const visited = new Set<string>()
  for (const gone of queue)
    for (const edge of edgesTo(references, gone)) {
      const { collection } = edge.from
      const isFollowed = edge.onDelete === "cascade" && leadsToRefusal(collection)
      if (!isFollowed && edge.onDelete !== "refuse") continue
      const found: Array<Stored> = []
      const where = isFollowed ? {} : notOwnedBy(applied, deleted, collection)
      for (const values of Arr.chunksOf(gone.values, valuesMax))
        yield* visitReferrers(source, edge, values, (match) => found.push(match), { where })
      const { from, path, sort } = edge
      walked.push({ definition: from, path, sort, values: gone.values, where })
      if (isFollowed) {
        const unseen = found.filter(({ document }) =>
          isNew(visited, `${collection} ${document._id}`)
        )
        const documents = unseen.map(({ document }) => document)
        queue.push(...goneWith(references, collection, documents))
      } else yield* requireOrphans(orphans, edge, found, gone.values, steps)
    }
  // A referrer survives if one of its ancestors moves out of the cascade.
  for (const { edge, value } of orphans.ancestors.values())
    if (!leadsToRefusal(edge.to.collection) || hasSuppliedReference(source, edge.to))
      walked.push({ definition: edge.to, path: edge.key, sort: [], values: [value] })
  return walked
})

/** If so, a search by the stored references may miss a document. */
const hasSuppliedReference = ({ host }: Source, definition: Any) =>
  host.references
    .from(definition.collection)
    .some(({ path }) => suppliedBy(definition)?.differences(fieldOf(path)))

/** Lets the store pass over most documents of a deleted tenant, which is far quicker than to follow each one. */
const notOwnedBy = (
  { after, definition }: Applied,
  deleted: ReadonlyArray<Document>,
  collection: string
): Fields =>
  Object.fromEntries(
    (deleted.length > valuesMax ? [] : after.host.references.from(collection))
      .filter(({ hidesOrphans, onDelete }) => onDelete === "cascade" && hidesOrphans)
      .filter(({ to }) => to.collection === definition.collection)
      .map(({ key, path }) => [path, { $nin: deleted.flatMap((each) => idsAt(each, key)) }])
  )

export const deletedIn = (changes: ReadonlyArray<Change>): Array<Document> =>
  changes.flatMap(({ before, kind }) => (kind === "deleted" ? [before!.document] : []))

/** The expired documents that a write has removed to get their unique keys or their room. */
export const evictedIn = (changes: ReadonlyArray<Change>): Array<Document> => {
  const expired = changes.filter(({ kind }) => kind === "expired")
  const added = new Set(expired.length > 0 ? addedIn(changes) : [])
  return expired.flatMap(({ before, id }) => (added.has(id) ? [] : [before!.document]))
}

const isNew = (seen: Set<string>, name: string) => seen.size < seen.add(name).size

const requireOrphans = Effect.fnUntraced(function* (
  orphans: Orphans,
  { from, path, to }: Edge,
  referrers: ReadonlyArray<Stored>,
  values: ReadonlyArray<string>,
  steps: Steps
) {
  yield* orphans.preload(from, referrers)
  for (const stored of referrers) {
    if ((yield* orphans.correct(from, stored)) === undefined) continue
    yield* steps.get(from.collection, stored.document._id)
    const id = idsAt(stored.document, path).find((each) => values.includes(each))
    // Not the id of the referrer, which the rules may hide.
    return yield* new ConditionFailed({
      issue: `"${id}" of "${to.collection}" cannot be deleted, because "${path}" of a document of "${from.collection}" refers to it; delete or change that first`
    })
  }
})
