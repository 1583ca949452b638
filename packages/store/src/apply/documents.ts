/**
 * Applies the operations that add, update and delete documents. An expired document counts as absent. If a
 * write needs its id or one of its unique keys, the write removes the expired document first.
 */
import { documentOf } from "../command/validate.ts"
import type {
  AddDocument,
  DeleteDocument,
  DeleteDocuments,
  UpdateDocument
} from "../command/Command.ts"
import { matchesMax } from "../command/Limits.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import * as Filter from "../filter/Filter.ts"
import { find } from "../query/find.ts"
import * as Collections from "../state/Collections.ts"
import type { Collection, Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { updateInSteps } from "../update/Update.ts"
import { equals } from "../value/Compare.ts"
import { start, type LogIndex } from "../value/LogIndex.ts"
import { normalize } from "../value/Normal.ts"
import type { Document } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Transaction from "./Transaction.ts"
import { expire, expireUntil, isExpired } from "./expiry.ts"

/** @category combinators */
export const add = (
  tx: Transaction.Transaction,
  op: typeof AddDocument.Type
): Work.Work<Transaction.Outcome> => {
  const collection = Transaction.getCollection(tx, op.collection)
  if (collection === undefined) return Transaction.collectionNotFound(op.collection)
  const document = documentOf(op) as Document
  const { _id: id } = document
  const found = Tree.get(collection.documents, id)
  if (unlessExpired(tx, found) !== undefined) return duplicateKey(collection, "_id", id)
  const made = toStored(tx, collection, document)
  return made._tag === "Stored" ? put(tx, collection, made.stored, found) : made
}

/** @category combinators */
export const update = (
  tx: Transaction.Transaction,
  op: typeof UpdateDocument.Type
): Work.Work<Transaction.Outcome> => {
  const { collection: name, id, ifRev, upsert } = op
  const collection = Transaction.getCollection(tx, name)
  if (collection === undefined) return Transaction.collectionNotFound(name)
  const found = Tree.get(collection.documents, id)
  const before = unlessExpired(tx, found)
  if (before === undefined && upsert !== true)
    return { _tag: "DocumentNotFound", collection: name, id }
  const refused = checkRevision(name, id, ifRev, before?.rev ?? start)
  if (refused !== undefined) return refused
  Work.spend(before?.bytes ?? 0)
  return Work.andThen(applyUpdate(tx, collection, before?.document ?? { _id: id }, op), (made) => {
    if (made._tag !== "Stored") return made
    // An update that changes nothing keeps the revision and emits no change.
    if (before !== undefined && isSame(before, made.stored))
      return Transaction.writtenResult(tx, 1, 0, id)
    return put(tx, collection, made.stored, found)
  })
}

/** @category combinators */
export const remove = (
  tx: Transaction.Transaction,
  op: typeof DeleteDocument.Type
): Work.Work<Transaction.Outcome> => {
  const { collection: name, id, ifRev } = op
  const collection = Transaction.getCollection(tx, name)
  if (collection === undefined) return Transaction.collectionNotFound(name)
  const before = unlessExpired(tx, Tree.get(collection.documents, id))
  if (before === undefined) return { _tag: "DocumentNotFound", collection: name, id }
  const refused = checkRevision(name, id, ifRev, before.rev)
  if (refused !== undefined) return refused
  return Work.andThen(removeStored(tx, collection, before), (remaining) => {
    Transaction.putCollection(tx, collection, remaining)
    return Transaction.writtenResult(tx, 1, 1, id)
  })
}

/** @category combinators */
export const removeMatches = Work.fn(function* (
  tx: Transaction.Transaction,
  op: typeof DeleteDocuments.Type
): Work.Steps<Transaction.Outcome> {
  const collection = Transaction.getCollection(tx, op.collection)
  if (collection === undefined) return Transaction.collectionNotFound(op.collection)
  const filter = Filter.parse(op.filter)
  if (filter._tag !== "Filter") return filter
  Work.spend(Work.entryCost * filter.text.length)
  const max = Math.min(op.limit ?? Infinity, matchesMax + 1)
  const matches = yield* Work.wait(find(collection, filter.node, tx.state.time, max))
  const count = matches.length
  if (count > matchesMax) return { _tag: "TooManyMatches", max: matchesMax }
  const removal = Work.reduce(matches, collection, (remaining, stored) =>
    removeStored(tx, remaining, stored)
  )
  if (count > 0) Transaction.putCollection(tx, collection, yield* Work.wait(removal))
  return Transaction.writtenResult(tx, count, count)
})

/** The document that was found, unless it has expired. */
const unlessExpired = ({ state }: Transaction.Transaction, found: Stored | undefined) =>
  found === undefined || isExpired(found, state) ? undefined : found

/** Compare-and-set: a document's revision is the log index of its last change, or 0 if it is absent. */
const checkRevision = (
  collection: string,
  id: string,
  expected: LogIndex | undefined,
  actual: LogIndex
): OperationRefused | undefined =>
  expected === undefined || expected === actual
    ? undefined
    : { _tag: "RevisionMismatch", collection, id, expected, actual }

const duplicateKey = ({ name }: Collection, index: string, id: string): OperationRefused => ({
  _tag: "DuplicateKey",
  collection: name,
  index,
  id
})

const removeStored = (
  tx: Transaction.Transaction,
  from: Collection,
  stored: Stored
): Work.Work<Collection> => {
  Transaction.recordChange(tx, from, { kind: "deleted", before: stored })
  return Collections.remove(from, stored, tx.edit)
}

/** Returns the stored form of `before` after the update `op`. */
const applyUpdate = (
  tx: Transaction.Transaction,
  collection: Collection,
  before: Document,
  op: typeof UpdateDocument.Type
) => {
  const { _id } = before
  if (op.replace !== undefined) return toStored(tx, collection, { ...op.replace, _id })
  return Work.andThen(updateInSteps(before, op), (after) =>
    after._tag === "Updated"
      ? Collections.toStored(collection, after.document, tx.state.index)
      : after
  )
}

/** Validates a document from a command and, only if it is valid, copies it into its stored form. */
const toStored = (tx: Transaction.Transaction, collection: Collection, document: Document) =>
  Collections.toStored(collection, document, tx.state.index, normalize)

const isSame = (a: Stored, b: Stored) =>
  a.fingerprint === b.fingerprint && equals(a.document, b.document)

/** Writes `stored`, replacing `found`: the document with the same id, which may have expired. */
const put = (
  tx: Transaction.Transaction,
  collection: Collection,
  stored: Stored,
  found: Stored | undefined
): Work.Work<Transaction.Outcome> => {
  const { _id: id } = stored.document
  const before = unlessExpired(tx, found)
  return Work.andThen(Collections.growth(collection, before, stored), (growth) => {
    if (growth._tag !== "Growth") return growth
    const holders = Collections.holders(collection, stored.document, growth)
    const holder = holders.find((each) => !isExpired(each.stored, tx.state))
    if (holder !== undefined)
      return duplicateKey(collection, holder.index, holder.stored.document["_id"])
    const expired = holders.map((each) => each.stored)
    if (found !== undefined && found !== before) expired.unshift(found)
    const canWriteNow = expired.length === 0 && hasRoom(collection, growth)
    return Work.andThen(
      canWriteNow ? collection : makeRoom(tx, collection, expired, growth),
      (withRoom) => {
        const done = Collections.put(withRoom, before, stored, growth, tx.edit)
        if (done._tag !== "Put") return done
        if (before === undefined)
          Transaction.recordChange(tx, collection, { kind: "added", after: stored })
        else Transaction.recordChange(tx, collection, { kind: "updated", before, after: stored })
        Transaction.putCollection(tx, collection, done.collection)
        return Transaction.writtenResult(tx, before === undefined ? 0 : 1, 1, id)
      }
    )
  })
}

const hasRoom = (collection: Collection, growth: Collections.Growth) =>
  Collections.refusalToGrow(collection, growth) === undefined

/**
 * Removes the `expired` documents, then further expired ones until the collection has room for `growth`, the
 * size that a write adds.
 */
const makeRoom = (
  tx: Transaction.Transaction,
  collection: Collection,
  expired: ReadonlyArray<Stored>,
  growth: Collections.Growth
): Work.Work<Collection> => {
  Transaction.savepoint(tx)
  return Work.andThen(
    // A document that holds several of the new document's unique keys is listed several times, but is removed
    // once.
    Work.reduce([...new Set(expired)], collection, (remaining, stored) =>
      expire(tx, remaining, stored)
    ),
    (withRoom) =>
      hasRoom(withRoom, growth)
        ? withRoom
        : expireUntil(tx, withRoom, (remaining) => hasRoom(remaining, growth))
  )
}
