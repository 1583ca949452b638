/**
 * Makes the commit of a delete validate its search for `refuse` references, even in the part of the cascade that is
 * left to the leader (RF11).
 *
 * A search whose ids do not fit into the commit is widened to all ids. Unrelated writes then conflict too.
 */
import * as Arr from "effect/Array"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import { getCollection } from "@distri/store/apply/Draft"
import type { Read } from "@distri/store/command/Command"
import { matchesMax, pageMax } from "@distri/store/command/Limits"
import * as Selection from "@distri/store/query/Selection"
import * as Base from "@distri/store/state/Base"
import * as Work from "@distri/store/Work"
import type { Any } from "@distri/database/collection/schema/Definition"
import type { Walked } from "../references/checks.ts"
import { valuesMax } from "../references/storage.ts"
import type { Transaction } from "./Transaction.ts"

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

export const dependOn = Effect.fnUntraced(function* (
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
  new Error(
    `${meter.name} must check too many documents of "${collection}" for "refuse" references into its cascade; delete the children first, in several mutations, or change those references to "cascade" or "clear"`
  )
