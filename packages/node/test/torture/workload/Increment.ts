/** The mutation of the workload, which every node serves. */
import { db } from "@distri/functions/Db"
import * as Mutation from "@distri/functions/Mutation"
import * as Effect from "effect/Effect"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Counters, Marks } from "./collections.ts"

/** Returns the new count. */
export class Increment extends Mutation.make("Increment", {
  payload: Schema.Struct({ key: Schema.String }),
  success: Schema.Int
}) {}

/**
 * It writes what it has read, so a conflict that goes unnoticed loses an increment. Only the first call for a counter
 * can add its mark, so on PostgreSQL the others guess wrongly (PG87).
 */
export const layer = Increment.toLayer(function* ({ key }) {
  const { count = 0, isMarked = false } = Option.getOrUndefined(yield* db(Counters).get(key)) ?? {}
  const isFirst = yield* Effect.isSuccess(db(Marks).add({ counter: key }))
  if (isFirst === isMarked)
    return yield* Effect.die(`the mark of ${key} disagrees with its counter`)
  yield* db(Counters).update(key, { set: { count: count + 1, isMarked: true } }, { upsert: true })
  return count + 1
})
