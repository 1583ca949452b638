/** Starts three runners of Effect Cluster. This process is one of them, and also generates the load. */
import { Array, Effect } from "effect"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Postgres from "../postgres.ts"
import { layer, Nap, Probe, ThreeSteps } from "./runner.ts"
import * as Runners from "./runners.ts"

/** The URL from which this module is imported selects storage and operation; `cluster.ts` builds it. */
const { searchParams } = new URL(import.meta.url)
const isPostgres = searchParams.get("storage") === "postgres"
const isWorkflow = searchParams.get("operation") === "workflow"

export const serve = isPostgres ? () => Postgres.servePostgres("disk") : undefined
export const version = isPostgres ? Postgres.version : undefined

export const connect: Contender["connect"] = async (serverPort) => {
  const runner = await Runners.startAndJoin("runner.ts", layer, isPostgres ? serverPort : undefined)
  const runPromise = Effect.runPromiseWith(runner)
  const entityIds = Array.makeBy(256, String)
  const clientFor = await runPromise(Probe.client)
  const probeClients = entityIds.map(clientFor)
  const text = "x".repeat(100)
  /** Picks the entities in turn, and gives each workflow a new id. */
  let sequence = 0
  const ask = Effect.suspend(() => probeClients[sequence++ % probeClients.length]!.Ask({ text }))
  // Waits until every runner owns shards. Each reply is the id of the process that served it.
  await Effect.replicateEffect(ask, probeClients.length, { concurrency: 64 }).pipe(
    Effect.repeat({ until: (pids) => new Set(pids).size === 3 }),
    Effect.runPromise
  )

  // Runs five `Nap` workflows, 100 ms apart. Each sleeps, and returns how many milliseconds late it woke.
  const timerLateness = Effect.forEach(
    Array.range(0, 4),
    (index) => Effect.delay(Nap.execute({ id: sequence++ }), index * 100),
    { concurrency: "unbounded" }
  )
  const runWorkflow = Effect.suspend(() => ThreeSteps.execute({ id: sequence++ })).pipe(
    Effect.provideContext(runner)
  )
  return async (load) => {
    if (isWorkflow) return loopEffect(runWorkflow)(load)
    const run = await loopEffect(ask)(load)
    // How late a durable timer fires: the median of five.
    const lateMs = (await runPromise(timerLateness)).toSorted((a, b) => a - b)[2]!
    return { ...run, extraMetrics: { lateMs } }
  }
}
