/** Enforces references (foreign keys) in a transaction: checks each write, and cascades its deletes (RF2 to RF4). */
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Context from "effect/Context"
import { getCollection } from "@distri/store/apply/Draft"
import { matchesMax, pageMax } from "@distri/store/command/Limits"
import type { Any } from "@distri/database/collection/schema/Definition"
import { foreignLinks } from "@distri/database/node/referenceRecords"
import type { Read } from "@distri/store/command/Command"
import * as Selection from "@distri/store/query/Selection"
import * as Base from "@distri/store/state/Base"
import * as Work from "@distri/store/Work"
import type { DbError, DbOperation } from "../DbWrite.ts"
import type { Returned } from "../dbWrites.ts"
import * as Limits from "../limits.ts"
import * as Cascade from "../references/cascade.ts"
import * as Checks from "../references/checks.ts"
import { linksTo } from "../references/edges.ts"
import * as Guards from "../references/guards.ts"
import { orphansAt } from "../references/orphans.ts"
import { addedIn } from "../references/reuse.ts"
import { keptIn, valuesMax } from "../references/storage.ts"
import type { Applied, Write } from "./apply.ts"
import type { Transaction } from "./Transaction.ts"
import type { Walked } from "../references/checks.ts"

// Makes the commit of a delete validate its search for `refuse` references, even in the part of the cascade that is
// left to the leader (RF11).
//
// A search whose ids do not fit into the commit is widened to all ids. Unrelated writes then conflict too.

/** Per transaction. Every node reads the `documents` again while all other writes wait. Only tests set it. */
export const WalkLimits = Context.Reference("@distri/core/WalkLimits", {
  defaultValue: () => ({ searches: 200, bytes: 300_000, documents: 500_000, page: matchesMax })
})

export class Used {
  walks = 0
  searches = 0
  bytes = 0
  documents = 0
  footprint = 0
  /** The fields, as `collection.path`, of which the commit validates every document. */
  readonly covered = new Set<string>()
}

const dependOn = Effect.fnUntraced(function* (
  tx: Transaction,
  used: Used,
  walk: ReadonlyArray<Walked>
) {
  const max = yield* WalkLimits
  // Without `where`, one widened search serves all further deletes. An engine limits the documents that it may skip.
  const keepsWhere = used.walks++ === 0 && !tx.host.isExternal
  for (const [field, steps] of Object.entries(Arr.groupBy(walk, fieldOf))) {
    if (used.covered.has(field)) continue
    const [{ definition, path, sort, where }] = steps
    const all = steps.flatMap(({ values }) => values)
    let filters: Array<Read["filter"]> = Arr.chunksOf(all, valuesMax).map(($in) => ({
      ...where,
      [path]: { $in }
    }))
    const bytes = new TextEncoder().encode(JSON.stringify(filters)).length
    if (used.searches + filters.length <= max.searches && used.bytes + bytes <= max.bytes) {
      used.searches += filters.length
      used.bytes += bytes
    } else {
      filters = [{ ...(keepsWhere && where), [path]: { $gte: "" } }]
      if (!keepsWhere) used.covered.add(field)
    }
    for (const filter of filters)
      yield* readAll(tx, used, definition, { collection: definition.collection, filter, sort })
  }
})

const fieldOf = ({ definition, path }: Walked) => `${definition.collection}.${path}`

/** Records the matches themselves, because their number stays the same if one replaces another. */
const readAll = Effect.fnUntraced(function* (
  tx: Transaction,
  used: Used,
  definition: Any,
  read: Read
) {
  const max = yield* WalkLimits
  const limit = tx.host.isExternal ? Math.min(max.page, pageMax) : max.page
  for (let next: Read = { ...read, limit }; ;) {
    const page = yield* tx.select(definition, next)
    const collection = getCollection(tx.draft, read.collection)!
    const maxBytes = yield* tx.runShortWork(read.collection, () => Base.heldMaxBytes(collection))
    used.documents += page.length
    for (const { footprint } of page) used.footprint += footprint
    if (used.documents > max.documents || 2 * used.footprint > maxBytes)
      return yield* tx.abort(tooLarge(tx, definition))
    if (page.length < limit) return
    const selection = Selection.parse(read) as Selection.Selection
    next = { ...next, cursor: Work.finish(Selection.cursorAfter(selection, page.at(-1)!)) }
  }
})

const tooLarge = ({ meter }: Transaction, { collection }: Any) =>
  new Limits.LimitExceeded(
    `${meter.name} must check too many documents of "${collection}" for "refuse" references into its cascade; delete the children first, in several mutations, or change those references to "cascade" or "clear"`
  )

/** What the references of one transaction have used of its limits. */
export class Usage {
  /** The documents whose existence the commit validates, as `collection/id`. */
  readonly ids = new Set<string>()
  readonly cascades: Cascade.Used = { documents: 0, searches: 0 }
  readonly walks = new Used()
  /** By collection, the ids under which it may add a parent. */
  readonly chosenIds = new Map<string, Array<string>>()
}

/** Each orphan that holds a key costs a retry of the whole write. */
const holdersMax = 4

/** The searches which found that no `refuse` reference blocks a delete. */
export type Walk = ReadonlyArray<Checks.Walked> | void

/** A commit can detect that a cascade has begun only if the collection of its marker existed (RF11). */
export const needsMarker = (tx: Transaction, { collection }: Any): boolean =>
  tx.host.references.mayRefuseCascade(collection) && !keptIn(tx.draft.state)

export const mayBreak = (tx: Transaction, applied: Applied): boolean =>
  !Checks.keepsReferences(applied) &&
  (hasReferences(tx, applied.definition) || foreignTo(tx, applied.definition).length > 0)

export const check = (tx: Transaction, applied: Applied): Effect.Effect<Walk, DbError> => {
  const { definition } = applied
  const steps: Checks.Steps = {
    get: (collection, id) => tx.get(collection, id),
    source: tx.reader.source,
    followCascades: tx.reader.followCascades,
    dependOnIds: (target, ids) => dependOnIds(tx, target, ids),
    visibleIn: (target) => tx.rules?.visibleIn(target) ?? Effect.undefined
  }
  const isReferenced =
    tx.host.references.to(definition.collection).length + foreignTo(tx, definition).length > 0
  return isReferenced ? checkBothWays(tx, applied, steps) : Checks.checkTargets(applied, steps)
}

const checkBothWays = Effect.fnUntraced(function* (
  tx: Transaction,
  applied: Applied,
  steps: Checks.Steps
) {
  yield* Checks.checkReuse(applied, steps, uncascadedIn(tx, applied.definition))
  noteChosenIds(tx, applied)
  yield* Checks.checkTargets(applied, steps)
  return yield* Checks.checkRefusals(applied, steps)
})

/** Along a reference that this node lacks, its own deletes do not cascade (RF9). */
const uncascadedIn = (tx: Transaction, definition: Any) =>
  foreignTo(tx, definition).length === 0
    ? []
    : [...tx.host.uncommittedChanges(), ...tx.draft.changes].flatMap((each) =>
        each.collection === definition.collection && each.kind === "deleted" ? each.id : []
      )

export const mayCascade = (tx: Transaction, { changes, definition }: Applied): boolean =>
  changes.some(({ after }) => after === undefined) && hasReferences(tx, definition)

/** Access rules do not restrict a cascade. */
export const cascade = (tx: Transaction, { changes, definition }: Applied, walk: Walk) => {
  const deleted = [...Checks.deletedIn(changes), ...Checks.evictedIn(changes)]
  if (deleted.length === 0) return Effect.void
  const steps: Cascade.Steps = {
    used: usageOf(tx).cascades,
    newId: tx.options.random.ulid,
    source: tx.reader.source,
    dependOn: (target, read) => tx.select(target, read),
    write: (target, operations) => {
      const batch = { _tag: "Batch", operations } as DbOperation
      // The delete is already published, so the handler must not continue without its cascade.
      return tx.open(target) ?? tx.storeUnchecked(target, batch).pipe(Effect.catch(tx.abort))
    }
  }
  return Effect.flatMap(Cascade.cascade(steps, definition.collection, deleted), (hasRemainder) =>
    hasRemainder && walk && walk.length > 0 ? dependOn(tx, usageOf(tx).walks, walk) : Effect.void
  )
}

/** Stores `write`. If it collides with a key that an unfinished cascade will free, frees that key now, and retries. */
export const storePastOrphans = (
  tx: Transaction,
  write: Write,
  holders = 0
): Effect.Effect<Returned, DbError> => {
  const { definition } = write
  if (!hasReferences(tx, definition) || !keptIn(tx.draft.state)) return tx.store(write)
  return Effect.catchTag(tx.store(write), "DuplicateKey", (error) =>
    Effect.gen(function* () {
      const place = { collection: definition.collection, id: error.id }
      const orphans = yield* orphansAt(tx.source())
      if (!orphans?.concern(definition)) return yield* error
      const stored = yield* tx.get(place.collection, place.id)
      const shown = stored && (yield* orphans.correct(definition, stored))
      if (shown === stored) return yield* error
      if (holders === holdersMax) {
        const value = `documents of "${place.collection}" that a cascade has yet to delete or clear still hold keys of this write in the index "${error.index}"; try again later`
        return yield* Object.defineProperty(error, "message", { value })
      }
      const operation: DbOperation = shown
        ? { _tag: "UpdateDocument", ...place, replace: shown.document }
        : { _tag: "DeleteDocument", ...place }
      yield* tx.store({ definition, operation, isCorrection: true })
      return yield* storePastOrphans(tx, write, holders + 1)
    })
  )
}

const hasReferences = ({ host: { references } }: Transaction, { collection }: Any) =>
  references.from(collection).length > 0 || references.to(collection).length > 0

const foreignTo = ({ draft, host }: Transaction, { collection }: Any) =>
  foreignLinks(draft.state, host.references, collection)

const usageOf = (tx: Transaction) => (tx.references ??= new Usage())

const noteChosenIds = (tx: Transaction, { changes, definition, operation }: Applied) => {
  const { collection } = definition
  const chosen =
    operation._tag === "UpdateDocument" && operation.upsert === true
      ? [operation.id]
      : addedIn(changes).filter((id) => id !== Object(operation).newId)
  if (chosen.length === 0 || linksTo(tx.source(), collection).length === 0) return
  const { chosenIds } = usageOf(tx)
  if (chosenIds.size === 0) tx.run.defer("chosen ids", guardChosenIds(tx))
  const ids = chosenIds.get(collection) ?? []
  for (const id of chosen) ids.push(id)
  chosenIds.set(collection, ids)
}

/** Before the commit, another write may delete a document whose id this one has chosen, or add and delete it (RF9). */
const guardChosenIds = Effect.fnUntraced(function* (tx: Transaction) {
  const source = { ...tx.source(), state: tx.snapshot }
  const open = (definition: Any) => tx.open(definition) ?? Effect.void
  for (const [collection, ids] of usageOf(tx).chosenIds)
    for (const values of Arr.chunksOf(new Set(ids), valuesMax))
      for (const guard of yield* Guards.ofIds(source, { collection, values }, open))
        yield* tx.dependOn(guard)
})

/** Records only a count, so that updates of these documents do not conflict. */
const dependOnIds = (tx: Transaction, definition: Any, ids: ReadonlyArray<string>) => {
  const { collection } = definition
  const known = usageOf(tx).ids
  const fresh = ids.filter((id) => !tx.hasRead(collection, id) && !known.has(`${collection}/${id}`))
  if (fresh.length === 0) return Effect.void
  for (const id of fresh) known.add(`${collection}/${id}`)
  return Effect.forEach(Arr.chunksOf(fresh, pageMax), (chunk) =>
    tx.dependOnCount(definition, chunk)
  )
}
