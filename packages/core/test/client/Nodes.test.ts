/** Tests the `Client.nodes` stream. */
import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { Client } from "../../src/Client.ts"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Placement } from "@distri/rpc/nodes/Placement"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { reportOf } from "../cloud/support.ts"
import { simulated } from "../../../harness/simulated.ts"

it.effect("[CL10] a slow subscriber to the nodes gets the latest value only", () =>
  Effect.gen(function* () {
    let table: NodeTable["Service"] | undefined
    const placement = Layer.unwrap(
      Effect.map(NodeTable, (own) => {
        table = own
        return Placement.layer
      })
    )
    const context = yield* Layer.build(Client.layer({ seeds: [], warm: 0, placement }))
    const gate = yield* Deferred.make<void>()
    const sizes: Array<number> = []
    const reading = yield* Context.get(context, Client).nodes.pipe(
      Stream.takeUntil((views) => {
        sizes.push(views.size)
        return views.size === 20
      }),
      Stream.runForEach(() => Deferred.await(gate)),
      Effect.forkChild
    )
    for (let node = 1; node <= 20; node += 1) {
      yield* table!.report(reportOf(node))
      yield* TestClock.adjust("1 millis")
    }
    yield* Deferred.succeed(gate, undefined)
    yield* Fiber.join(reading)
    assert.strictEqual(sizes.at(-1), 20)
    assert.isAtMost(sizes.length, 4)
  }).pipe(Effect.scoped, Effect.provide([MemoryTransport.layer, SecureRandom.layerWebCrypto]))
)

simulated("with `warm: 0`, a client dials no node until its first call", () =>
  Effect.gen(function* () {
    yield* startNode(7401, [])
    const { documents, nodes } = yield* startClient([7401], 0)
    const known = Stream.runCollect(Stream.map(Stream.take(nodes, 1), ({ size }) => size))
    yield* Effect.sleep("1 second")
    assert.deepStrictEqual(yield* known, [0])
    yield* documents.execute({ _tag: "CreateCollection", collection: "a" })
    assert.deepStrictEqual(yield* known, [1])
  }).pipe(Effect.scoped, Effect.provide(Base))
)
