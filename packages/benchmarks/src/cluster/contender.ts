/** Starts three runners of Effect Cluster. This process is one of them, and also generates the load. */
import { freePorts } from "@distri/harness/ports"
import { Array, Effect, ManagedRuntime } from "effect"
import { join } from "node:path"
import type { Contender } from "../Benchmark.ts"
import { loopEffect } from "../closedLoop.ts"
import * as Postgres from "../postgres.ts"
import * as Programs from "../programs.ts"
import { layer, Nap, Probe, ThreeSteps } from "./runner.ts"

/** The URL from which this module is imported selects storage and operation; `cluster.ts` builds it. */
const { searchParams } = new URL(import.meta.url)
const isPostgres = searchParams.get("storage") === "postgres"
const isWorkflow = searchParams.get("operation") === "workflow"

export const serve = isPostgres ? () => Postgres.servePostgres("disk") : undefined
export const version = isPostgres ? Postgres.version : undefined

export const connect: Contender["connect"] = async (serverPort) => {
  const ports = await freePorts(3)
  const [ownSettings, ...otherSettings] = ports.map((port) => ({
    port,
    ports,
    storage: isPostgres ? serverPort : Programs.makeTempFolder("cluster", "disk")
  }))
  for (const settings of otherSettings) {
    const args = [join(import.meta.dirname, "runner.ts"), JSON.stringify(settings)]
    // The runners inherit the Node.js flags of this process, such as `--cpu-prof`.
    await Programs.start(process.execPath, [...process.execArgv, ...args], {
      name: `runner ${settings.port}`,
      stdio: ["ignore", process.stderr, process.stderr]
    })
  }
  const runtime = ManagedRuntime.make(layer(ownSettings!))
  const entityIds = Array.makeBy(256, String)
  const clientFor = await runtime.runPromise(Probe.client)
  const probeClients = entityIds.map(clientFor)
  const text = "x".repeat(100)
  /** Picks the entities in turn, and gives each workflow a new id. */
  let sequence = 0
  const ask = Effect.suspend(() => probeClients[sequence++ % probeClients.length]!.Ask({ text }))
  // Waits until every runner owns shards. Each reply is the id of the process that served it.
  await Effect.replicateEffect(ask, probeClients.length, { concurrency: 64 }).pipe(
    Effect.repeat({ until: (pids) => new Set(pids).size === ports.length }),
    Effect.runPromise
  )

  // Runs five `Nap` workflows, 100 ms apart. Each sleeps, and returns how many milliseconds late it woke.
  const timerLateness = Effect.forEach(
    Array.range(0, 4),
    (index) => Effect.delay(Nap.execute({ id: sequence++ }), index * 100),
    { concurrency: "unbounded" }
  )
  const runWorkflow = Effect.suspend(() => ThreeSteps.execute({ id: sequence++ })).pipe(
    Effect.provideContext(await runtime.context())
  )
  return async (load) => {
    if (isWorkflow) return loopEffect(runWorkflow)(load)
    const run = await loopEffect(ask)(load)
    // How late a durable timer fires: the median of five.
    const lateMs = (await runtime.runPromise(timerLateness)).toSorted((a, b) => a - b)[2]!
    return { ...run, extraMetrics: { lateMs } }
  }
}
