/**
 * The end of a document's life, by the time of the log.
 *
 * From its time on a document counts as absent, for commands and for reads alike. It is taken away
 * when a command meets it, or when the leader says so; until then it only takes space.
 */
import { expireMax } from "../command/Limits.ts"
import type { Written } from "../command/Result.ts"
import * as Collections from "../state/Collections.ts"
import * as KeyText from "../state/KeyText.ts"
import type { Collection, IndexKey, State, Stored } from "../state/State.ts"
import * as Tree from "../tree/Tree.ts"
import { isDate } from "../value/Compare.ts"
import * as Work from "../Work.ts"
import * as Transaction from "./Transaction.ts"

/** @category predicates */
export const isExpired = ({ expiresMs }: Stored, { time }: State): boolean => expiresMs <= time

/** Takes an expired document out of `from`. @category combinators */
export const expire = (
  tx: Transaction.Transaction,
  from: Collection,
  stored: Stored
): Work.Work<Collection> => {
  Transaction.recordChange(tx, from, { kind: "expired", before: stored })
  return Collections.take(from, stored, tx.edit)
}

/**
 * Takes expired documents out of `from`, those first that expired first, until what is left is
 * enough or none is due.
 *
 * @category combinators
 */
export const expireUntil = Work.fn(function* (
  tx: Transaction.Transaction,
  from: Collection,
  isEnough: (left: Collection) => boolean
): Work.Steps<Collection> {
  const { time } = tx.state
  // What is walked stays as it is while others are taken out.
  Transaction.savepoint(tx)
  const entry = dated(from, time)
  let left = from
  while (!isEnough(left) && entry?.next() === true)
    left = yield* Work.wait(expire(tx, left, entry.value))
  return left
})

/** How many documents of a collection have not expired. @category getters */
export const countPresent = Work.fn(function* (
  collection: Collection,
  { time }: State
): Work.Steps<number> {
  let count = collection.documents.size
  const entry = dated(collection, time)
  while (entry?.next() === true) {
    count -= 1
    Work.spend(Work.entryCost)
    if (Work.isDue()) yield
  }
  return count
})

/** The leader's command: takes away what has expired, in all collections. @category combinators */
export const expireDocuments = Work.fn(function* (
  tx: Transaction.Transaction
): Work.Steps<Written> {
  let count = 0
  // What is walked stays as it is while others are taken out.
  Transaction.savepoint(tx)
  for (const [, before] of Tree.entries(tx.state.collections)) {
    const least = before.documents.size - (expireMax - count)
    const changed = yield* Work.wait(
      expireUntil(tx, before, (left) => left.documents.size <= least)
    )
    if (changed === before) continue
    count += before.documents.size - changed.documents.size
    Transaction.putCollection(tx, before, changed)
  }
  return Transaction.written(tx, count, count)
})

/** When the next document expires; `Infinity` if none does. @category getters */
export const dueMs = ({ collections }: State): number => {
  let earliest = Infinity
  for (const [, collection] of Tree.entries(collections)) {
    const entry = dated(collection, Infinity)
    if (entry?.next() === true) earliest = Math.min(earliest, entry.value.expiresMs)
  }
  return earliest
}

/** Walks the dates of a collection that expires, up to `time`. Dates come last among the types. */
const dated = ({ indexes }: Collection, time: number): Tree.Scan<IndexKey, Stored> | undefined => {
  const index = indexes.find(({ name }) => name === Collections.expiresIndex)
  if (index === undefined) return undefined
  const within = (key: IndexKey) => {
    const date = KeyText.outlineAt(key, 0)
    return !isDate(date) ? -1 : date.getTime() > time ? 1 : 0
  }
  return Tree.scan(index.entries, { within })
}
