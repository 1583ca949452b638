/**
 * Compares the documents of a backup that match a filter with a running cloud, and finds what a restore would change
 * (BK19). It keeps ids in memory, and no documents.
 */
import type { Backup } from "@distri/core"
import type { ReferenceInfo } from "@distri/features/upgrades/DataServices"
import { cleared, idsAt } from "@distri/functions/references/clearing"
import { equals } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { streamDocuments } from "../db/Arguments.ts"
import { type Checked, idsOf } from "../db/dataPath.ts"
import type { UserError } from "../terminal/Program.ts"
import * as Progress from "../terminal/Progress.ts"
import * as Access from "./access.ts"
import type { Upgrade } from "./upgrading.ts"

export type Source = Backup.Collection<UserError>

/** Ids, by what the cloud has under them. */
export interface Plan {
  readonly source: Source
  /** Nothing. */
  readonly missing: Set<string>
  /** Another version that matches the filter. */
  readonly changed: Set<string>
  readonly same: Set<string>
  /** A document that does not match the filter, and so may be somebody else's by now. */
  readonly foreign: Set<string>
  /** A match that the backup lacks. */
  readonly newer: Set<string>
  /** Nothing or another version, and it lacks the document whose delete would cascade to this one. */
  readonly orphaned: Set<string>
  /** It differs from the backup, and stays so because it decides about access. */
  readonly withheld: Set<string>
  /** Any version. The document belongs to a match by `cascade`. */
  readonly below: Set<string>
  /** Of `below`, the same version. An interrupted restore may have written it, with what triggers had derived. */
  readonly intact: Set<string>
  /** By reference: the deleted documents that those to be written name, and that stay deleted. */
  readonly dangling: Map<ReferenceInfo, Set<string>>
}

export interface Request {
  readonly all: ReadonlyArray<Source>
  readonly selected: ReadonlyArray<Source>
  readonly filter: Fields
  readonly matches: (document: Document) => boolean
  readonly references: ReadonlyArray<ReferenceInfo>
  readonly upgrade: Upgrade
  readonly checked: Checked
  /** Those that `--collection` names. */
  readonly named: ReadonlyArray<string>
  readonly restoreAccess: boolean
}

type Comparison = Pick<Request, "checked" | "filter" | "matches" | "upgrade">

const idsAtOnce = 500

/** In an order in which a document comes after those that it refers to. */
export const make = Effect.fnUntraced(function* (request: Request) {
  const plans = new Map(request.all.map((source) => [source.name, emptyPlan(source)]))
  for (const { name } of request.selected) yield* compare(request, plans.get(name)!)
  const references = request.references.filter(
    ({ from, key, to }) => key === "_id" && plans.has(from) && plans.has(to)
  )
  const cascades = references.filter(({ onDelete }) => onDelete === "cascade")
  const linksOf = makeLinksOf(plans)
  yield* addCascaded(request, plans, cascades, linksOf)
  if (!request.restoreAccess)
    yield* Access.withhold(request.checked, plans, request.named.includes(Access.users))
  yield* leaveOutOrphans(plans, cascades, linksOf)
  for (const reference of references.filter((each) => !cascades.includes(each)))
    yield* findDangling(plans, reference, linksOf)
  for (const plan of plans.values()) {
    yield* compareCleared(request, plan)
    yield* compareBelow(request, plan)
  }
  return inOrder(plans, request.references).filter(
    (plan) =>
      request.selected.includes(plan.source) ||
      plan.missing.size + plan.orphaned.size + plan.withheld.size + plan.below.size > 0
  )
})

export const emptyPlan = (source: Source): Plan => ({
  source,
  missing: new Set(),
  changed: new Set(),
  same: new Set(),
  foreign: new Set(),
  newer: new Set(),
  orphaned: new Set(),
  withheld: new Set(),
  below: new Set(),
  intact: new Set(),
  dangling: new Map()
})

export const stored = (collection: string, filter: Fields) =>
  streamDocuments({ collection, filter }, Infinity, {}).pipe(
    Stream.catchTag("CollectionNotFound", () => Stream.empty)
  )

/** Those of `ids` that the cloud lacks. */
const absent = Effect.fnUntraced(function* (collection: string, ids: Iterable<string>) {
  const left = new Set(ids)
  for (const $in of Arr.chunksOf(left, idsAtOnce))
    for (const id of yield* idsOf(new Set(), collection, { _id: { $in } })) left.delete(id)
  return left
})

const documentsOf = ({ count, documents, name }: Source) =>
  Progress.ofItems(documents, `reading ${name}`, count)

/** Compares a whole collection. */
export const ofAll = (checked: Checked, upgrade: Upgrade, source: Source) => {
  const plan = emptyPlan({ ...source, documents: upgrade(source.name, source.documents) })
  return Effect.as(compare({ checked, upgrade, filter: {}, matches: () => true }, plan), plan)
}

const none: ReadonlySet<string> = new Set()

/** `keeps` leaves the documents that have changed, and `drop` deletes those that the backup lacks. */
export const changesOf = (plan: Plan, { drop, keeps }: Record<"drop" | "keeps", boolean>) => {
  const [replace, remove] = [keeps ? none : plan.changed, drop ? plan.newer : none]
  return { ...plan, replace, remove, count: plan.missing.size + replace.size + remove.size }
}
export type Changes = ReturnType<typeof changesOf>

/** Whether the document ends as it is in the backup. */
export const restores = (all: ReadonlyArray<Changes>, collection: unknown, id: string) =>
  all.some(
    ({ changed, intact, missing, remove, replace, same, source }) =>
      source.name === collection &&
      ([missing, remove, replace, same].some((ids) => ids.has(id)) ||
        (intact.has(id) && !changed.has(id)))
  )

export const getAll = (
  { upgrade }: Pick<Request, "upgrade">,
  collection: string,
  $in: ReadonlyArray<string>
) =>
  Effect.map(
    Stream.runCollect(
      upgrade(
        collection,
        Stream.map(stored(collection, { _id: { $in } }), (found) => found as Document)
      )
    ),
    (found) => new Map(found.map((each) => [each._id, each]))
  )

export const compare = Effect.fnUntraced(function* (request: Comparison, plan: Plan) {
  const { filter, matches } = request
  const { name } = plan.source
  for (const id of yield* idsOf(request.checked, name, filter)) plan.newer.add(id)
  const matching = Stream.filter(
    documentsOf(plan.source),
    (document) => (plan.newer.delete(document._id), matches(document))
  )
  yield* forEachWithCurrent(request, name, matching, (document, current) => {
    if (current === undefined) plan.missing.add(document._id)
    else if (equals(current, document)) plan.same.add(document._id)
    else (matches(current) ? plan.changed : plan.foreign).add(document._id)
  })
})

/** Visits each of `documents` with the one that the cloud has under its id. */
export const forEachWithCurrent = <E, R>(
  request: Pick<Request, "upgrade">,
  collection: string,
  documents: Stream.Stream<Document, E, R>,
  visit: (document: Document, current: Document | undefined) => void
) =>
  Stream.runForEach(Stream.grouped(documents, idsAtOnce), (batch) => {
    const ids = batch.map(({ _id }) => _id)
    return Effect.map(getAll(request, collection, ids), (byId) => {
      for (const document of batch) visit(document, byId.get(document._id))
    })
  })

type Plans = ReadonlyMap<string, Plan>

/** The ids of the backup's documents, by the id that they refer to. */
type LinksOf = ReturnType<typeof makeLinksOf>

const addLinks = (byTarget: Map<string, Array<string>>, document: Document, path: string) => {
  for (const target of idsAt(document, path)) {
    if (!byTarget.has(target)) byTarget.set(target, [])
    byTarget.get(target)!.push(document._id)
  }
}

const makeLinksOf = (plans: Plans) => {
  const known = new Map<ReferenceInfo, Map<string, Array<string>>>()
  return Effect.fnUntraced(function* (reference: ReferenceInfo) {
    if (known.has(reference)) return known.get(reference)!
    const byTarget = new Map<string, Array<string>>()
    yield* Stream.runForEach(documentsOf(plans.get(reference.from)!.source), (document) =>
      Effect.succeed(addLinks(byTarget, document, reference.path))
    )
    known.set(reference, byTarget)
    return byTarget
  })
}

/** Adds what is missing below the matches, also below those that exist: a restore may have been interrupted. */
const addCascaded = Effect.fnUntraced(function* (
  request: Request,
  plans: Plans,
  cascades: ReadonlyArray<ReferenceInfo>,
  linksOf: LinksOf
) {
  const reached = new Map(
    [...plans].map(([name, { changed, missing, same }]) => [
      name,
      new Set([...missing, ...changed, ...same])
    ])
  )
  const queue = [...reached].map(([name, ids]) => ({ name, ids: [...ids] }))
  /** The documents that have moved, by their present parent, which may still be reached. */
  const moved = new Map(cascades.map((each) => [each, new Map<string, Array<string>>()]))
  for (const { ids, name } of queue)
    for (const reference of cascades.filter(({ to }) => to === name && ids.length > 0)) {
      const { from, path } = reference
      const [links, seen] = [yield* linksOf(reference), reached.get(from)!]
      const waiting = moved.get(reference)!
      const referring = ids
        .flatMap((id) => [links, waiting].flatMap((each) => each.get(id) ?? []))
        .filter((id) => !seen.has(id))
      for (const batch of Arr.chunksOf(referring, idsAtOnce)) {
        const byId = yield* getAll(request, from, batch)
        // One that belongs to somebody else by now has taken its own documents with it.
        const own = batch.filter(
          (id) =>
            !byId.has(id) || idsAt(byId.get(id)!, path).some((each) => reached.get(name)!.has(each))
        )
        for (const id of own) seen.add(id)
        for (const [id, document] of byId) if (!seen.has(id)) addLinks(waiting, document, path)
        for (const id of own) plans.get(from)![byId.has(id) ? "below" : "missing"].add(id)
        queue.push({ name: from, ids: own })
      }
    }
})

/** Notes and returns what the documents to be written name by `reference`, and that neither exists nor comes back. */
const findDangling = Effect.fnUntraced(function* (
  plans: Plans,
  reference: ReferenceInfo,
  linksOf: LinksOf
) {
  const [{ changed, dangling, missing }, to] = [
    plans.get(reference.from)!,
    plans.get(reference.to)!
  ]
  if (reference.isShared || missing.size + changed.size === 0) return []
  const needed = [...(yield* linksOf(reference))]
    .filter(([target]) => !to.missing.has(target))
    .filter(([, ids]) => ids.some((id) => missing.has(id) || changed.has(id)))
  const gone = yield* absent(
    reference.to,
    needed.map(([target]) => target)
  )
  if (gone.size > 0) dangling.set(reference, gone)
  return [...gone]
})

export const withoutDangling = ({ dangling }: Plan, document: Document) =>
  [...dangling].reduce((result, [reference, gone]) => {
    const ids = idsAt(result, reference.path).filter((id) => gone.has(id))
    return reference.onDelete === "clear" && ids.length > 0
      ? cleared(reference, result, ids)
      : result
  }, document)

/** A document is the same if it differs from the backup only in references that the restore would clear. */
const compareCleared = Effect.fnUntraced(function* (request: Comparison, plan: Plan) {
  const { changed, dangling, same, source } = plan
  if (changed.size === 0 || dangling.size === 0) return
  const candidates = Stream.filter(
    documentsOf(source),
    (each) => changed.has(each._id) && withoutDangling(plan, each) !== each
  )
  yield* forEachWithCurrent(request, source.name, candidates, (document, current) => {
    if (!equals(current ?? null, withoutDangling(plan, document))) return
    changed.delete(document._id)
    same.add(document._id)
  })
})

const compareBelow = (request: Comparison, { below, intact, source }: Plan) =>
  forEachWithCurrent(
    request,
    source.name,
    Stream.filter(below.size > 0 ? documentsOf(source) : Stream.empty, ({ _id }) => below.has(_id)),
    (document, current) => void (equals(current ?? null, document) && intact.add(document._id))
  )

const leaveOutOrphans = Effect.fnUntraced(function* (
  plans: Plans,
  cascades: ReadonlyArray<ReferenceInfo>,
  linksOf: LinksOf
) {
  const queue: Array<{ readonly reference: ReferenceInfo; readonly target: string }> = []
  for (const reference of cascades)
    for (const target of yield* findDangling(plans, reference, linksOf))
      queue.push({ reference, target })
  for (const { reference, target } of queue) {
    const { changed, missing, orphaned } = plans.get(reference.from)!
    for (const id of (yield* linksOf(reference)).get(target) ?? []) {
      if (changed.delete(id)) orphaned.add(id)
      if (!missing.delete(id)) continue
      orphaned.add(id)
      for (const next of cascades.filter(({ to }) => to === reference.from))
        queue.push({ reference: next, target: id })
    }
  }
})

export const inOrder = <A>(
  plans: ReadonlyMap<string, A>,
  references: ReadonlyArray<ReferenceInfo>
) => {
  const [seen, ordered] = [new Set<string>(), [] as Array<A>]
  const visit = (name: string) => {
    if (seen.has(name) || !plans.has(name)) return
    seen.add(name)
    for (const { from, to } of references) if (from === name) visit(to)
    ordered.push(plans.get(name)!)
  }
  for (const name of plans.keys()) visit(name)
  return ordered
}
