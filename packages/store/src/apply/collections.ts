/** Applies the operations that create and delete collections and indexes. */
import type {
  CreateCollection,
  CreateIndex,
  DeleteCollection,
  DeleteIndex
} from "../command/Command.ts"
import { collectionsMax } from "../command/Limits.ts"
import * as Collections from "../state/Collections.ts"
import type { IndexDefinition } from "../state/State.ts"
import { equals } from "../value/Compare.ts"
import * as Work from "../Work.ts"
import * as Transaction from "./Transaction.ts"
import { countUnexpired, expireUntil } from "./expiry.ts"

/** @category combinators */
export const create = (
  tx: Transaction.Transaction,
  op: typeof CreateCollection.Type
): Transaction.Outcome => {
  const { collections, index: uid } = tx.state
  const { collection: name, indexes = [] } = op
  if (Transaction.getCollection(tx, name) !== undefined)
    return { _tag: "CollectionExists", collection: name }
  if (collections.size >= collectionsMax)
    return { _tag: "LimitReached", what: "collections", max: collectionsMax }
  const shape = { uid, name, options: optionsOf(op), indexes: indexes.map(toIndexDefinition) }
  Transaction.putCollection(tx, undefined, Collections.make(shape))
  return Transaction.writtenResult(tx, 0, 0)
}

/** @category combinators */
export const remove = Work.fn(function* (
  tx: Transaction.Transaction,
  op: typeof DeleteCollection.Type
): Work.Steps<Transaction.Outcome> {
  const before = Transaction.getCollection(tx, op.collection)
  if (before === undefined) return Transaction.collectionNotFound(op.collection)
  const present = yield* Work.wait(countUnexpired(before, tx.state))
  Transaction.drop(tx, before)
  return Transaction.writtenResult(tx, present, present)
})

/** @category combinators */
export const createIndex = Work.fn(function* (
  tx: Transaction.Transaction,
  op: typeof CreateIndex.Type
): Work.Steps<Transaction.Outcome> {
  const before = Transaction.getCollection(tx, op.collection)
  if (before === undefined) return Transaction.collectionNotFound(op.collection)
  const requested = toIndexDefinition(op.index)
  const { keys, name, unique } = requested
  const existing = Collections.ownIndexes(before).find((index) => index.name === name)
  // Creating an identical index again succeeds, so that applications can declare indexes at each start.
  if (existing?.unique === unique && equals(existing.keys, keys))
    return Transaction.writtenResult(tx, 0, 0)
  const refused =
    Collections.indexRefusal(before, requested) ??
    Collections.buildRefusal(yield* Work.wait(countUnexpired(before, tx.state)))
  if (refused !== undefined) return refused
  // The build indexes every stored document, so remove the expired ones first.
  const present = yield* Work.wait(expireUntil(tx, before, () => false))
  const built = yield* Work.wait(Collections.withIndex(present, requested))
  if (built._tag !== "Put") return built
  Transaction.putCollection(tx, before, built.collection)
  return Transaction.writtenResult(tx, 0, 0)
})

/** @category combinators */
export const removeIndex = (
  tx: Transaction.Transaction,
  op: typeof DeleteIndex.Type
): Transaction.Outcome => {
  const before = Transaction.getCollection(tx, op.collection)
  if (before === undefined) return Transaction.collectionNotFound(op.collection)
  const { collection, index } = op
  if (!Collections.ownIndexes(before).some(({ name }) => name === index))
    return { _tag: "IndexNotFound", collection, index }
  Transaction.putCollection(tx, before, Collections.withoutIndex(before, index))
  return Transaction.writtenResult(tx, 0, 0)
}

const toIndexDefinition = (index: (typeof CreateIndex.Type)["index"]): IndexDefinition => ({
  name: index.name,
  keys: index.keys,
  unique: index.unique === true
})

const optionsOf = ({ bytesMax, documentsMax, expires }: typeof CreateCollection.Type) => ({
  ...(expires === undefined ? {} : { expires }),
  ...(documentsMax === undefined ? {} : { documentsMax }),
  ...(bytesMax === undefined ? {} : { bytesMax })
})
