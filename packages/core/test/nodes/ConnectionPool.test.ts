import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Logger from "effect/Logger"
import * as Random from "effect/Random"
import * as SubscriptionRef from "effect/SubscriptionRef"
import * as TestClock from "effect/testing/TestClock"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { NodeId } from "@distri/rpc/wire/UpdateInfo"
import { Halt } from "@distri/rpc/base/Halt"
import * as Handshake from "@distri/rpc/wire/Handshake"
import { Address } from "@distri/rpc/transport/Address"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { type Connection, DialFailed, Transport } from "@distri/rpc/transport/Transport"
import { reportOf } from "../cloud/support.ts"

it.effect("[CL1] keeps the address of a node that has long been silent", () =>
  Effect.gen(function* () {
    const pool = yield* ConnectionPool
    const table = yield* NodeTable
    const info = reportOf(2, { address: "127.0.0.1:7402" })
    yield* table.report(info, 60_000)
    const view = SubscriptionRef.getUnsafe(table.nodes).get(info.node)
    assert.strictEqual(view?.status, "down")
    const addresses = [...(yield* pool.addresses)]
    assert.deepStrictEqual(
      addresses,
      ["127.0.0.1:7401", "127.0.0.1:7402"].map((text) => Address.make(text))
    )
  }).pipe(Effect.scoped, Effect.provide(Client))
)

it.effect("a node that reports no address is not dialled", () =>
  Effect.gen(function* () {
    const pool = yield* ConnectionPool
    const info = reportOf(2, { address: "somewhere" })
    yield* (yield* NodeTable).report(info)
    assert.deepStrictEqual(yield* Effect.flip(pool.connectToNode(info.node)), [])
  }).pipe(Effect.scoped, Effect.provide(Client))
)

it.effect("[SE6] a node logs a mismatch once, also if the other node started later", () => {
  const address = Address.make("127.0.0.1:7402")
  const absent = new DialFailed({ address, reason: "nothing listens there", isRefused: true })
  const mismatch = new DialFailed({ address, reason: "another key", isMismatch: true })
  let dials = 0
  const dial = () => Effect.fail(dials++ === 0 ? absent : mismatch)
  const lines: Array<string> = []
  return Effect.gen(function* () {
    const pool = yield* ConnectionPool
    for (let round = 0; round < 3; round++) {
      yield* Effect.flip(pool.connect(address))
      yield* TestClock.adjust("10 seconds")
    }
    assert.deepStrictEqual(lines, [`this node cannot connect to ${address}: ${mismatch.message}`])
  }).pipe(
    Effect.provide(
      ConnectionPool.layer({ seeds: [address], hello: { node: NodeId.make("a") } }).pipe(
        Layer.provide(NodeTable.layer),
        Layer.provide(Halt.layer),
        Layer.provide(Layer.succeed(Transport, { dial, listen: () => Effect.never })),
        Layer.provideMerge(
          Logger.layer([Logger.make(({ message }) => lines.push(String(message)))])
        )
      )
    )
  )
})

it.effect("[CL1] an unresponsive address does not block dials to the others", () => {
  const [here, silent] = [Address.make("127.0.0.1:7401"), Address.make("127.0.0.1:7402")]
  const dialled: Array<Address> = []
  const HalfSilent = Layer.effect(
    Transport,
    Effect.map(Transport, (transport) => ({
      ...transport,
      dial: (address: Address) => {
        dialled.push(address)
        return address === silent ? Effect.never : transport.dial(address)
      }
    }))
  )
  return Effect.gen(function* () {
    const listener = yield* (yield* Transport).listen(here)
    yield* Effect.forkScoped(listener.run(greet))
    const pool = yield* ConnectionPool
    const found = yield* Effect.forkChild(pool.connectToAnother(new Set()))
    yield* TestClock.adjust("10 seconds")
    assert.deepStrictEqual(dialled, [silent, here])
    assert.strictEqual(found.pollUnsafe()?._tag, "Success")
  }).pipe(
    Random.withSeed("the silent one first"),
    Effect.scoped,
    Effect.provide(
      ConnectionPool.layer({ seeds: [here, silent], hello: {} }).pipe(
        Layer.provide(NodeTable.layer),
        Layer.provide(Halt.layer),
        Layer.provideMerge(HalfSilent),
        Layer.provide(MemoryTransport.layer)
      )
    )
  )
})

const greet = (connection: Connection) =>
  Effect.andThen(Handshake.exchange(connection, { node: NodeId.make("here") }), Effect.never)

const Client = ConnectionPool.layer({ seeds: [Address.make("127.0.0.1:7401")], hello: {} }).pipe(
  Layer.provideMerge(NodeTable.layer),
  Layer.provide([Halt.layer, MemoryTransport.layer])
)
