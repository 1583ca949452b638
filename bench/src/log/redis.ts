/**
 * One Redis server in the write benchmarks. Needs Debian's `redis-server`.
 *
 * With disk storage, Redis syncs before it replies (`appendfsync always`). Otherwise it persists nothing.
 */
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { connectRedis, serveRedis } from "../redis.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value, withCountCheck } from "./writes.ts"

export { version } from "../redis.ts"

const storage = storageOf(import.meta.url)

export const serve: NonNullable<Contender["serve"]> = () =>
  serveRedis(
    Programs.makeTempFolder("redis", storage),
    storage === "disk" ? ["--appendonly", "yes", "--appendfsync", "always"] : []
  )

export const connect: Contender["connect"] = async (port) => {
  const client = await connectRedis(port)
  const nextKey = makeKeyGenerator()
  const loop = loopPromise(() => client.set(nextKey(), value))
  return withCountCheck(loop, { count: () => client.dbSize() })
}
