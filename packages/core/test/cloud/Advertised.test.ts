/** A node that clients reach at a different address than the one it advertises. */
import { assert } from "@effect/vitest"
import * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Layer from "effect/Layer"
import * as Schedule from "effect/Schedule"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import { ConnectionPool } from "@distri/rpc/nodes/ConnectionPool"
import { NodeTable } from "@distri/rpc/nodes/NodeTable"
import { Halt } from "@distri/rpc/base/Halt"
import { simulated } from "../../../harness/simulated.ts"
import { address, Base, Gate, Held, startClient, startNode } from "../../../harness/cloud.ts"

const elsewhere = { name: "a", advertise: "127.0.0.1:7499" }

simulated("collectStats has one entry for each node, under the address that answers", () =>
  Effect.gen(function* () {
    yield* startNode(7401, [], elsewhere)
    const { collectStats, nodes } = yield* startClient([7401])
    // From here on the client knows both addresses.
    yield* Stream.runDrain(Stream.takeUntil(nodes, ({ size }) => size > 0))
    const stats = yield* collectStats
    assert.deepStrictEqual([...stats.keys()], [address(7401)])
    assert.strictEqual(stats.get(address(7401))?._tag, "Success")
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("collectStats, as a client's first call, has the nodes that its seed reports", () =>
  Effect.gen(function* () {
    yield* startNode(7401)
    yield* startNode(7402, [7401])
    const stats = yield* (yield* startClient([7401])).collectStats
    assert.sameMembers([...stats.keys()], [address(7401), address(7402)])
  }).pipe(Effect.scoped, Effect.provide(Base))
)

simulated("[CL17] a client leaves a stopping node, whichever address it used as seed", () =>
  Effect.gen(function* () {
    const own = yield* Scope.make()
    yield* Scope.provide(startNode(7401, [], elsewhere), own)
    const { call } = yield* startClient([7401])
    const running = yield* Effect.forkChild(call(Held, undefined))
    const gate = yield* Gate
    const soon = Schedule.spaced("5 millis")
    yield* Effect.repeat(
      Effect.sync(() => gate.started),
      { until: (started) => started > 0, schedule: soon }
    )
    const links = Context.get(yield* Layer.build(Client), ConnectionPool)
    yield* links.connect(address(7401))
    const stopping = yield* Effect.forkChild(Scope.close(own, Exit.void))
    // The handler runs on, so the node is still there.
    yield* Effect.repeat(
      Effect.sync(() => links.connected().size),
      { until: (size) => size === 0, schedule: soon }
    )
    assert.isUndefined(stopping.pollUnsafe())
    yield* Deferred.succeed(gate.open, undefined)
    assert.strictEqual(yield* Fiber.join(running), "done")
    yield* Fiber.join(stopping)
  }).pipe(Effect.scoped, Effect.provide(Base))
)

const Client = ConnectionPool.layer({ seeds: [], hello: {} }).pipe(
  Layer.provide(NodeTable.layer),
  Layer.provide(Halt.layer)
)
