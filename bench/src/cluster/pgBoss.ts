/**
 * Runs jobs on pg-boss, with large batches that follow each other without a pause. This process works on the jobs, and
 * also offers them.
 */
import { PgBoss } from "pg-boss"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Postgres from "../postgres.ts"
import { offerAndDrain } from "./offerAndDrain.ts"

export const serve = () => Postgres.servePostgres("disk")
export const version = () => Postgres.versionWith("pg-boss")

export const connect: Contender["connect"] = async (port) => {
  const connectionString = Postgres.urlOf(port)
  const pool = { connectionString, max: Postgres.poolSize, idleTimeoutMillis: 0 }
  const boss = await new PgBoss(pool).start()
  await boss.createQueue("noop")
  const worker = await boss.work(
    "noop",
    { batchSize: 500, burstWhenBatchFull: true, pollingIntervalSeconds: 0.5 },
    async () => {}
  )
  const unfinished = "select 1 from pgboss.job where name = 'noop' and state < 'completed' limit 1"
  let id = 0
  return offerAndDrain(
    loopPromise(() => boss.send("noop", { id: id++ })),
    async () => {
      // The wait for its next poll would not grow with the run, so it is not counted.
      boss.notifyWorker(worker)
      return (await boss.getDb().executeSql(unfinished)).rows.length > 0
    }
  )
}
