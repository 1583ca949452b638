/** Measures how long writes are unavailable after the leader's process is killed. */
// @module-tag long
import { Client } from "@distri/core/Client"
import { CloudNode } from "@distri/core/CloudNode"
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import type { Fault } from "../../src/program/Fault.ts"
import * as Sim from "../../src/Sim.ts"
import { cloudOptions } from "./cloud.ts"
import type { CloudClient } from "./workload.ts"

const killedMs = 10_000

// These seeds take half a second if voters campaign at random times.
it.effect.each([2, 5, 6, 12, 16])(
  "[LM25] writes are answered again soon after the leader was killed: seed %i",
  (seed) =>
    Effect.gen(function* () {
      const answeredMs: Array<number> = []
      // Kill the leader at different offsets between two ticks.
      const at = killedMs + seed * 37
      const faults = ["n1", "n2", "n3"].map((node) => ({ ...killed, at, node }))
      const options = cloudOptions({ seed, nodes: 3, seconds: 12, clients: 1, faults })
      const { violations } = yield* Sim.run({
        ...options,
        network: { delayMinMs: 0.1, delayMaxMs: 2, lossRatio: 0 },
        livenessPhase: "3 seconds",
        client: writes(answeredMs),
        // Of the three crashes, allow only the leader's.
        canLose: (node, running) => {
          const services = running.get(node)
          return services !== undefined && roleOf(services) === "leader"
        }
      })
      assert.deepStrictEqual(violations, [])
      const pauses = answeredMs.map((ms, index) => ms - (answeredMs[index - 1] ?? ms))
      assert.isAbove(Math.max(...pauses), 100)
      assert.isBelow(Math.max(...pauses), 400)
    })
)

const killed = {
  kind: "crash",
  downMs: 5_000,
  afterTasks: 0,
  isSilent: false,
  losesDisk: false
} as const satisfies Partial<Fault>

const roleOf = (services: Context.Context<CloudNode>) =>
  Effect.runSync(Context.get(services, CloudNode).stats).role

const collection = "written"

/** Starts a write every 10 ms without waiting for earlier ones, and records when each is acknowledged. */
const writes = (answeredMs: Array<number>) => (client: CloudClient) =>
  Effect.gen(function* () {
    const { documents } = yield* Client
    const clock = yield* Clock.Clock
    const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
    yield* Effect.retry(documents.execute({ _tag: "CreateCollection", collection }), { times: 100 })
    yield* Effect.sleep(killedMs - 200 - nowMs())
    let begun = 0
    const write = Effect.suspend(() =>
      documents.execute({ _tag: "AddDocument", collection, document: { _id: `${begun++}` } })
    )
    const noted = Effect.tap(write, () => Effect.sync(() => answeredMs.push(nowMs())))
    yield* client.untilEnd(Effect.andThen(Effect.forkChild(noted), Effect.sleep("10 millis")))
  }).pipe(Effect.provide(Client.layer({ seeds: client.nodes })))
