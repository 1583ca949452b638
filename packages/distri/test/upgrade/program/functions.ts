/** A mutation, and a query that the client also follows live. */
import { Client, db, Mutation, Query } from "@distri/core"
import { Effect, Layer, Option, Result, Schema } from "effect"
import { type Kind, wrong } from "./load.ts"
import { Counters } from "./services.ts"

const schemas = { payload: Schema.String, success: Schema.Int }
class Next extends Mutation.make("Next", schemas) {}
class Current extends Query.make("Current", schemas) {}

const current = (id: string) =>
  Effect.map(db(Counters).get(id), (found) => Option.getOrUndefined(found)?.count ?? 0)

const next = Next.toLayer(function* (_id) {
  const count = (yield* current(_id)) + 1
  yield* db(Counters).replace({ _id, count }, { upsert: true })
  return count
})

/** What a node adds to its program. */
export const served = {
  services: [Next, Current],
  handlers: Layer.merge(next, Current.toLayer(current))
}

/** Each call counts one further, and checks that the query and its live result agree. */
export const make = Effect.fnUntraced(function* (name: string, timeout: number) {
  const id = `mutations of ${name}`
  const client = yield* Client
  const live = yield* client.subscribe(Current, id, () => {})
  const call = Effect.fnUntraced(function* (number: number) {
    const counts = [
      yield* client.call(Next, id, { timeout }),
      yield* client.call(Current, id, { timeout })
    ]
    yield* Effect.timeout(client.synced, timeout)
    counts.push(Result.getOrThrow(live.current()!).value)
    if (counts.some((count) => count !== number + 1))
      yield* wrong(`mutation, query and live result say ${counts} after ${number + 1} calls`)
  })
  const kinds: ReadonlyArray<Kind> = [{ kind: "mutation and query", everyMs: 20, call }]
  return { checks: [], kinds }
})
