/** Two processes of one name. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { Names } from "../../src/nodes/Names.ts"
import { NodeTable } from "../../src/nodes/NodeTable.ts"
import * as Rule from "../../src/nodes/pure/Names.ts"
import { Incarnation, type NodeState, type UpdateInfo } from "../../src/rpc/UpdateInfo.ts"
import { Halt } from "../../src/Halt.ts"
import * as Wire from "../../src/rpc/Wire.ts"
import * as MemoryTransport from "../../src/transport/MemoryTransport.ts"
import { simulated } from "../simulated.ts"
import { Base, startClient, startNode } from "../cloud/cloud.ts"
import { reportOf } from "../cloud/support.ts"

const reported = (port: number, startedAtMs: number, state: NodeState = "ready") =>
  reportOf("a", {
    protocol: { min: 1, max: 2 },
    address: `127.0.0.1:${port}`,
    incarnation: Incarnation.make(startedAtMs),
    state
  })

describe("a name that two processes have", () => {
  it("[SE10] is kept by one of them: the one that is ready, else the first", () => {
    const states = ["starting", "ready"] as const
    const all = states.flatMap((state) =>
      [7401, 7402].flatMap((port) =>
        [1, 2].map((startedAtMs) => reported(port, startedAtMs, state))
      )
    )
    for (const one of all)
      for (const other of all.filter((info) => !Rule.isSame(info, one)))
        assert.notStrictEqual(Rule.mustEnd(one, other), Rule.mustEnd(other, one))
    assert.isTrue(Rule.mustEnd(reported(7401, 1, "starting"), reported(7402, 2)))
    assert.isTrue(Rule.mustEnd(reported(7401, 2), reported(7402, 1)))
    // One that ends makes room.
    assert.isFalse(Rule.mustEnd(reported(7401, 2, "starting"), reported(7402, 1, "draining")))
  })

  it.effect("[SE10] is heard of one only, until that was silent for 10 s", () =>
    Effect.gen(function* () {
      const { refuses, use } = yield* Names
      const first = yield* makeWay
      yield* use(first.way, reported(7401, 1))
      // The same one may have another connection.
      yield* use((yield* makeWay).way, reported(7401, 1))
      assert.include(refuses(reported(7402, 2)), "127.0.0.1:7401 has its name")
      yield* TestClock.adjust("9 seconds")
      const second = yield* makeWay
      const why = yield* Effect.flip(use(second.way, reported(7402, 2)))
      assert.include(why.message, "the node at 127.0.0.1:7401 has its name, too")
      assert.deepStrictEqual(second.told, ["127.0.0.1:7401"])
      yield* TestClock.adjust("1 second")
      yield* use(second.way, reported(7402, 2))
      assert.deepStrictEqual([first.isClosed(), second.isClosed()], [true, false])
      assert.include(refuses(reported(7401, 1)), "127.0.0.1:7402 has its name")
    }).pipe(Effect.provide(Own))
  )

  it.effect("[SE10] is free at once where the connections of its process have ended", () =>
    Effect.gen(function* () {
      const { end, use } = yield* Names
      const { way } = yield* makeWay
      yield* use(way, reported(7401, 1))
      end(way)
      yield* use((yield* makeWay).way, reported(7402, 2))
    }).pipe(Effect.provide(Own))
  )

  it.effect(
    "[SE10] is free at once for the next life of a node that vanished, at the same address",
    () =>
      Effect.gen(function* () {
        const { refuses, use } = yield* Names
        const first = yield* makeWay
        yield* use(first.way, reported(7401, 1))
        assert.isUndefined(refuses(reported(7401, 2)))
        yield* use((yield* makeWay).way, reported(7401, 2))
        assert.isTrue(first.isClosed())
        assert.include(refuses(reported(7401, 1)), "127.0.0.1:7401 has its name")
      }).pipe(Effect.provide(Own))
  )

  it.effect("is not for a cloud with a node of the first release, which would dial it", () =>
    Effect.gen(function* () {
      const { notKnown, refuses } = yield* Names
      assert.isUndefined(refuses(reportOf("new", { protocol: { min: 1, max: 2 } })))
      assert.include(refuses(reportOf("old", { protocol: { min: 1, max: 1 } })), "until all nodes")
      assert.strictEqual((yield* Effect.flip(notKnown))._tag, "NamesNotKnown")
    }).pipe(Effect.provide(Own))
  )

  simulated(
    "[SE10] ends the second one, which says where the first is, and the cloud goes on",
    () =>
      Effect.gen(function* () {
        const [first] = yield* Effect.all(
          [startNode(7401, [7402], { name: "a" }), startNode(7402, [7401], { name: "b" })],
          { concurrency: 2 }
        )
        // It was told of the other node only.
        const why = yield* Effect.flip(startNode(7403, [7402], { name: "a" }))
        assert.strictEqual(why._tag, "NameTaken")
        assert.include(why.message, 'the node at 127.0.0.1:7401 has the name "a", too')
        assert.strictEqual(yield* first.state, "ready")
        const { documents } = yield* startClient([7402])
        yield* documents.execute({ _tag: "CreateCollection", collection: "a" })
      }).pipe(Effect.scoped, Effect.provide(Base))
  )
})

/** A connection that was heard now and then never again. */
const makeWay = Effect.gen(function* () {
  const atMs = yield* Effect.clockWith((clock) => clock.monotonicTimeNanos)
  const told: Array<string> = []
  let isClosed = false
  const way = {
    heardMs: () => Number(atMs) / 1e6,
    connection: {
      remote: "a node",
      receive: Effect.never,
      // The other side is gone, and a polite end would wait for it.
      close: Effect.never,
      cut: Effect.sync(() => void (isClosed = true)),
      send: (head: Uint8Array, body: Uint8Array = new Uint8Array()) =>
        Effect.sync(() => void told.push(addressIn(head, body)))
    }
  }
  return { way, told, isClosed: () => isClosed }
})

const addressIn = (head: Uint8Array, body: Uint8Array): string => {
  const frame = Wire.decode(Wire.headsOf(2), Uint8Array.from([...head, ...body]))
  assert(frame._tag === "Success" && frame.success._tag === "Node")
  return (frame.success.info as UpdateInfo).address
}

const Own = Names.layer({ cluster: "test", self: reportOf("own") }).pipe(
  Layer.provide(NodeTable.layer),
  Layer.provide([Halt.layer, MemoryTransport.layer])
)
