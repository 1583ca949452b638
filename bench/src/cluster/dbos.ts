/**
 * Runs workflows of three steps on DBOS. DBOS is a library: this process runs the workflows, and also
 * generates the load. It calls them directly, because a queue would add writes and polling.
 */
import { DBOS } from "@dbos-inc/dbos-sdk"
import { Pool } from "pg"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Postgres from "../postgres.ts"

export const serve = () => Postgres.servePostgres("disk")
export const version = () => Postgres.versionWith("@dbos-inc/dbos-sdk")

const threeSteps = async () => {
  for (const name of ["first", "second", "third"]) await DBOS.runStep(async () => {}, { name })
}

export const connect: Contender["connect"] = async (port) => {
  // Each call gets a new id, and resolves once its result is stored.
  const workflow = DBOS.registerWorkflow(threeSteps, { name: "ThreeSteps" })
  const systemDatabaseUrl = Postgres.urlOf(port)
  // DBOS's own pool would close its connections during the runs of the other contenders.
  const systemDatabasePool = new Pool({
    connectionString: systemDatabaseUrl,
    max: Postgres.poolSize,
    idleTimeoutMillis: 0
  })
  DBOS.setConfig({ name: "benchmark", systemDatabaseUrl, systemDatabasePool, logLevel: "error" })
  await DBOS.launch()
  return loopPromise(workflow)
}
