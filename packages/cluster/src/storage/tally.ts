/** Counts the documents of a collection by the values of some fields: once, and then from its changes. */
import { Database } from "@distri/database/node/Database"
import type { Stored } from "@distri/store/state/State"
import type { Value } from "@distri/store/value/Value"
import type { Change } from "@distri/store/watch/Change"
import * as Effect from "effect/Effect"
import * as Semaphore from "effect/Semaphore"
import { fromLocalReplica } from "./collections.ts"

export interface Group {
  readonly values: ReadonlyArray<Value>
  readonly count: number
}

/** Makes an effect with the groups that this node has applied. An absent field counts as null. With `required`, only documents with that field count. */
export const make = Effect.fnUntraced(function* (
  collection: string,
  fields: ReadonlyArray<string>,
  required?: string
) {
  const { documents, host } = yield* Database
  /** By the JSON of the values. Undefined while they have to be counted. */
  let counts: Map<string, number> | undefined
  /** The version that was counted. */
  let countedAt = 0
  /** The changes that come during the count, of which it may have seen some. */
  let during: Array<Change> | undefined

  const watched = required === undefined ? fields : [...fields, required]
  const only = required === undefined ? {} : { filter: { [required]: { $exists: true } } }

  const add = (stored: Stored | undefined, amount: number) => {
    if (stored === undefined) return
    if (required !== undefined && stored.document[required] === undefined) return
    const key = JSON.stringify(fields.map((field) => stored.document[field] ?? null))
    const count = (counts!.get(key) ?? 0) + amount
    if (count === 0) counts!.delete(key)
    else counts!.set(key, count)
  }
  const apply = ({ after, before, index }: Change) => {
    if (index <= countedAt) return
    if (watched.every((field) => before?.document[field] === after?.document[field])) return
    add(before, -1)
    add(after, 1)
  }
  const forget = () => {
    counts = undefined
    during = undefined
  }
  host!.onChanges({
    push: (_, changes) => {
      for (const change of changes) {
        if (change.collection !== collection) continue
        if (change.kind === "dropped") forget()
        else if (counts === undefined) during?.push(change)
        else apply(change)
      }
    },
    reset: forget
  })

  const count = Effect.gen(function* () {
    during = []
    // Changes are announced before they can be read. Those from before this line must be in the count.
    yield* host!.latest
    const { groups, version } = yield* documents.aggregate(
      { collection, ...only, groupBy: fields, fields: { count: { $count: {} } } },
      fromLocalReplica
    )
    if (during === undefined) return
    counts = new Map(groups.map((each) => [JSON.stringify(each["_id"]), each["count"] as number]))
    countedAt = version
    during.forEach(apply)
  }).pipe(Effect.ensuring(Effect.sync(() => void (during = undefined))))

  return Effect.gen(function* () {
    const isCounted = () => counts !== undefined
    while (!isCounted()) yield* count
    return Array.from(counts!, ([key, count]): Group => ({ values: JSON.parse(key), count }))
  }).pipe(Semaphore.makeUnsafe(1).withPermits(1))
})
