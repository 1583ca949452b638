/** Changes of indexes, and transactions. */
import { Client, Collection } from "@distri/core"
import { Effect, Option, Schema } from "effect"
import { type Failure, type Kind, wrong } from "./load.ts"
import { Counters } from "./services.ts"

const document = Schema.Struct({ _id: Schema.String, code: Schema.Int })
/** More than one step of a build in the background would index. */
const size = 2_500

export const make = Effect.fnUntraced(function* (name: string, timeout: number) {
  const { collection, transaction } = yield* Client
  const withIndexes = (...names: ReadonlyArray<string>) =>
    collection(
      Collection.make(`codes-${name}`, {
        document,
        indexes: names.map((name) => ({ name, keys: ["code"] as const, unique: true }))
      })
    )
  const codes = Array.from({ length: size }, (_, code) => ({ code }))
  yield* Effect.andThen(withIndexes().create, withIndexes().addAll(codes, { timeout }))

  const changeIndexes = Effect.fnUntraced(function* (number: number) {
    const index = `code${number}`
    const indexed = withIndexes(index)
    const change: Effect.Effect<unknown, Failure> =
      number % 2 === 0 ? indexed.alter : Effect.andThen(withIndexes().alter, indexed.create)
    // They have no option for a longer timeout, which a busy machine needs.
    yield* Effect.retry(change, {
      while: ({ _tag }) => _tag === "DeadlineExceeded",
      times: timeout / 10_000
    })
    const plan = yield* indexed.explain({ filter: { code: 7 } }, { timeout })
    if (plan.index !== index || plan.matched !== 1)
      yield* wrong(`with the index ${index}, the plan is ${JSON.stringify(plan)}`)
  })

  const _id = `transactions of ${name}`
  const next = transaction(
    function* (tx) {
      const counters = tx.collection(Counters)
      const count = (Option.getOrUndefined(yield* counters.get(_id))?.count ?? 0) + 1
      yield* counters.replace({ _id, count }, { upsert: true })
      return count
    },
    { timeout }
  )
  const countOnce = Effect.fnUntraced(function* (number: number) {
    const count = yield* next
    if (count !== number + 1) yield* wrong(`the count is ${count} after ${number + 1} transactions`)
  })

  const kinds: ReadonlyArray<Kind> = [
    { kind: "create or alter an index", everyMs: 1000, call: changeIndexes },
    { kind: "transaction", everyMs: 150, call: countOnce }
  ]
  return { checks: [], kinds }
})
