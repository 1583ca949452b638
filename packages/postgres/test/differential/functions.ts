/**
 * A round of the differential test with whole nodes. Mutations run side by side on two nodes with PostgreSQL, and
 * then, in the order of their commits, on a node with the embedded store. Outcomes and live results must be the same.
 */
import { Client, CloudNode, Collection, db, Mutation, Query } from "@distri/core"
import type { LogEngine } from "@distri/log/protocol/LogEngine"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Result from "effect/Result"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import { address, Base } from "../../../harness/cloud.ts"
import { Random } from "../../../simulation/src/random/Random.ts"
import { PostgresEngine } from "../../src/index.ts"
import { openSchema } from "./round.ts"
import { ensureSame, show, type Tally } from "./Twins.ts"

const { Int, String: Text } = Schema

class Items extends Collection.make("items", {
  document: Schema.Struct({ _id: Text, a: Int, b: Int, u: Int, tags: Schema.Array(Text) }),
  indexes: [
    { name: "ab", keys: ["a", "b"] },
    { name: "tags", keys: ["tags"] },
    { name: "u", keys: ["u"], unique: true }
  ]
}) {}
/** Mutations add their seeds without reading, so that this makes no conflicts. */
class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Text, seeds: Schema.Array(Int) })
}) {}

/** Each draws what it does from the seed that it is called with, and returns all that it has seen. */
class Look extends Query.make("Look", { payload: Int, success: Text }) {}
class Change extends Mutation.make("Change", { payload: Int, success: Text }) {}

const items = db(Items)
const callsPerStep = 8
const stepOf = (seed: number) => String(Math.floor(seed / callsPerStep))

const drawId = (random: Random) => `i${random.below(40)}`

const drawFilter = (random: Random) => {
  const [a, b] = [random.below(5), random.below(5)]
  const tags = { $in: random.sample(["x", "y", "z"], 2) }
  return random.pick([
    { a },
    { a, b },
    { a: { $in: [a, b] } },
    { a, b: { $gt: b } },
    { b },
    { tags },
    { u: { $lt: 9 * a } }
  ])
}

const read = (
  random: Random
): Effect.Effect<unknown, never, Effect.Services<ReturnType<typeof items.get>>> => {
  const filter = drawFilter(random)
  const sort = [[random.pick(["b", "u", "_id"] as const), random.pick([1, -1] as const)]] as const
  const query = { filter, sort, limit: random.integer(1, 5), skip: random.pick([0, 0, 2, 9]) }
  return random.pick([
    Effect.map(items.get(drawId(random)), Option.getOrNull),
    items.find(query),
    Effect.orDie(items.page({ ...query, total: true })),
    items.count(filter),
    items.distinct(random.pick(["b", "tags"] as const), filter),
    items.aggregate({ filter, groupBy: "a", fields: { n: { $count: {} } } })
  ])
}

/** `b` depends on what was read, so a mutation that has read wrongly also writes wrongly. */
const write = (random: Random, b: number) => {
  const [_id, filter] = [drawId(random), drawFilter(random)]
  const tags = random.sample(["x", "y", "z"], random.below(3))
  const add = () => items.add({ _id, a: random.below(5), b, u: random.below(80), tags })
  const writes = [
    ...Array.from({ length: 4 }, () => add),
    () => items.update(_id, { set: { b, tags } }),
    () => items.update(_id, { inc: { u: 1 } }),
    () => items.updateAll(filter, { set: { b } }),
    () => items.delete(_id),
    () => items.deleteAll({ a: random.below(5), b })
  ]
  return Effect.match(
    random.pick<
      () => Effect.Effect<
        unknown,
        { readonly _tag: string },
        Effect.Services<ReturnType<typeof add>>
      >
    >(writes)(),
    {
      onSuccess: (written) => written ?? null,
      onFailure: ({ _tag }) => _tag
    }
  )
}

const Handlers = Layer.mergeAll(
  Look.toLayer(function* (seed) {
    const random = new Random(seed, "look")
    return JSON.stringify([yield* read(random), yield* read(random)])
  }),
  Change.toLayer(function* (seed) {
    const random = new Random(seed, "change")
    const seen: Array<unknown> = []
    for (let left = random.integer(1, 4); left > 0; left -= 1) {
      if (random.chance(0.7)) seen.push(yield* read(random))
      seen.push(yield* write(random, JSON.stringify(seen).length % 5))
    }
    yield* Effect.orDie(db(Orders).update(stepOf(seed), { push: { seeds: seed } }))
    return JSON.stringify(seen)
  })
)

/** A node, and a client of it that follows `looks`. */
const start = Effect.fnUntraced(function* (
  port: number,
  looks: ReadonlyArray<number>,
  engine?: Layer.Layer<LogEngine, never, Layer.Services<ReturnType<typeof PostgresEngine.layer>>>
) {
  const options = { listen: address(port), drainTimeout: 0, ...(engine && { engine }) }
  yield* Layer.build(
    CloudNode.layer(RpcGroup.make(Look, Change), options).pipe(Layer.provide(Handlers))
  )
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address(port)] })), Client)
  yield* Effect.all([client.collection(Items).create, client.collection(Orders).create])
  const subscriptions = yield* Effect.forEach(looks, (seed) =>
    client.subscribe!(Look, seed, () => {})
  )
  const live = Effect.map(client.synced!, () =>
    subscriptions.map(({ current }) => Result.getOrThrow(current()!).value)
  )
  return { client, live }
})

export const roundOfFunctions = Effect.fnUntraced(
  function* (url: string, seed: number, steps: number, tally: Tally) {
    const schema = (yield* openSchema(url)).schema.slice(1, -1)
    const first = seed * callsPerStep * 10_000
    const looks = Array.from({ length: 12 }, (_, at) => first + at)
    const embedded = yield* start(1, looks)
    const nodes = yield* Effect.forEach([[], seed % 2 ? ["items"] : []], (resident, at) =>
      start(2 + at, looks, Layer.orDie(PostgresEngine.layer({ url, schema, resident })))
    )

    for (let next = first; next < first + steps * callsPerStep; next += callsPerStep) {
      const { client } = nodes[0]!
      const seeds = Array.from({ length: callsPerStep }, (_, at) => next + at)
      yield* client.collection(Orders).add({ _id: stepOf(next), seeds: [] })
      const outcomes = yield* Effect.forEach(
        seeds,
        (each) => nodes[each % 2]!.client.call(Change, each),
        {
          concurrency: "unbounded"
        }
      )
      const order = Option.getOrThrow(yield* client.collection(Orders).get(stepOf(next))).document
        .seeds
      ensureSame(
        order.toSorted((a, b) => a - b),
        seeds,
        () => "the mutations that have committed"
      )
      yield* embedded.client.collection(Orders).add({ _id: stepOf(next), seeds: [] })
      for (const each of order) {
        const expected = yield* embedded.client.call(Change, each)
        ensureSame(
          JSON.parse(outcomes[each - next]!),
          JSON.parse(expected),
          () => `mutation ${each} of ${show(order)}`
        )
        tally.count("mutations on nodes")
      }
      const expected = yield* embedded.live
      for (const { live } of nodes)
        for (const [at, actual] of (yield* live).entries()) {
          ensureSame(
            JSON.parse(actual),
            JSON.parse(expected[at]!),
            () => `live query ${looks[at]} after ${show(order)}`
          )
          tally.count("live results on nodes")
        }
    }
  },
  Effect.scoped,
  Effect.provide(Base)
)
