/** The mutation of the workload, which every node serves. */
import { db } from "@distri/core/functions/Db"
import * as Mutation from "@distri/core/functions/Mutation"
import * as Option from "effect/Option"
import * as Schema from "effect/Schema"
import { Counters } from "./collections.ts"

/** Returns the new count. */
export class Increment extends Mutation.make("Increment", {
  payload: Schema.Struct({ key: Schema.String }),
  success: Schema.Int
}) {}

/** It writes what it has read, so a conflict that goes unnoticed loses an increment. */
export const layer = Increment.toLayer(function* ({ key }) {
  const count = (Option.getOrUndefined(yield* db(Counters).get(key))?.count ?? 0) + 1
  yield* db(Counters).update(key, { set: { count } }, { upsert: true })
  return count
})
