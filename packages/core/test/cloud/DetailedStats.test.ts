import { assert } from "@effect/vitest"
import { Context, Effect, Layer, Schema } from "effect"
import * as SecureRandom from "effect/crypto/SecureRandom"
import { RpcGroup } from "effect/rpc"
import {
  Client,
  CloudNode,
  DetailedStats,
  Load,
  MemoryTransport,
  Service,
  Stats
} from "../../src/index.ts"
import { simulated } from "../../../harness/simulated.ts"

class Wait extends Service.make("Wait", { payload: Schema.Number, concurrency: 1 }) {}
class Poll extends Service.make("Poll", { waits: true }) {}

simulated(
  "[DA1] a node reports its cloud, recent latencies, and the limit behind an overload",
  () =>
    Effect.gen(function* () {
      const Node = CloudNode.layer(RpcGroup.make(Wait), {
        listen: "127.0.0.1:0",
        cluster: "shop",
        limits: { queueMax: 1 }
      })
      const { address } = Context.get(
        yield* Layer.build(
          Layer.provide(
            Node,
            Wait.toLayer((ms) => Effect.sleep(ms))
          )
        ),
        CloudNode
      )
      const { call } = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
      const report = call(DetailedStats, undefined)

      yield* Effect.replicateEffect(Effect.ignore(call(Wait, 50, { node: address })), 6, {
        concurrency: 6
      })
      const { cluster, overloaded, stats } = yield* report
      assert.strictEqual(cluster, "shop")
      assert.deepStrictEqual<unknown>(overloaded, { queue: stats.refused["Overloaded"] })
      yield* Effect.sleep("30 seconds")
      assert.closeTo((yield* report).latencies[0]!.p50Ms, 50, 10)
      yield* Effect.sleep("30 seconds")
      assert.isEmpty((yield* report).latencies)

      yield* call(Wait, 500)
      const slowed = yield* report
      assert.closeTo(slowed.latencies[0]!.p50Ms, 500, 50)
      assert.closeTo(slowed.stats.services.find(({ name }) => name === "Wait")!.p50Ms, 50, 10)
    }).pipe(Effect.provide([MemoryTransport.layer, Load.layerNoop, SecureRandom.layerWebCrypto]))
)

simulated("the average completion time leaves out long polls", () =>
  Effect.gen(function* () {
    const Node = CloudNode.layer(RpcGroup.make(Wait, Poll), { listen: "127.0.0.1:0" })
    const { address } = Context.get(
      yield* Layer.build(
        Layer.provide(Node, [
          Wait.toLayer((ms) => Effect.sleep(ms)),
          Poll.toLayer(() => Effect.sleep(500))
        ])
      ),
      CloudNode
    )
    const { call } = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
    yield* call(Wait, 100)
    yield* Effect.replicateEffect(call(Poll, undefined), 9)
    const { stats } = yield* call(DetailedStats, undefined)
    assert.match(Stats.render(stats), /Avg Completion Time: +100\.00 ms/)
  }).pipe(Effect.provide([MemoryTransport.layer, Load.layerNoop, SecureRandom.layerWebCrypto]))
)
