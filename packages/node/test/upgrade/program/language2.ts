/**
 * The calls of the new client that concern language 2 of the log. They enable it as soon as they can, after which
 * the cloud cannot return to the earlier release.
 */
import { Client, Collection } from "@distri/core"
import { Effect, Option, Schema } from "effect"
import { wrong } from "./load.ts"

class Stocks extends Collection.make("stocks", {
  document: Schema.Struct({
    _id: Schema.String,
    bounded: Schema.Natural,
    even: Schema.Int.check(Schema.isMultipleOf(2)),
    tags: Schema.Array(Schema.Int)
  })
}) {}

/** The write must name exactly the `older` nodes, or succeed if there are none. */
export const namesOlderNodes = Effect.fnUntraced(function* (
  write: Effect.Effect<unknown, Error>,
  older: ReadonlyArray<string>
) {
  const answer = yield* Effect.match(write, { onSuccess: () => "", onFailure: String })
  const named = answer.match(/\S+(?= runs an earlier release)/g) ?? [answer]
  if (String(named.toSorted()) !== String(older.toSorted()))
    yield* wrong(`the older nodes are [${older}], and the answer was: ${answer || "written"}`)
})

export const make = Effect.fnUntraced(function* (timeout: number) {
  const { collection, transaction } = yield* Client
  const stocks = collection(Stocks)
  yield* Effect.andThen(stocks.create, stocks.add({ _id: "s", bounded: 0, even: 0, tags: [] }))

  /** The schema of these fields is enforced by language 2. Until it is enabled, they must work without it. */
  const increment = (field: "bounded" | "even") => ({
    kind: `checked inc, ${field}`,
    everyMs: 100,
    call: Effect.fnUntraced(function* (number: number) {
      const idempotencyKey = number % 2 === 0 ? `${field}/${number}` : undefined
      yield* stocks.update("s", { inc: { [field]: 2 } }, { idempotencyKey, timeout })
      const value = Option.getOrThrow(yield* stocks.get("s", { timeout })).document[field]
      if (value !== 2 * (number + 1)) yield* wrong(`${field} is ${value} after ${number + 1} calls`)
    })
  })

  const writes: ReadonlyArray<Effect.Effect<unknown, Error>> = [
    stocks.update("s", { push: { tags: 1 } }, { timeout }),
    transaction((tx) => tx.collection(Stocks).update("s", { set: { tags: [] } }), { timeout })
  ]

  const tryNewWrites = (older: ReadonlyArray<string>) =>
    Effect.forEach(writes, (write) => namesOlderNodes(write, older))
  return { kinds: [increment("bounded"), increment("even")], tryNewWrites }
})
