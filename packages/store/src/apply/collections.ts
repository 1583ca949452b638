/**
 * Applies the operations that create, alter and delete collections and indexes.
 *
 * A `Draft` is the state while a log entry is applied. `Work` lets a long operation, such as an index build,
 * pause.
 */
import type {
  AlterCollection,
  CreateCollection,
  CreateIndex,
  DeleteCollection,
  DeleteIndex
} from "../command/Command.ts"
import { collectionsMax } from "../command/Limits.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import * as Base from "../state/Base.ts"
import * as Builds from "../state/Builds.ts"
import * as Collections from "../state/Collections.ts"
import { isSameIndex } from "../state/definitions.ts"
import type { Collection, IndexDefinition } from "../state/State.ts"
import * as Work from "../Work.ts"
import * as builds from "./builds.ts"
import * as Draft from "./Draft.ts"
import { countUnexpired, expireUntil } from "./expiry.ts"
import * as uniqueness from "./uniqueness.ts"

/** @category combinators */
export const create = (draft: Draft.Draft, op: typeof CreateCollection.Type): Draft.Outcome => {
  // A collection's `uid` is the index of the log entry that creates it.
  const { collections, index: uid } = draft.state
  const { collection: name, indexes = [] } = op
  if (Draft.getCollection(draft, name) !== undefined)
    return { _tag: "CollectionExists", collection: name }
  if (collections.size >= collectionsMax)
    return { _tag: "LimitReached", what: "collections", max: collectionsMax }
  const definition = { uid, name, options: optionsOf(op), indexes: indexes.map(toIndexDefinition) }
  Draft.putCollection(draft, undefined, Collections.make(definition))
  return successWithZeroCounts(draft)
}

/** Replaces the definition: indexes and options that `op` omits are removed. @category combinators */
export const alter = Work.fn(function* (
  draft: Draft.Draft,
  op: typeof AlterCollection.Type
): Work.Steps<Draft.Outcome> {
  const before = Draft.getCollection(draft, op.collection)
  if (before === undefined) return Draft.collectionNotFound(op.collection)
  const requested = (op.indexes ?? []).map(toIndexDefinition)
  const target = { options: optionsOf(op), indexes: requested }
  const visitsDocuments =
    Builds.changesExpiry(before, target) || Builds.newIndexes(before, requested).length > 0
  if (op.background === true && visitsDocuments) return builds.begin(draft, before, target)
  const tooLarge = visitsDocuments ? checkLoad(before) : undefined
  if (tooLarge !== undefined) return tooLarge
  // Expired documents must not reappear when the expiry field changes.
  let pruned = yield* Work.wait(removeAllExpired(draft, before))
  for (const index of Collections.userIndexes(before))
    if (!requested.some(isSameIndex(index))) pruned = Collections.withoutIndex(pruned, index.name)
  let putOrRefusal = yield* Work.wait(Collections.withOptions(pruned, target.options))
  for (const index of requested)
    if (putOrRefusal._tag === "Put" && !pruned.indexes.some(isSameIndex(index)))
      putOrRefusal = yield* Work.wait(uniqueness.withIndex(draft, putOrRefusal.collection, index))
  if (putOrRefusal._tag !== "Put") return putOrRefusal
  return redefine(draft, before, putOrRefusal.collection)
})

/** @category combinators */
export const remove = Work.fn(function* (
  draft: Draft.Draft,
  op: typeof DeleteCollection.Type
): Work.Steps<Draft.Outcome> {
  const before = Draft.getCollection(draft, op.collection)
  if (before === undefined) return Draft.collectionNotFound(op.collection)
  const unexpiredCount = yield* Work.wait(countUnexpired(before, draft.state))
  Draft.drop(draft, before)
  builds.discard(draft, before.name)
  return Draft.writtenResult(draft, unexpiredCount, unexpiredCount)
})

/** @category combinators */
export const createIndex = Work.fn(function* (
  draft: Draft.Draft,
  op: typeof CreateIndex.Type
): Work.Steps<Draft.Outcome> {
  const before = Draft.getCollection(draft, op.collection)
  if (before === undefined) return Draft.collectionNotFound(op.collection)
  const requested = toIndexDefinition(op.index)
  // Creating an identical index again succeeds, so that applications can declare indexes at each start.
  if (before.indexes.some(isSameIndex(requested))) return successWithZeroCounts(draft)
  if (op.background === true) return addInBackground(draft, before, requested)
  const refused =
    Collections.checkNewIndex(before, requested) ??
    checkLoad(before) ??
    Collections.checkBuildSize(yield* Work.wait(countUnexpired(before, draft.state)))
  if (refused !== undefined) return refused
  // The build indexes every stored document, so remove the expired ones first.
  const unexpired = yield* Work.wait(removeAllExpired(draft, before))
  const putOrRefusal = yield* Work.wait(uniqueness.withIndex(draft, unexpired, requested))
  if (putOrRefusal._tag !== "Put") return putOrRefusal
  return redefine(draft, before, putOrRefusal.collection)
})

/** Without `background`, all documents of a collection with a base are loaded. */
const checkLoad = (collection: Collection): OperationRefused | undefined => {
  const max = Base.heldMaxBytes(collection)
  const what = "bytes of documents that one read holds; build the index in the background"
  return collection.bytes > max ? { _tag: "LimitReached", what, max } : undefined
}

/** A running build starts over with the further index, so that neither sender has to wait for the other. */
const addInBackground = (draft: Draft.Draft, collection: Collection, index: IndexDefinition) => {
  const base = builds.getRunning(draft, collection.name)?.target ?? Builds.definitionOf(collection)
  if (base.indexes.some(isSameIndex(index))) return builds.begin(draft, collection, base)
  return (
    Collections.checkNewIndex(Collections.make({ ...collection, ...base }), index) ??
    builds.begin(draft, collection, { ...base, indexes: [...base.indexes, index] })
  )
}

/** @category combinators */
export const removeIndex = (draft: Draft.Draft, op: typeof DeleteIndex.Type): Draft.Outcome => {
  const before = Draft.getCollection(draft, op.collection)
  if (before === undefined) return Draft.collectionNotFound(op.collection)
  const { collection, index } = op
  // Deleting an index that is being built cancels the build.
  const planned = Builds.get(draft.state, collection)?.target.indexes ?? []
  if (![...Collections.userIndexes(before), ...planned].some(({ name }) => name === index))
    return { _tag: "IndexNotFound", collection, index }
  return redefine(draft, before, Collections.withoutIndex(before, index))
}

/** A build would undo the new definition at its end, so it is discarded. */
const redefine = (draft: Draft.Draft, before: Collection, after: Collection) => {
  Draft.putCollection(draft, before, after)
  builds.discard(draft, before.name)
  return successWithZeroCounts(draft)
}

const successWithZeroCounts = (draft: Draft.Draft) => Draft.writtenResult(draft, 0, 0)

const neverStop = () => false

const removeAllExpired = (draft: Draft.Draft, collection: Collection) =>
  expireUntil(draft, collection, neverStop)

const toIndexDefinition = (index: (typeof CreateIndex.Type)["index"]): IndexDefinition => ({
  name: index.name,
  keys: index.keys,
  unique: index.unique === true
})

const optionsOf = ({
  bytesMax,
  documentsMax,
  expires
}: Omit<typeof CreateCollection.Type, "_tag">) => ({
  ...(expires === undefined ? {} : { expires }),
  ...(documentsMax === undefined ? {} : { documentsMax }),
  ...(bytesMax === undefined ? {} : { bytesMax })
})
