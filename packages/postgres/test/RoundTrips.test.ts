/** The cost budget of the transactions of `pnpm bench tpcc`: their loads and commits, for a single caller. */
// @module-tag long
import { CloudNode } from "@distri/core"
import { assert } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as RpcGroup from "effect/rpc/RpcGroup"
import { onTestFinished, vi } from "vitest"
import { collections, services } from "../../../bench/src/tpcc/distri.ts"
import * as Handlers from "../../../bench/src/tpcc/distri/handlers.ts"
import { population } from "../../../bench/src/tpcc/population.ts"
import { inputs, type Kind, kinds, sizeOf } from "../../../bench/src/tpcc/spec.ts"
import { address, Base, startClient } from "../../harness/cloud.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { PostgresEngine } from "../src/index.ts"
import { Run } from "../src/run.ts"

const test = withSharedServer()

/** For each transaction. A query's barrier is left out, because it shares the first load. */
const budgets: Record<Kind, number> = {
  NewOrder: 5,
  Payment: 1.5,
  OrderStatus: 1.5,
  Delivery: 1.5,
  StockLevel: 2
}
const [warmUp, counted] = [230, 115]
const size = sizeOf(1, 100)

test("[PG86] [PG87] [PG89] [PG90] ordinary transactions stay within their round trips", function* ({
  sql,
  url
}) {
  // The streak then lasts on a slow machine too.
  vi.useFakeTimers({ toFake: ["Date"] })
  const loads = vi.spyOn(Run.prototype, "takeWanted")
  onTestFinished(() => (vi.useRealTimers(), loads.mockRestore()))
  const takeCount = Effect.map(sql("select count(*)::int from trips.commits"), ([row]) => {
    const loaded = loads.mock.results.filter(({ value }) => value.length > 0).length
    loads.mockClear()
    return { loaded, commits: row!["count"] as number }
  })
  const trips = Object.fromEntries(kinds.map((kind) => [kind, [] as Array<number>]))

  yield* Effect.gen(function* () {
    const engine = Layer.orDie(PostgresEngine.layer({ url, schema: "trips" }))
    const group = RpcGroup.make(...kinds.map((kind) => services[kind]))
    const { delivery, newOrder, orderStatus, payment, stockLevel } = Handlers
    yield* CloudNode.layer(group, { listen: address(1), engine, drainTimeout: 0 }).pipe(
      Layer.provide([delivery, newOrder, orderStatus, payment, stockLevel]),
      Layer.provideMerge(Logger.layer([])),
      Layer.build
    )
    const client = yield* startClient([1], 1)
    for (const [collection] of Object.values(collections))
      yield* client.collection(collection).create
    for (const [table, rows] of population(size)) {
      const [collection, idOf] = collections[table]
      const documents = idOf ? rows.map((row) => ({ _id: idOf(row), ...row })) : rows
      yield* client.collection<any>(collection).addAll(documents, { timeout: "1 minute" })
    }
    const terminal = inputs(size, 0, 1)
    let before = yield* takeCount
    for (let at = 0; at < warmUp + counted; at += 1) {
      const [kind, input] = terminal.next().value
      yield* Effect.catchTag(client.call(services[kind], input), "InvalidItem", () => Effect.void)
      const after = yield* takeCount
      if (at >= warmUp) trips[kind]!.push(after.loaded + after.commits - before.commits)
      before = after
    }
  }).pipe(Effect.scoped, Effect.provide(Base)) as Effect.Effect<void>

  const means = kinds.map((kind) => trips[kind]!.reduce((a, b) => a + b) / trips[kind]!.length)
  const over = kinds.flatMap((kind, at) =>
    means[at]! > budgets[kind] ? `${kind}: ${means[at]}` : []
  )
  assert.deepEqual(over, [])
})
