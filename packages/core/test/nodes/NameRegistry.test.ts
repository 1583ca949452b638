/** Tests conflicts between two processes that use the same node name. */
import { assert, describe, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as TestClock from "effect/testing/TestClock"
import { NameRegistry } from "@distri/rpc/nodes/NameRegistry"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import * as Rule from "@distri/rpc/nodes/pure/NameConflict"
import { Incarnation, type NodeState, type UpdateInfo } from "@distri/rpc/wire/UpdateInfo"
import { Halt } from "@distri/rpc/base/Halt"
import * as Wire from "@distri/rpc/wire/Wire"
import * as MemoryTransport from "@distri/rpc/transport/MemoryTransport"
import { simulated } from "../../../harness/simulated.ts"
import { Base, startClient, startNode } from "../../../harness/cloud.ts"
import { reportOf } from "../cloud/support.ts"

const reported = (port: number, startedAtMs: number, state: NodeState = "ready") =>
  reportOf("a", {
    protocol: { min: 1, max: 2 },
    address: `127.0.0.1:${port}`,
    incarnation: Incarnation.make(startedAtMs),
    state
  })

describe("Names", () => {
  it("[SE10] the ready process keeps a contested name, or else the older one", () => {
    const states = ["starting", "ready"] as const
    const all = states.flatMap((state) =>
      [7401, 7402].flatMap((port) =>
        [1, 2].map((startedAtMs) => reported(port, startedAtMs, state))
      )
    )
    for (const one of all)
      for (const other of all.filter((info) => !Rule.isSame(info, one)))
        assert.notStrictEqual(Rule.mustStop(one, other), Rule.mustStop(other, one))
    assert.isTrue(Rule.mustStop(reported(7401, 1, "starting"), reported(7402, 2)))
    assert.isTrue(Rule.mustStop(reported(7401, 2), reported(7402, 1)))
    // A process that is stopping gives up the name.
    assert.isFalse(Rule.mustStop(reported(7401, 2, "starting"), reported(7402, 1, "draining")))
  })

  it.effect("[SE10] rejects a second process until the first has been silent for 10 s", () =>
    Effect.gen(function* () {
      const { rejectionReason, claim } = yield* NameRegistry
      const first = yield* makeInbound
      yield* claim(first.inbound, reported(7401, 1))
      // The same process may open another connection.
      yield* claim((yield* makeInbound).inbound, reported(7401, 1))
      assert.include(rejectionReason(reported(7402, 2)), "127.0.0.1:7401 already uses this name")
      yield* TestClock.adjust("9 seconds")
      const second = yield* makeInbound
      const why = yield* Effect.flip(claim(second.inbound, reported(7402, 2)))
      assert.include(why.message, "the node at 127.0.0.1:7401 already uses this name")
      assert.deepStrictEqual(second.told, ["127.0.0.1:7401"])
      yield* TestClock.adjust("1 second")
      yield* claim(second.inbound, reported(7402, 2))
      assert.deepStrictEqual([first.isClosed(), second.isClosed()], [true, false])
      assert.include(rejectionReason(reported(7401, 1)), "127.0.0.1:7402 already uses this name")
    }).pipe(Effect.provide(Own))
  )

  it.effect("[SE10] releases a name as soon as all connections of its process have closed", () =>
    Effect.gen(function* () {
      const { release, claim } = yield* NameRegistry
      const { inbound } = yield* makeInbound
      yield* claim(inbound, reported(7401, 1))
      release(inbound)
      yield* claim((yield* makeInbound).inbound, reported(7402, 2))
    }).pipe(Effect.provide(Own))
  )

  it.effect("[SE10] gives a name at once to a node that restarts at the same address", () =>
    Effect.gen(function* () {
      const { rejectionReason, claim } = yield* NameRegistry
      const first = yield* makeInbound
      yield* claim(first.inbound, reported(7401, 1))
      assert.isUndefined(rejectionReason(reported(7401, 2)))
      yield* claim((yield* makeInbound).inbound, reported(7401, 2))
      assert.isTrue(first.isClosed())
      assert.include(rejectionReason(reported(7401, 1)), "127.0.0.1:7401 already uses this name")
    }).pipe(Effect.provide(Own))
  )

  simulated(
    "[SE10] the second process stops with the address of the first, and the cloud keeps running",
    () =>
      Effect.gen(function* () {
        const [first] = yield* Effect.all(
          [startNode(7401, [7402], { name: "a" }), startNode(7402, [7401], { name: "b" })],
          { concurrency: 2 }
        )
        // The second process has only the other node as its seed.
        const why = yield* Effect.flip(startNode(7403, [7402], { name: "a" }))
        assert.strictEqual(why._tag, "NameTaken")
        assert.include(why.message, 'the node at 127.0.0.1:7401 already uses the name "a"')
        assert.strictEqual(yield* first.state, "ready")
        const { documents } = yield* startClient([7402])
        yield* documents.execute({ _tag: "CreateCollection", collection: "a" })
      }).pipe(Effect.scoped, Effect.provide(Base))
  )
})

/** A connection that is active now and silent afterwards. */
const makeInbound = Effect.gen(function* () {
  const atMs = yield* Effect.clockWith((clock) => clock.monotonicTimeNanos)
  const told: Array<string> = []
  let isClosed = false
  const inbound = {
    lastReceivedMs: () => Number(atMs) / 1e6,
    connection: {
      remote: "a node",
      receive: Effect.never,
      // The remote process is gone, so a graceful close would hang.
      close: Effect.never,
      cut: Effect.sync(() => void (isClosed = true)),
      send: (head: Uint8Array, body: Uint8Array = new Uint8Array()) =>
        Effect.sync(() => void told.push(addressIn(head, body)))
    }
  }
  return { inbound, told, isClosed: () => isClosed }
})

const addressIn = (head: Uint8Array, body: Uint8Array): string => {
  const frame = Wire.decode(Uint8Array.from([...head, ...body]))
  assert(frame._tag === "Success" && frame.success._tag === "Node")
  return (frame.success.info as UpdateInfo).address
}

const Own = NameRegistry.layer({ cluster: "test", self: reportOf("own") }).pipe(
  Layer.provide(NodeTable.layer),
  Layer.provide([Halt.layer, MemoryTransport.layer])
)
