/**
 * Applies the operations that add, update and delete one document. An expired document counts as absent. If a
 * write needs its id or one of its unique keys, the write removes the expired document first.
 */
import type { AddDocument, DeleteDocument, Update, UpdateDocument } from "../command/Command.ts"
import type { OperationRefused } from "../command/Refusal.ts"
import type { Found } from "../command/Result.ts"
import { changedId, documentOf } from "../command/validate.ts"
import * as Collections from "../state/Collections.ts"
import type { Collection, Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import * as Changes from "../update/Changes.ts"
import { applyChanges } from "../update/Update.ts"
import { equals } from "../value/Compare.ts"
import { normalize } from "../value/Normal.ts"
import type { Document } from "../value/Value.ts"
import * as Work from "../Work.ts"
import * as Transaction from "./Transaction.ts"
import { checkAfter, checkBefore } from "./conditions.ts"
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
  const made = Collections.toStored(collection, document, tx.state.index, normalize)
  return made._tag === "Stored" ? put(tx, collection, made.stored, found) : made
}

/** @category combinators */
export const update = (
  tx: Transaction.Transaction,
  op: typeof UpdateDocument.Type
): Work.Work<Transaction.Outcome> => {
  const { collection: name, id, upsert } = op
  const collection = Transaction.getCollection(tx, name)
  if (collection === undefined) return Transaction.collectionNotFound(name)
  const before = unlessExpired(tx, Tree.get(collection.documents, id))
  if (before === undefined && upsert !== true)
    return { _tag: "DocumentNotFound", collection: name, id }
  const parsed = Work.andThen(checkBefore(op, before), (refused) => refused ?? Changes.of(op))
  return Work.andThen(parsed, (changes) =>
    changes._tag === "Branch"
      ? updateStored(tx, op, changes, before?.document ?? { _id: id }, before)
      : changes
  )
}

/**
 * Updates `document` and stores the result. `before` is its stored form, or undefined for an upsert.
 *
 * @category combinators
 */
export const updateStored = Work.fn(function* (
  tx: Transaction.Transaction,
  op: Update,
  changes: Changes.Root,
  document: Document,
  before: Stored | undefined
): Work.Steps<Transaction.Outcome> {
  const { _id: id } = document
  const collection = Transaction.getCollection(tx, op.collection)!
  const found = before ?? Tree.get(collection.documents, id)
  if (unlessExpired(tx, found) !== before) return duplicateKey(collection, "_id", id)
  Work.spend(before?.bytes ?? 0)
  const environment = {
    nowMs: tx.nowMs,
    isInsert: before === undefined,
    language: tx.state.language
  }
  const updated =
    op.replace === undefined
      ? yield* Work.wait(applyChanges(document, changes, environment))
      : ({ _tag: "Updated", document: { ...op.replace, _id: id } } as const)
  if (updated._tag !== "Updated") return updated
  if ((op.replace?.["_id"] ?? id) !== id) return changedId
  const made = Collections.toStored(
    collection,
    updated.document,
    tx.state.index,
    op.replace && normalize
  )
  if (made._tag !== "Stored") return made
  const refused = op.constraints && (yield* Work.wait(checkAfter(op.constraints, made.stored)))
  if (refused !== undefined) return refused
  tx.updatedBytes += Math.max(made.stored.bytes, before?.bytes ?? 0)
  // An update that changes nothing keeps the revision and emits no change.
  const after = before !== undefined && isSame(before, made.stored) ? before : made.stored
  const outcome =
    after === before
      ? Transaction.writtenResult(tx, 1, 0, id)
      : yield* Work.wait(put(tx, collection, after, found))
  if (op.returning === undefined || outcome._tag !== "Written") return outcome
  const returned = op.returning === "before" ? before : after
  return { ...outcome, found: returned === undefined ? [] : [toFound(tx, returned)] }
})

/** @category combinators */
export const remove = (
  tx: Transaction.Transaction,
  op: typeof DeleteDocument.Type
): Work.Work<Transaction.Outcome> => {
  const { collection: name, id } = op
  const collection = Transaction.getCollection(tx, name)
  if (collection === undefined) return Transaction.collectionNotFound(name)
  const before = unlessExpired(tx, Tree.get(collection.documents, id))
  if (before === undefined) return { _tag: "DocumentNotFound", collection: name, id }
  const finish = (remaining: Collection): Transaction.Outcome => {
    Transaction.putCollection(tx, collection, remaining)
    const written = Transaction.writtenResult(tx, 1, 1, id)
    return op.returning === undefined ? written : { ...written, found: [toFound(tx, before)] }
  }
  return Work.andThen(
    checkBefore(op, before),
    (refused) => refused ?? Work.andThen(removeStored(tx, collection, before), finish)
  )
}

/** Makes an item of the result's `found`, and counts its size. @category constructors */
export const toFound = (tx: Transaction.Transaction, { bytes, document, rev }: Stored): Found => {
  tx.returnedBytes += bytes
  return { document, rev }
}

/** The document that was found, unless it has expired. */
const unlessExpired = ({ state }: Transaction.Transaction, found: Stored | undefined) =>
  found === undefined || isExpired(found, state) ? undefined : found

const duplicateKey = ({ name }: Collection, index: string, id: string): OperationRefused => ({
  _tag: "DuplicateKey",
  collection: name,
  index,
  id
})

/** Removes a document from the collection, and records the change. @category combinators */
export const removeStored = (
  tx: Transaction.Transaction,
  from: Collection,
  stored: Stored
): Work.Work<Collection> => {
  Transaction.recordChange(tx, from, { kind: "deleted", before: stored })
  return Collections.remove(from, stored, tx.edit)
}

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
