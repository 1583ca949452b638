/** Runs jobs on BullMQ, with a Redis server that syncs before it replies. This process works on the jobs, and also offers them. */
import { Queue, Worker } from "bullmq"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { serveRedis } from "../redis.ts"
import { offerAndDrain } from "./offerAndDrain.ts"

export { version } from "../redis.ts"

export const serve = () =>
  serveRedis(Programs.makeTempFolder("redis", "disk"), [
    "--appendonly",
    "yes",
    "--appendfsync",
    "always"
  ])

export const connect: Contender["connect"] = async (port) => {
  const connection = { host: "127.0.0.1", port }
  const queue = new Queue("noop", { connection })
  await new Worker("noop", async () => {}, { connection, concurrency: 256 }).waitUntilReady()
  let id = 0
  return offerAndDrain(
    loopPromise(() => queue.add("noop", { id: id++ })),
    async () => (await queue.getJobCountByTypes("waiting", "active")) > 0
  )
}
