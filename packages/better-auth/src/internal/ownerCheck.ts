/** Refuses a typed client's write that takes the last owner from an organisation (AC45). */
import type * as Collection from "@distri/core/database/collection/Collection"
import { chunksOf, dedupe } from "effect/Array"
import * as Effect from "effect/Effect"
import type { Read } from "@distri/store/command/Command"
import type { Fields } from "@distri/store/value/Value"

type Found = ReadonlyArray<{ readonly document: Fields }>
type Find<E> = (read: Read) => Effect.Effect<Found, E>

const pageSize = 200

const valuesAt = (found: Found, field: string) =>
  dedupe(found.map(({ document }) => String(document[field])))

/** The check for the collection whose ids `members` have at `path`: the members themselves, or their users. */
export const ownerCheck = (
  members: Collection.Any,
  path: "_id" | "userId"
): Collection.Any["writeCheck"] => ({
  tags: path === "_id" ? /^(Update|Delete)Document/ : /^DeleteDocument/,
  findIssue: Effect.fnUntraced(function* <E>(selection: Read, before: Find<E>, after: Find<E>) {
    const { candidates, explain, groupBy, matches } = members.requiredMember!
    for (const $in of chunksOf(valuesAt(yield* before(selection), "_id"), pageSize)) {
      const filter = { ...candidates, [path]: { $in } }
      const found = yield* before({ collection: members.collection, filter })
      const owners = found.filter(({ document }) => matches(document))
      for (const id of valuesAt(owners, groupBy)) {
        if (yield* remains(after, members, { ...candidates, [groupBy]: id }, matches)) continue
        if (yield* remains(after, members, { [groupBy]: id }, () => true)) return explain(id)
      }
    }
    return undefined
  })
})

/** Whether there is such a member, apart from those that a cascade will delete. */
const remains = Effect.fnUntraced(function* <E>(
  find: Find<E>,
  { collection, declaredReferences = [] }: Collection.Any,
  filter: Fields,
  matches: (document: Fields) => boolean
) {
  const cascades = declaredReferences.filter(({ onDelete }) => onDelete === "cascade")
  for (let lastId = ""; ;) {
    const rest = { ...filter, _id: { $gt: lastId } }
    const page = yield* find({ collection, filter: rest, sort: [["_id", 1]], limit: pageSize })
    let kept = page.filter(({ document }) => matches(document))
    for (const { key = "_id", path, to } of cascades) {
      const parents = yield* find({
        collection: typeof to === "string" ? to : to.collection,
        filter: { [key]: { $in: valuesAt(kept, path) } }
      })
      const existing = new Set<unknown>([null, undefined, ...valuesAt(parents, key)])
      kept = kept.filter(({ document }) => existing.has(document[path]))
    }
    if (kept.length > 0 || page.length < pageSize) return kept.length > 0
    lastId = String(page.at(-1)!.document["_id"])
  }
})
