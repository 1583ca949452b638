/**
 * Runs one batch on real nodes in the simulator. A task sleeps for its length divided by its node's speed. Each round
 * takes the next seed, from 1.
 *
 * The ideal time is the total work divided by the total speed. The greedy time is that of a queue without overhead,
 * which gives each task to the next free thread. The two differ by the wait for the last long tasks.
 */
import { Batch, Client, CloudNode } from "@distri/core"
import { Threads } from "@distri/node"
import { Random, Sim } from "@distri/simulation"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import type { Contender } from "../Benchmark.ts"
import { Work } from "./handlers.ts"

interface Machine {
  readonly threads: number
  readonly speed: number
}

const voters = 3

export const connect: Contender["connect"] = async () => {
  let seed = 0
  return async ({ inFlight: count }) => {
    const random = new Random(++seed, "compute")
    const logUniform = (min: number, max: number) => min * (max / min) ** random.between(0, 1)
    const machines = Array.from({ length: 30 }, () => ({
      threads: random.pick([1, 2, 4, 8]),
      speed: logUniform(0.5, 2)
    }))
    const tasksMs = Array.from({ length: count }, () => logUniform(50, 5000))
    const speeds = machines.flatMap(({ speed, threads }) =>
      Array.from({ length: threads }, () => speed)
    )
    const idealMs = sumOf(tasksMs) / sumOf(speeds)
    const ms = await simulate(seed, machines, tasksMs)
    const extraMetrics = {
      overIdeal: ms / idealMs,
      overGreedy: ms / greedyMs(speeds, tasksMs),
      idealSeconds: idealMs / 1000
    }
    return { operations: count, seconds: ms / 1000, extraMetrics }
  }
}

const sumOf = (values: ReadonlyArray<number>) => values.reduce((sum, value) => sum + value, 0)

const greedyMs = (speeds: ReadonlyArray<number>, tasksMs: ReadonlyArray<number>) => {
  const freeAtMs = speeds.map(() => 0)
  for (const ms of tasksMs) {
    const startMs = Math.min(...freeAtMs)
    const thread = freeAtMs.indexOf(startMs)
    freeAtMs[thread] = startMs + ms / speeds[thread]!
  }
  return Math.max(...freeAtMs)
}

const nodeOf = (machines: ReadonlyArray<Machine>, { address, name, others }: Sim.Node) => {
  const index = Number(name.slice(1)) - 1
  const { speed, threads } = machines[index]!
  const voter = index < voters
  const seeds = others.slice(0, voter ? voters - 1 : voters)
  const handler = Work.toLayer((ms) => Effect.as(Effect.sleep(ms / speed), ms))
  return Layer.provide(
    CloudNode.layer(RpcGroup.make(Work), { listen: address, seeds, voter }),
    Threads.layer(import.meta.url, [Work], handler, { threads })
  )
}

/** The client starts once the cloud has formed, and knows only the voters. Its discovery counts towards the time. */
const simulate = async (
  seed: number,
  machines: ReadonlyArray<Machine>,
  tasksMs: ReadonlyArray<number>
) => {
  let elapsedMs = NaN
  const report = await Effect.runPromise(
    Sim.run({
      seed,
      nodes: machines.length,
      clients: 1,
      duration: "10 minutes",
      livenessPhase: "1 second",
      network: { delayMinMs: 0.1, delayMaxMs: 1, lossRatio: 0, splitRatio: 0 },
      node: (node) => nodeOf(machines, node),
      client: ({ nodes }) =>
        Effect.timed(Batch.all(Work, tasksMs)).pipe(
          Effect.map(([duration]) => (elapsedMs = Duration.toMillis(duration))),
          Effect.provide(Client.layer({ seeds: nodes.slice(0, voters) })),
          Effect.delay("10 seconds")
        )
    })
  )
  if (report.violations.length > 0) throw new Error(Sim.describe(report))
  return elapsedMs
}
