/** The clients in a node's process: that of its handlers, and that of a gateway. */
import { assert } from "@effect/vitest"
import { Context, Effect, Exit, Layer, Option, Schema, Scope } from "effect"
import { RpcGroup } from "effect/rpc"
import * as OwnClient from "../../src/OwnClient.ts"
import { Client, CloudNode, Mutation, Query, redirect, Service } from "../../src/index.ts"
import { type Connection, Transport } from "@distri/rpc/transport/Transport"
import { Home } from "../../src/client/protocol/Home.ts"
import { address, Echo } from "../../../harness/cloud.ts"
import { test } from "../functions/users.ts"

const port = { success: Schema.Int }
class Where extends Service.make("Where", { ...port, repeat: "pure" }) {}
class Nested extends Service.make("Nested", port) {}
class Read extends Query.make("Read", port) {}
class Write extends Mutation.make("Write", port) {}
class Elsewhere extends Service.make("Elsewhere", port) {}

/** Starts three nodes, and a client beside the second, which is not the leader and lacks `Elsewhere`. */
const start = Effect.gen(function* () {
  const network = yield* Transport
  const probe = { dials: [] as Array<string>, failures: 0, isFailing: false }
  const startNode = Effect.fnUntraced(function* (own: number) {
    const here = () => Effect.succeed(own)
    const failing = Effect.suspend(() => (probe.failures++, redirect("cut", { started: true })))
    const dial: typeof network.dial = (to) => {
      if (own === 2) probe.dials.push(to)
      return network.dial(to)
    }
    const all = RpcGroup.make(Where, Nested, Read, Write, Echo, Elsewhere)
    const scope = yield* Scope.fork(scopes)
    const context = yield* CloudNode.layer(own === 2 ? (all.omit("Elsewhere") as never) : all, {
      listen: address(own),
      seeds: [1, 2, 3].map(address)
    }).pipe(
      Layer.provide([
        Where.toLayer(() => (own === 2 && probe.isFailing ? failing : here())),
        Nested.toLayer(() => Client.use(({ call }) => Effect.orDie(call(Where, undefined)))),
        Read.toLayer(here),
        Write.toLayer(here),
        Elsewhere.toLayer(here),
        Layer.succeed(Transport, { ...network, dial })
      ]),
      Layer.buildWithScope(scope)
    )
    return { context, stop: Scope.close(scope, Exit.void) }
  })
  const scopes = yield* Scope.fork(yield* Effect.scope, "parallel")
  const { context, stop } = (yield* Effect.forEach([1, 2, 3], startNode, { concurrency: 3 }))[1]!
  yield* Effect.sleep("2 seconds")
  probe.dials.length = 0

  const home = Context.getUnsafe(context, Home)
  const connections: Array<Connection> = []
  const dial: typeof network.dial = (to) =>
    Effect.tap(home.transport.dial(to), (made) => Effect.sync(() => connections.push(made)))
  const { layer } = Option.getOrThrow(
    yield* Effect.provideService(OwnClient.find, Home, { ...home, transport: { ...network, dial } })
  )
  const { call } = Context.get(yield* Layer.build(layer), Client)
  const places = (service: typeof Where | typeof Read | typeof Write | typeof Nested) =>
    Effect.map(Effect.replicateEffect(call(service, undefined), 20), (all) => [...new Set(all)])
  return { call, connections, places, probe, stop }
})

test("[CL34] calls its own node without a socket, and only the leader for mutations", function* () {
  const { call, places, probe } = yield* start
  for (const service of [Where, Read, Nested]) assert.deepEqual(yield* places(service), [2])
  const large = Uint8Array.from({ length: 300_000 }, (_, index) => index % 251)
  assert.deepEqual(yield* call(Echo, large), large)
  assert.isEmpty(probe.dials)

  // The client has no connection to the leader, and still has to know it.
  yield* Effect.sleep("20 seconds")
  yield* call(Write, undefined)
  yield* Effect.sleep("1 second")
  assert.deepEqual(yield* places(Write), [1])
  assert.deepEqual(yield* places(Read), [2])
  assert.deepEqual(probe.dials, [address(1)])
})

test("[CL34] uses other nodes for what its own lacks, and while that fails or drains", function* () {
  const { call, connections, places, probe, stop } = yield* start
  assert.notEqual(yield* call(Elsewhere, undefined), 2)

  probe.isFailing = true
  assert.notInclude(yield* places(Where), 2)
  assert.strictEqual(probe.failures, 5)
  probe.isFailing = false
  yield* connections[0]!.close
  yield* Effect.sleep("5 seconds")
  assert.deepEqual(yield* places(Where), [2])

  yield* stop
  assert.notInclude(yield* places(Where), 2)
})
