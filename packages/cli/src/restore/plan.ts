/**
 * Compares the documents of a backup that match a filter with a running cloud, and finds what a restore would change
 * (BK19). It keeps ids in memory, and no documents.
 */
import type { Backup } from "@distri/core"
import type { ReferenceInfo } from "@distri/core/cloud/DataServices"
import { type Path, parsePath, values } from "@distri/store/filter/Path"
import { equals } from "@distri/store/value/Compare"
import type { Document, Fields } from "@distri/store/value/Value"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import { streamDocuments } from "../db/Arguments.ts"
import type { UserError } from "../Program.ts"
import * as Progress from "../Progress.ts"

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
  /** Nothing, and neither has it the document whose delete would cascade to this one. */
  readonly orphaned: Set<string>
}

export interface Request {
  readonly all: ReadonlyArray<Source>
  readonly selected: ReadonlyArray<Source>
  readonly filter: Fields
  readonly matches: (document: Document) => boolean
  readonly references: ReadonlyArray<ReferenceInfo>
}

const idsAtOnce = 500

/** In an order in which a document comes after those that it refers to. */
export const make = Effect.fnUntraced(function* (request: Request) {
  const plans = new Map(request.all.map((source) => [source.name, emptyPlan(source)]))
  for (const { name } of request.selected) yield* compare(request, plans.get(name)!)
  const cascades = request.references.filter(
    ({ from, key, onDelete, to }) =>
      onDelete === "cascade" && key === "_id" && plans.has(from) && plans.has(to)
  )
  const links = yield* addCascaded(plans, cascades)
  yield* leaveOutOrphans(plans, cascades, links)
  return inOrder(plans, request.references).filter(
    (plan) => request.selected.includes(plan.source) || plan.missing.size + plan.orphaned.size > 0
  )
})

const emptyPlan = (source: Source): Plan => ({
  source,
  missing: new Set(),
  changed: new Set(),
  same: new Set(),
  foreign: new Set(),
  newer: new Set(),
  orphaned: new Set()
})

const stored = (collection: string, filter: Fields, projection?: { include: Array<string> }) =>
  streamDocuments({ collection, filter, ...(projection && { projection }) }, Infinity, {}).pipe(
    Stream.catchTag("CollectionNotFound", () => Stream.empty)
  )

const storedIds = (collection: string, filter: Fields) =>
  Stream.runCollect(
    Stream.map(stored(collection, filter, { include: ["_id"] }), ({ _id }) => String(_id))
  )

/** Those of `ids` that the cloud lacks. */
const absent = Effect.fnUntraced(function* (collection: string, ids: Iterable<string>) {
  const left = new Set(ids)
  for (const $in of Arr.chunksOf(left, idsAtOnce))
    for (const id of yield* storedIds(collection, { _id: { $in } })) left.delete(id)
  return left
})

const documentsOf = ({ count, documents, name }: Source) =>
  Progress.ofItems(documents, `reading ${name}`, count)

const compare = Effect.fnUntraced(function* ({ filter, matches }: Request, plan: Plan) {
  const { name } = plan.source
  for (const id of yield* storedIds(name, filter)) plan.newer.add(id)
  const batches = Stream.grouped(Stream.filter(documentsOf(plan.source), matches), idsAtOnce)
  yield* Stream.runForEach(
    batches,
    Effect.fnUntraced(function* (batch) {
      const found = yield* Stream.runCollect(
        stored(name, { _id: { $in: batch.map(({ _id }) => _id) } })
      )
      const byId = new Map(found.map((each) => [each["_id"], each as Document]))
      for (const document of batch) {
        const current = byId.get(document._id)
        plan.newer.delete(document._id)
        if (current === undefined) plan.missing.add(document._id)
        else if (equals(current, document)) plan.same.add(document._id)
        else (matches(current) ? plan.changed : plan.foreign).add(document._id)
      }
    })
  )
})

/** For each reference, the ids of the backup's documents by the id that they refer to. */
type Links = Map<ReferenceInfo, Map<string, Array<string>>>

const readLinks = Effect.fnUntraced(function* (source: Source, { path }: ReferenceInfo) {
  const byTarget = new Map<string, Array<string>>()
  const parsed = parsePath(path) as Path
  yield* Stream.runForEach(documentsOf(source), (document) => {
    const [target] = values(document, parsed)
    if (typeof target === "string" && byTarget.get(target)?.push(document._id) === undefined)
      byTarget.set(target, [document._id])
    return Effect.void
  })
  return byTarget
})

/** Adds what the delete of a missing document has taken with it. */
const addCascaded = Effect.fnUntraced(function* (
  plans: ReadonlyMap<string, Plan>,
  cascades: ReadonlyArray<ReferenceInfo>
) {
  const links: Links = new Map()
  const queue = [...plans].map(([name, { missing }]) => ({ name, ids: [...missing] }))
  for (const { ids, name } of queue)
    for (const reference of ids.length > 0 ? cascades : []) {
      if (reference.to !== name && reference.from !== name) continue
      const { missing, source } = plans.get(reference.from)!
      if (!links.has(reference)) links.set(reference, yield* readLinks(source, reference))
      if (reference.to !== name) continue
      const referring = ids.flatMap((id) => links.get(reference)!.get(id) ?? [])
      const added = yield* absent(
        source.name,
        referring.filter((id) => !missing.has(id))
      )
      for (const id of added) missing.add(id)
      queue.push({ name: source.name, ids: [...added] })
    }
  return links
})

const leaveOutOrphans = Effect.fnUntraced(function* (
  plans: ReadonlyMap<string, Plan>,
  cascades: ReadonlyArray<ReferenceInfo>,
  links: Links
) {
  const queue: Array<{ readonly reference: ReferenceInfo; readonly target: string }> = []
  for (const [reference, byTarget] of links) {
    const [from, to] = [plans.get(reference.from)!, plans.get(reference.to)!]
    const needed = [...byTarget]
      .filter(([target, ids]) => !to.missing.has(target) && ids.some((id) => from.missing.has(id)))
      .map(([target]) => target)
    for (const target of reference.isShared ? [] : yield* absent(reference.to, needed))
      queue.push({ reference, target })
  }
  for (const { reference, target } of queue) {
    const { missing, orphaned } = plans.get(reference.from)!
    for (const id of links.get(reference)?.get(target) ?? []) {
      if (!missing.delete(id)) continue
      orphaned.add(id)
      for (const next of cascades.filter(({ to }) => to === reference.from))
        queue.push({ reference: next, target: id })
    }
  }
})

const inOrder = (plans: ReadonlyMap<string, Plan>, references: ReadonlyArray<ReferenceInfo>) => {
  const [seen, ordered] = [new Set<string>(), [] as Array<Plan>]
  const visit = (name: string) => {
    if (seen.has(name) || !plans.has(name)) return
    seen.add(name)
    for (const { from, to } of references) if (from === name) visit(to)
    ordered.push(plans.get(name)!)
  }
  for (const name of plans.keys()) visit(name)
  return ordered
}
