/** Applies the operations that create, alter and delete collections and indexes. */
import type {
  AlterCollection,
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
export const alter = Work.fn(function* (
  tx: Transaction.Transaction,
  op: typeof AlterCollection.Type
): Work.Steps<Transaction.Outcome> {
  const before = Transaction.getCollection(tx, op.collection)
  if (before === undefined) return Transaction.collectionNotFound(op.collection)
  const requested = (op.indexes ?? []).map(toIndexDefinition)
  // Expired documents must not come back under another `expires`.
  let remaining = yield* Work.wait(expireUntil(tx, before, () => false))
  for (const index of Collections.ownIndexes(before))
    if (!requested.some(isSameAs(index)))
      remaining = Collections.withoutIndex(remaining, index.name)
  let altered = yield* Work.wait(Collections.withOptions(remaining, optionsOf(op)))
  for (const index of requested)
    if (altered._tag === "Put" && !remaining.indexes.some(isSameAs(index)))
      altered = yield* Work.wait(Collections.withIndex(altered.collection, index))
  if (altered._tag !== "Put") return altered
  Transaction.putCollection(tx, before, altered.collection)
  return Transaction.writtenResult(tx, 0, 0)
})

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
  // Creating an identical index again succeeds, so that applications can declare indexes at each start.
  if (before.indexes.some(isSameAs(requested))) return Transaction.writtenResult(tx, 0, 0)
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

const isSameAs = (one: IndexDefinition) => (other: IndexDefinition) =>
  one.name === other.name && one.unique === other.unique && equals(one.keys, other.keys)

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
