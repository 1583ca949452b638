/**
 * A mutation and a query. A release before 0.1.0 has neither kind, so its nodes do not serve them, and its
 * client calls them as plain services of the same schemas.
 */
import * as Distri from "@distri/core"
import { Effect, Layer, Result, Schedule, Schema } from "effect"
import { wrong } from "./load.ts"
import { Counters } from "./services.ts"

const hasFunctions = "Mutation" in Distri
const schemas = { payload: Schema.String, success: Schema.Int }

export const makeServed = () => {
  if (!hasFunctions) return { services: [], handlers: Layer.empty }
  const { db, Mutation, Query } = Distri
  const Next = Mutation.make("Next", schemas)
  const Current = Query.make("Current", schemas)
  const current = (id: string) =>
    Effect.map(db(Counters).get(id), (found) => (found._tag === "Some" ? found.value.count : 0))
  const next = Next.toLayer(function* (_id) {
    const count = (yield* current(_id)) + 1
    yield* db(Counters).replace({ _id, count }, { upsert: true })
    return count
  })
  return { services: [Next, Current], handlers: Layer.merge(next, Current.toLayer(current)) }
}

/** Each run returns a call that counts one further, and checks that the query and its live result agree. */
export const makeCall = (name: string, timeout: number) => {
  const id = `mutations of ${name}`
  let expected = 0
  const Next = Distri.Service.make("Next", { ...schemas, repeat: "keyed" })
  const Current = Distri.Service.make("Current", { ...schemas, repeat: "read" })
  return Effect.gen(function* () {
    const client = yield* Distri.Client
    // The first new node has only just started. This client may not have heard of it, or, if it is of an
    // earlier release, does not wait until it is connected. The counted calls report a lasting failure.
    yield* Effect.retry(client.call(Current, id, { timeout }), {
      while: ({ _tag }) => _tag === "ServiceNotFound",
      schedule: Schedule.spaced(100),
      times: 100
    }).pipe(Effect.ignore)
    const live = hasFunctions
      ? yield* client.subscribe(Distri.Query.make("Current", schemas), id, () => {})
      : undefined
    return Effect.gen(function* () {
      expected += 1
      const counts = [
        yield* client.call(Next, id, { timeout }),
        yield* client.call(Current, id, { timeout })
      ]
      if (live !== undefined) {
        yield* Effect.timeout(client.synced, timeout)
        counts.push(Result.getOrThrow(live.current()!).value)
      }
      if (counts.some((count) => count !== expected))
        yield* wrong(`mutation, query and live result say ${counts} after ${expected} calls`)
    })
  })
}
