/** A limit of 5 a minute, called at once through three nodes. `RUNS=300` tries that many seeds. */
// @module-tag long
import { Client, CloudNode, Service } from "@distri/core"
import type { Address } from "@distri/rpc/transport/Address"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import type { Fault } from "../../src/program/Fault.ts"
import * as Sim from "../../src/Sim.ts"

const calls = 5
class Login extends Service.make("Login", {
  payload: Schema.Int,
  limit: { calls, per: "1 minute", by: (key) => key }
}) {}

const [startMs, keys, pauseMs] = [4000, 25, 120]

/** A new key in each round, which also tries the last again. Returns the handler's runs by key, and the starts. */
const run = Effect.fnUntraced(function* (
  seed: number,
  faults: Sim.Options<never, never>["faults"]
) {
  const admitted = Array.from({ length: keys }, () => 0)
  let starts = 0
  const handler = Layer.suspend(() => {
    starts += 1
    return Login.toLayer((key) => Effect.sync(() => void admitted[key]!++))
  })
  const callAll = Effect.fnUntraced(function* (nodes: ReadonlyArray<string>) {
    const client = yield* Client
    yield* Effect.sleep(startMs)
    for (let key = 0; key < keys; key += 1) {
      for (const node of nodes as ReadonlyArray<Address>)
        for (const each of [key, key, key, key, key, Math.max(key - 1, 0)])
          yield* Effect.forkChild(client.call(Login, each, { node, timeout: "2 seconds" }))
      yield* Effect.sleep(pauseMs)
    }
    yield* Effect.sleep("2 seconds")
  })
  const { violations } = yield* Sim.run({
    seed,
    nodes: 3,
    clients: 1,
    duration: "10 seconds",
    livenessPhase: "10 seconds",
    faults: faults ?? [],
    network: { delayMinMs: 0.1, delayMaxMs: 5, lossRatio: 0 },
    check: [],
    node: ({ address, others }) =>
      CloudNode.layer(RpcGroup.make(Login), { listen: address, seeds: others }).pipe(
        Layer.provide(handler)
      ),
    client: ({ nodes }) => Effect.provide(callAll(nodes), Client.layer({ seeds: nodes }))
  })
  assert.deepStrictEqual(violations, [])
  return { admitted, starts }
})

const seeds = (count: number) =>
  Array.from({ length: Number(process.env["RUNS"] ?? count) }, (_, at) => at + 1)

it.effect.each(seeds(1))("[RT1] exactly 5 calls of each key are admitted: seed %i", (seed) =>
  Effect.map(run(seed, []), ({ admitted }) => assert.deepEqual(new Set(admitted), new Set([calls])))
)

it.effect.each(seeds(3))("[RT4] with one node restarted or killed, at most 10: seed %i", (seed) => {
  const when = {
    at: startMs + 200 + ((seed * 37) % 500),
    node: `n${1 + ((seed >> 2) % 3)}`,
    downMs: 1000
  }
  const crash = {
    kind: "crash",
    afterTasks: 0,
    isSilent: seed % 3 === 0,
    losesDisk: false
  } as const
  const fault: Fault = seed % 3 === 1 ? { kind: "restart", ...when } : { ...crash, ...when }
  return Effect.map(run(seed, [fault]), ({ admitted, starts }) => {
    assert.equal(starts, 4)
    assert.isAtMost(Math.max(...admitted), 2 * calls)
    assert.isAtLeast(Math.min(...admitted), 1)
  })
})

it.effect.each(seeds(1))("[RT4] under any faults, at most 5 for each process: seed %i", (seed) => {
  const faults = { partitions: true, resets: true, slowness: true, pauses: true, restarts: true }
  return Effect.map(run(seed, Sim.faults(faults)), ({ admitted, starts }) =>
    assert.isAtMost(Math.max(...admitted), starts * calls)
  )
})
