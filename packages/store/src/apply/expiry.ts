/**
 * Expires documents (TTL) by log time: the timestamp of the last applied entry, which is the same on every
 * node.
 *
 * From its expiry time on, a document counts as absent for both commands and reads. It takes up space until
 * a write needs its id, one of its unique keys or its space in a full collection, or until the leader
 * proposes `ExpireDocuments`.
 */
import { expireMax } from "../command/Limits.ts"
import type { Written } from "../command/Result.ts"
import * as Collections from "../state/Collections.ts"
import * as KeyText from "../state/KeyText.ts"
import type { Collection, IndexKey, State, Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { isDate } from "../value/Compare.ts"
import * as Work from "../Work.ts"
import * as Draft from "./Draft.ts"

/** @category predicates */
export const isExpired = ({ expiresMs }: Stored, { time }: State): boolean => expiresMs <= time

/** Removes an expired document from the collection. @category combinators */
export const expire = (
  draft: Draft.Draft,
  collection: Collection,
  stored: Stored
): Work.Work<Collection> => {
  Draft.recordChange(draft, collection, { kind: "expired", before: stored })
  return Collections.remove(collection, stored, draft.edit)
}

/**
 * Removes expired documents, earliest first, until `shouldStop` returns true or none is left.
 *
 * @category combinators
 */
export const expireUntil = Work.fn(function* (
  draft: Draft.Draft,
  collection: Collection,
  shouldStop: (remaining: Collection) => boolean
): Work.Steps<Collection> {
  const { time } = draft.state
  // After a savepoint, removals copy tree nodes, so the index that is being scanned stays intact.
  Draft.savepoint(draft)
  const scan = scanExpired(collection, time)
  let remaining = collection
  while (!shouldStop(remaining) && scan?.next() === true)
    remaining = yield* Work.wait(expire(draft, remaining, scan.value))
  return remaining
})

/** How many documents of a collection have not expired. @category getters */
export const countUnexpired = Work.fn(function* (
  collection: Collection,
  { time }: State
): Work.Steps<number> {
  let count = collection.documents.size
  const scan = scanExpired(collection, time)
  while (scan?.next() === true) {
    count -= 1
    Work.spend(Work.entryCost)
    if (Work.shouldYield()) yield
  }
  return count
})

/**
 * Applies `ExpireDocuments`: removes up to `expireMax` expired documents across all collections.
 *
 * @category combinators
 */
export const expireDocuments = Work.fn(function* (draft: Draft.Draft): Work.Steps<Written> {
  let removed = 0
  // Keeps the tree of collections intact while the loop iterates over it.
  Draft.savepoint(draft)
  for (const [, before] of Tree.entries(draft.state.collections)) {
    // The collection's size at which this command has removed `expireMax` documents in total.
    const sizeMin = before.documents.size - (expireMax - removed)
    const after = yield* Work.wait(
      expireUntil(draft, before, (remaining) => remaining.documents.size <= sizeMin)
    )
    if (after === before) continue
    removed += before.documents.size - after.documents.size
    Draft.putCollection(draft, before, after)
  }
  // Each removed document counts as both matched and modified.
  return Draft.writtenResult(draft, removed, removed)
})

/** When the next document expires; `Infinity` if none does. @category getters */
export const dueMs = ({ collections }: State): number => {
  let earliest = Infinity
  for (const [, collection] of Tree.entries(collections)) {
    const scan = scanExpired(collection, Infinity)
    if (scan?.next() === true) earliest = Math.min(earliest, scan.value.expiresMs)
  }
  return earliest
}

/** Scans the documents that have expired by `time`. Undefined if the collection has no expiry index. */
const scanExpired = (
  { indexes }: Collection,
  time: number
): Tree.Scan<IndexKey, Stored> | undefined => {
  const index = indexes.find(({ name }) => name === Collections.expiresIndex)
  if (index === undefined) return undefined
  const compareToRange = (key: IndexKey) => {
    const date = KeyText.shallowValueAt(key, 0)
    // Other values never expire. They all sort before dates, and so before the range.
    if (!isDate(date)) return -1
    return date.getTime() > time ? 1 : 0
  }
  return Tree.scan(index.entries, { within: compareToRange })
}
