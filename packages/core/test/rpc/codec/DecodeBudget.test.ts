import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import * as Stream from "effect/Stream"
import { hold, Lease } from "@distri/rpc/codec/values/DecodeBudget"
import { make, OwnBudget } from "@distri/rpc/codec/values/ServerBudget"
import { Load } from "@distri/rpc/base/Load"
import * as Service from "@distri/rpc/service/Service"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { Client } from "../../../src/Client.ts"
import { CloudNode } from "../../../src/CloudNode.ts"
import { SeededRandom } from "../../../../harness/seededRandom.ts"
import { simulated } from "../../../../harness/simulated.ts"

const Rows = Schema.Array(Schema.Struct({ n: Schema.optionalKey(Schema.Int) }))
const DatedRows = Schema.Array(Schema.Struct({ at: Schema.optionalKey(Schema.Date) }))
class Compact extends Service.make("Compact", { payload: Rows }) {}
class Binary extends Service.make("Binary", { payload: DatedRows }) {}
class Upload extends Service.make("Upload", { payload: Service.input(Rows) }) {}
class Import extends Service.make("Import", { payload: Service.input(Rows) }) {}
const Services = RpcGroup.make(Compact, Binary, Upload, Import)

/** The budget is 1 MiB, and a row takes about 80 bytes of it. */
const rows = (count: number) => Array.from({ length: count }, () => ({}))

const start = Effect.gen(function* () {
  const budget = { bytesMax: 2 ** 20, heldBytes: 0 }
  const state = { started: 0, gate: Latch.makeUnsafe(false) }
  const keep = () => Effect.suspend(() => (state.started++, state.gate.await))
  const platform = yield* Layer.build(
    Layer.mergeAll(MemoryTransport.layer, Load.layerNoop, SeededRandom)
  )
  const node = yield* CloudNode.layer(Services, { listen: "127.0.0.1:0" }).pipe(
    Layer.provide(
      Services.toLayer({
        Compact: keep,
        Binary: keep,
        Upload: Stream.runForEach(keep),
        Import: (items) => Effect.andThen(Stream.runDrain(items), keep)
      })
    ),
    Layer.provide([Layer.succeed(OwnBudget, budget), Layer.succeedContext(platform)]),
    Layer.build
  )
  const seeds = [Context.get(node, CloudNode).address]
  const client = yield* Effect.provide(Layer.build(Client.layer({ seeds })), platform)
  return { budget, state, client: Context.get(client, Client) }
})

type Send = (client: Client["Service"], count: number) => Effect.Effect<unknown, unknown>

simulated.each<[string, Send]>([
  ["compact", (client, count) => client.call(Compact, rows(count))],
  ["binary", (client, count) => client.call(Binary, rows(count))],
  [
    "by name",
    (client, count) =>
      client.sendData(new TextEncoder().encode(JSON.stringify(rows(count))), "Compact")
  ],
  ["stream", (client, count) => client.call(Upload, Stream.make(rows(count)))]
])("[LI31] a node decodes only as much as its budget holds: %s", ([, send]) =>
  Effect.gen(function* () {
    const { budget, client, state } = yield* start
    assert.include(String(yield* Effect.flip(send(client, 20_000))), "more than 1 MiB of memory")
    const large = yield* Effect.forkChild(
      Effect.all([send(client, 8000), send(client, 8000)], { concurrency: 2 })
    )
    yield* Effect.sleep("500 millis")
    assert.strictEqual(state.started, 1)
    const small = yield* Effect.forkChild(send(client, 10))
    yield* Effect.sleep("200 millis")
    assert.strictEqual(state.started, 2)
    yield* state.gate.open
    yield* Fiber.joinAll([large, small])
    assert.strictEqual(state.started, 3)
    assert.strictEqual(budget.heldBytes, 0)
  })
)

simulated("[LI31] a stream that waits for its sender takes no room from other streams", () =>
  Effect.gen(function* () {
    const { budget, client, state } = yield* start
    yield* state.gate.open
    const pausing = Stream.concat(Stream.make(rows(8000)), Stream.never)
    yield* Effect.forkChild(client.call(Upload, pausing))
    yield* Effect.sleep("500 millis")
    assert.deepStrictEqual([state.started, budget.heldBytes], [1, 0])
    yield* client.call(Upload, Stream.make(rows(8000)))
    assert.strictEqual(state.started, 2)
  })
)

simulated("[LI31] a handler that works on after the end of its stream holds no item", () =>
  Effect.gen(function* () {
    const { budget, client, state } = yield* start
    const calls = yield* Effect.forkChild(
      Effect.replicateEffect(client.call(Import, Stream.make(rows(8000))), 3, { concurrency: 3 })
    )
    yield* Effect.sleep("1 second")
    assert.deepStrictEqual([state.started, budget.heldBytes], [3, 0])
    yield* state.gate.open
    yield* Fiber.join(calls)
  })
)

it.live.each([
  ["long", 2 ** 20, 9],
  ["costly", 9, 2 ** 20]
] as const)("[LI34] %s messages that arrive together are decoded in turns", ([, length, size]) =>
  Effect.gen(function* () {
    const budget = make(yield* Load)
    let decoded = 0
    const decode = Effect.map(
      Effect.suspend(() => new Lease(budget).provide(hold(length, () => size))),
      () => decoded++
    )
    const all = yield* Effect.forkChild(Effect.replicateEffect(decode, 10, { concurrency: 10 }))
    yield* Effect.repeat(Effect.yieldNow, { until: () => decoded > 0 })
    assert.isBelow(decoded, 3)
    yield* Fiber.join(all)
  }).pipe(Effect.provide(Load.layerNoop))
)
