/**
 * Finds all that a delete does to other documents (CM8). A dry run cannot tell, because a mutation leaves a large
 * cascade to the leader. So this follows the nodes' references with the reads of `db`, and keeps the ids in memory.
 */
import { Client } from "@distri/core"
import { ifAvailable } from "@distri/core/operator/editing"
import { ListReferences, type ReferenceInfo } from "@distri/features/upgrades/DataServices"
import { idsAt } from "@distri/functions/references/clearing"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import { plural } from "../terminal/Output.ts"
import * as Progress from "../terminal/Progress.ts"
import { type Checked, matchesOf } from "./dataPath.ts"

/** The documents that stay or go by `reference.onDelete`. A deleted one is in no other consequence. */
export interface Consequence {
  readonly reference: ReferenceInfo
  readonly ids: ReadonlyArray<string>
}

export const fetchReferences = Client.use((client) =>
  Effect.map(
    ifAvailable(client, ListReferences, client.call(ListReferences, undefined)),
    (all): ReadonlyArray<ReferenceInfo> => all ?? []
  )
)

const idsAtOnce = 200

const nameOf = (collection: string, id: string) => `${collection} ${id}`

/**
 * `isRewritten` tells the documents that the same command replaces, and that no longer refer to the deleted ones after
 * that. `mustWait` tells the deletes that would reach one before. To clear a reference counts only in the collections
 * `firing`. In the order of `rankOf`, a document comes before those that it refers to.
 */
export const follow = Effect.fnUntraced(function* (
  checked: Checked,
  roots: ReadonlyArray<{ readonly collection: string; readonly ids: ReadonlyArray<string> }>,
  isRewritten: (collection: string, id: string) => boolean = () => false,
  firing: ReadonlyArray<string> = []
) {
  const references = yield* fetchReferences
  const progress = yield* Progress.counter("following", undefined)
  const deleted = new Set(
    roots.flatMap((root) => root.ids.map((id) => nameOf(root.collection, id)))
  )
  const reached = new Map(references.map((reference) => [reference, new Set<string>()]))
  const targetsOf = new Map<string, Array<string>>()
  const waiting = new Set<string>()
  const queue = [...roots]
  for (const { collection, ids } of queue)
    for (const reference of references.filter(({ to }) => to === collection)) {
      const { from, onDelete } = reference
      const next: Array<string> = []
      for (const chunk of Arr.chunksOf(ids, idsAtOnce)) {
        for (const { id, targets } of yield* findReferrers(checked, reference, chunk)) {
          const name = nameOf(from, id)
          const clearsFreely = onDelete === "clear" && !firing.includes(from)
          if (!clearsFreely) targetsOf.set(name, targets.concat(targetsOf.get(name) ?? []))
          if (isRewritten(from, id)) waiting.add(name)
          if (waiting.has(name) || deleted.has(name)) continue
          reached.get(reference)!.add(id)
          if (onDelete !== "cascade") continue
          deleted.add(name)
          next.push(id)
        }
        yield* progress(chunk.length)
      }
      if (next.length > 0) queue.push({ collection: from, ids: next })
    }
  for (const name of waiting) for (const target of targetsOf.get(name) ?? []) waiting.add(target)
  const consequences = Array.from(reached, ([reference, ids]): Consequence => ({
    reference,
    ids: [...ids].filter(
      (id) => reference.onDelete === "cascade" || !deleted.has(nameOf(reference.from, id))
    )
  })).filter(({ ids }) => ids.length > 0)
  const ranks = rank(targetsOf)
  return {
    consequences,
    rankOf: (collection: string, id: string) => ranks.get(nameOf(collection, id)) ?? ranks.size,
    /** Also true for a document that one in a circle refers to. */
    isInCircle: (collection: string, id: string) =>
      targetsOf.has(nameOf(collection, id)) && !ranks.has(nameOf(collection, id)),
    isDeleted: (collection: string, id: string) => deleted.has(nameOf(collection, id)),
    mustWait: (collection: string, id: string) => waiting.has(nameOf(collection, id))
  }
}, Effect.scoped)

/** Kahn's topological sort. What has no target, or is in a circle, may have no rank. */
const rank = (targetsOf: ReadonlyMap<string, ReadonlyArray<string>>) => {
  const referrers = new Map<string, number>()
  const count = (name: string, step: number) =>
    referrers.set(name, (referrers.get(name) ?? 0) + step).get(name)
  for (const target of [...targetsOf.values()].flat()) count(target, 1)
  const order = [...targetsOf.keys()].filter((name) => !referrers.has(name))
  for (const name of order)
    for (const target of targetsOf.get(name) ?? []) if (count(target, -1) === 0) order.push(target)
  return new Map(order.map((name, at) => [name, at]))
}

const findReferrers = Effect.fnUntraced(function* (
  checked: Checked,
  { from, key, path, to }: ReferenceInfo,
  ids: ReadonlyArray<string>
) {
  const targets =
    key === "_id"
      ? ids.map((_id) => ({ _id }))
      : yield* matchesOf(checked, to, { _id: { $in: ids } }, key.split(".", 1))
  const byValue = new Map(
    targets.flatMap((each) => idsAt(each, key).map((it) => [it, nameOf(to, each._id)] as const))
  )
  const filter = { [path]: { $in: [...byValue.keys()] } }
  return (yield* matchesOf(checked, from, filter, path.split(".", 1))).map((referrer) => ({
    id: referrer._id,
    targets: idsAt(referrer, path).flatMap((value) => byValue.get(value) ?? [])
  }))
})

export const describe = ({ ids, reference: { from, onDelete, path, to } }: Consequence) => {
  const what = { cascade: "to delete by the cascade of", clear: "in which to clear" }[onDelete]
  return `${from}: ${plural(ids.length, "document")}, such as ${ids[0]}, ${what ?? `that would name a deleted document of ${to} in`} "${path}"`
}
