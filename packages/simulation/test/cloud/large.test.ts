/** A cloud with too many nodes for each to talk to every other. */
// @module-tag long
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Stream from "effect/Stream"
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { StatsService } from "@distri/features/monitoring/StatsService"
import { Transport } from "@distri/rpc/transport/Transport"
import * as Sim from "../../src/Sim.ts"

it.effect("[LI21] [LI22] replicas know of each other through the leader, and the next one", () =>
  Effect.gen(function* () {
    const dialled = new Map<string, number>()
    const seen: Array<unknown> = []
    const look = Effect.fnUntraced(function* (replica: string) {
      const open = ["n6", "n7", "n8"].map((name) => dialled.get(name)!)
      seen.push({ ...(yield* seenFrom(replica)), onlyToMembers: Math.max(...open) <= 5 })
    })
    const { violations } = yield* Sim.run({
      seed: 1,
      nodes: 9,
      clients: 1,
      duration: "24 seconds",
      livenessPhase: 0,
      network: { delayMinMs: 1, delayMaxMs: 5, lossRatio: 0 },
      faults: [
        { kind: "partition", at: 12_000, forMs: 12_000, shape: "split", nodes: ["n1", "n9"] }
      ],
      node: ({ address, name, others }) =>
        CloudNode.layer(RpcGroup.make(), { name, listen: address, seeds: others }).pipe(
          Layer.provide(counting((by) => dialled.set(name, (dialled.get(name) ?? 0) + by)))
        ),
      client: ({ nodes }) =>
        Effect.repeat(Effect.delay(look(nodes[7]!), "11 seconds"), { times: 1 }),
      check: [Sim.noErrors]
    })
    assert.deepStrictEqual(violations, [])
    assert.deepStrictEqual(seen, [
      { up: "n1 n2 n3 n4 n5 n6 n7 n8 n9", voters: "n1 n2 n3 n4 n5", onlyToMembers: true },
      { up: "n2 n3 n4 n5 n6 n7 n8", voters: "n1 n2 n3 n4 n5", onlyToMembers: true }
    ])
  })
)

/** What a new client hears from this one node. */
const seenFrom = (seed: string) =>
  Effect.gen(function* () {
    const { call, nodes } = yield* Client
    const { voters } = yield* call(StatsService, undefined)
    yield* Effect.sleep("100 millis")
    const [views] = yield* Stream.runCollect(Stream.take(nodes, 1))
    const up = Array.from(views!).flatMap(([node, { status }]) => (status === "up" ? [node] : []))
    return { up: up.toSorted().join(" "), voters: voters.toSorted().join(" ") }
  }).pipe(Effect.provide(Client.layer({ seeds: [seed], warm: 1 })))

/** Counts the open connections that a node has dialled. */
const counting = (count: (by: number) => void) =>
  Layer.effect(
    Transport,
    Effect.map(Transport, (transport) => ({
      ...transport,
      dial: (address) =>
        Effect.tap(
          transport.dial(address),
          Effect.acquireRelease(
            Effect.sync(() => count(1)),
            () => Effect.sync(() => count(-1))
          )
        )
    }))
  )
