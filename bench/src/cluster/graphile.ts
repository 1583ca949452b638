/**
 * Runs jobs on graphile-worker, with the settings of its page on performance. This process works on the jobs, and also
 * offers them.
 */
import { Logger, makeWorkerUtils, run } from "graphile-worker"
import { Pool } from "pg"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Postgres from "../postgres.ts"
import { offerAndDrain } from "./offerAndDrain.ts"

export const serve = () => Postgres.servePostgres("disk")
export const version = () => Postgres.versionWith("graphile-worker")

const report = (error: Error) => void process.stderr.write(`graphile-worker: ${error.message}\n`)

/** Its own pools would close their connections during the runs of the other contenders. */
const poolOf = (port: number, max: number) => {
  const connectionString = Postgres.urlOf(port)
  return new Pool({ connectionString, max, idleTimeoutMillis: 0 })
    .on("error", report)
    .on("connect", (client) => client.on("error", report))
}

export const connect: Contender["connect"] = async (port) => {
  const logger = new Logger(() => () => {})
  // With the batches, the workers need few connections. So the callers can have the rest.
  const [ofWorkers, ofCallers] = [poolOf(port, 8), poolOf(port, Postgres.poolSize)]
  const worker = {
    concurrentJobs: 24,
    localQueue: { size: 500 },
    completeJobBatchDelay: 0,
    failJobBatchDelay: 0
  }
  await run({
    pgPool: ofWorkers,
    logger,
    noHandleSignals: true,
    taskList: { noop: () => {} },
    preset: { worker }
  })
  const { addJob } = await makeWorkerUtils({ pgPool: ofCallers, logger })
  let id = 0
  return offerAndDrain(
    loopPromise(() => addJob("noop", { id: id++ })),
    async () =>
      (await ofCallers.query("select 1 from graphile_worker._private_jobs limit 1")).rowCount! > 0
  )
}
