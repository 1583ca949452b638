/** Redis in the contention benchmarks: a Lua script for each operation, and an fsync before each reply. */
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { connectRedis } from "../redis.ts"
import { initialStock, jobCount } from "./contention.ts"

export { serve, version } from "../log/redis.ts"

/** The script of each task. The query parameter `task` of this module's URL selects one. */
const scripts: Readonly<Record<string, string>> = {
  decrement: `
    if tonumber(redis.call("GET", "stock")) < 1 then return redis.error_reply("sold out") end
    return redis.call("DECR", "stock")`,
  // A job's score is the time at which it becomes visible, in seconds. The script takes the job with the
  // lowest score, even if it is not yet visible, and sets the score to a minute from now.
  take: `
    local job = redis.call("ZRANGE", "jobs", 0, 0)[1]
    local now = redis.call("TIME")
    redis.call("ZADD", "jobs", now[1] + 60 + now[2] / 1e6, job)
    return job`
}

export const connect: Contender["connect"] = async (port) => {
  const client = await connectRedis(port)
  await client.set("stock", initialStock)
  await client.zAdd(
    "jobs",
    Array.from({ length: jobCount }, (_, n) => ({ score: 0, value: `job ${n}` }))
  )
  const task = new URL(import.meta.url).searchParams.get("task")!
  const scriptSha = await client.scriptLoad(scripts[task]!)
  return loopPromise(() => client.evalSha(scriptSha))
}
