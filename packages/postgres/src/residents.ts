/** Keeps a collection whole in memory, without a base: loads it once, and then applies its changes. */
import { loadDocuments } from "@distri/store/state/BaseScan"
import { definitionOf } from "@distri/store/state/Builds"
import * as Collections from "@distri/store/state/Collections"
import { isSameDefinition } from "@distri/store/state/definitions"
import type { Collection, Stored } from "@distri/store/state/State"
import * as Tree from "@distri/store/tree/Tree"
import type { Change, Dropped } from "@distri/store/watch/Change"
import * as Work from "@distri/store/Work"

export const load = Work.fn(function* (collection: Collection): Work.Steps<Collection> {
  const records = Array.from(Tree.entries(yield* loadDocuments(collection)), ([, each]) => each)
  const restored = yield* Work.wait(Collections.restore(collection, collection.version, records))
  if (restored._tag !== "Put") throw new Error("ST12: a stored document has keys in every index")
  return restored.collection
})

/** The whole collection at the version of `next`. Undefined if only a load can tell. */
export const follow = (
  old: Collection | undefined,
  next: Collection,
  changes: ReadonlyArray<Change | Dropped> | undefined
): Collection | undefined => {
  if (old?.uid !== next.uid) return undefined
  if (old.version === next.version) return old
  if (changes === undefined || !isSameDefinition(definitionOf(old), definitionOf(next)))
    return undefined
  const edit = Tree.makeEdit()
  let whole: Collection | undefined = old
  for (const change of changes)
    if (whole !== undefined && change.collection === old.name && change.kind !== "dropped")
      whole = applyChange(whole, Tree.get(whole.documents, change.id), change.after, edit)
  // An index may have been dropped and created again, which forgets that it had arrays.
  const isSame = whole?.indexes.every(({ multi }, at) => multi === next.indexes[at]!.multi)
  return isSame === true ? { ...whole!, version: next.version } : undefined
}

/** The reverse of `follow`: `based` with the `changes` that have led to `whole`, as a commit needs them. */
export const toBased = (
  based: Collection,
  whole: Collection,
  changes: ReadonlyArray<Change | Dropped>
): Collection => {
  const edit = Tree.makeEdit()
  let collection = based
  for (const change of changes)
    if (change.collection === based.name && change.kind !== "dropped")
      collection = applyChange(collection, change.before, change.after, edit)!
  return { ...collection, version: whole.version }
}

/** Undefined if the document has needed a definition that the collection had only for a while. */
const applyChange = (
  collection: Collection,
  before: Stored | undefined,
  after: Stored | undefined,
  edit: Tree.Edit
) => {
  if (after === undefined)
    return before && Work.finish(Collections.remove(collection, before, edit))
  const record = Collections.toStored(collection, after.document, after.rev)
  if (record._tag !== "Stored") return undefined
  const delta = Work.finish(Collections.deltaOf(collection, before, record.stored))
  if (delta._tag !== "Growth") return undefined
  const put = Collections.put(collection, before, record.stored, delta, edit)
  return put._tag === "Put" ? put.collection : undefined
}
