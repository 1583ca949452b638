/** A node that joins a test's cloud, in order to be killed. */
import { Address } from "@distri/rpc/transport/Address"
import { assert } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Scope from "effect/Scope"
import { MemoryNetwork } from "../../../rpc/src/transport/MemoryTransport.ts"
import { address, NodeOverrides } from "../../../harness/cloud.ts"
import { makeNetwork } from "../../../harness/network.ts"
import * as Network from "../../../harness/relay/Network.ts"
import { JetStreamLog } from "../../src/index.ts"
import type { NatsCluster } from "../../../harness/nats/NatsCluster.ts"

const port = 7999

/**
 * Returns the engine for the test's own nodes. Its first use starts the victim, because only then does the
 * test's in-memory network exist. `kill` silences the victim at once, so it cannot give up its lease.
 * It starts first, so it leads.
 */
export const makeVictim = Effect.fnUntraced(function* <A, E, R>(
  nats: NatsCluster,
  engine: Layer.Layer<A, E, R>
) {
  const scope = yield* Effect.scope
  const server = Address.make(nats.servers[0]!.address)
  const relays = yield* Network.make(new Map([["nats", server]]))
  const relayed = JetStreamLog.layer({
    syncAlways: true,
    servers: relays.routes(Network.clients).get(server)!,
    connection: { ignoreClusterUpdates: true }
  })
  const started = yield* Deferred.make<Effect.Effect<void>>()
  const start = Effect.gen(function* () {
    const memory = yield* MemoryNetwork
    const network = yield* makeNetwork
    const { node, stop } = yield* network.start(port, [], { drainTimeout: 0 })
    const kill = Effect.gen(function* () {
      assert.strictEqual((yield* node.stats).role, "leader")
      yield* relays.impose({ isCut: true, covers: () => true })
      yield* network.block(() => true)
      yield* memory.cut(address(port))
      yield* stop
    })
    yield* Deferred.succeed(started, Scope.provide(kill, scope))
  }).pipe(
    Effect.provideService(NodeOverrides, { engine: Layer.orDie(relayed), log: undefined }),
    Scope.provide(scope),
    Effect.orDie
  )
  // The services that `start` needs are those of the node that builds the engine.
  const startOnce = yield* Effect.cached(start as Effect.Effect<void>)
  return {
    engine: Layer.unwrap(Effect.as(startOnce, engine)),
    kill: Effect.flatten(Deferred.await(started))
  }
})
