/** Refuses a typed client's write that takes the last owner from an organisation (AC45). */
import type * as Collection from "@distri/database/collection/Collection"
import { batchMember, type Find, type WriteCheck } from "@distri/database/collection/batchMember"
import { chunksOf, dedupe } from "effect/Array"
import * as Effect from "effect/Effect"
import type { Fields } from "@distri/store/value/Value"

type Found = ReadonlyArray<{ readonly document: Fields }>

const pageSize = 200

const valuesAt = (found: Found, field: string) =>
  dedupe(found.map(({ document }) => String(document[field])))

/** The check for the collection whose ids `members` have at `path`: the members themselves, or their users. */
export const ownerCheck = (members: Collection.Any, path: "_id" | "userId"): WriteCheck => ({
  batchMember,
  tags: path === "_id" ? /^(Update|Delete)Document/ : /^DeleteDocument/,
  findIssue: Effect.fnUntraced(function* <E>(selected: Found, before: Find<E>, after: Find<E>) {
    const { candidates, explain, groupBy, matches } = members.requiredMember!
    for (const $in of chunksOf(valuesAt(selected, "_id"), pageSize)) {
      const filter = { ...candidates, [path]: { $in } }
      const found = yield* before({ collection: members.collection, filter })
      const owners = found.filter(({ document }) => matches(document))
      for (const groups of chunksOf(valuesAt(owners, groupBy), pageSize)) {
        const ownerless = yield* groupsWithout(after, members, groups, candidates, matches)
        const empty = yield* groupsWithout(after, members, ownerless, {}, () => true)
        for (const id of ownerless) if (!empty.includes(id)) return explain(id)
      }
    }
    return undefined
  })
})

/** The `groups` that have no such member, apart from those that a cascade will delete. */
const groupsWithout = Effect.fnUntraced(function* <E>(
  find: Find<E>,
  { collection, declaredReferences = [], requiredMember }: Collection.Any,
  groups: ReadonlyArray<string>,
  filter: Fields,
  matches: (document: Fields) => boolean
) {
  const cascades = declaredReferences.filter(({ onDelete }) => onDelete === "cascade")
  const { groupBy } = requiredMember!
  const lacking = new Set(groups)
  for (let lastId = ""; lacking.size > 0;) {
    const rest = { ...filter, [groupBy]: { $in: [...lacking] }, _id: { $gt: lastId } }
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
    for (const id of valuesAt(kept, groupBy)) lacking.delete(id)
    if (page.length < pageSize) break
    lastId = String(page.at(-1)!.document["_id"])
  }
  return [...lacking]
})
