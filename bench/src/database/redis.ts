/** Redis in the database benchmarks, over loopback. Only `snapshot` writes to disk. Needs `redis-server`. */
import * as Programs from "../programs.ts"
import { connectRedis, serveRedis } from "../redis.ts"
import { loopPromise } from "../closedLoop.ts"
import { idOf, makePerson, randomBelow, documentCount } from "./documents.ts"
import { selectTask, type Tasks } from "./task.ts"

export { version } from "../redis.ts"

const fillBatchSize = 1000

const connectAndFill = async (port: number) => {
  const client = await connectRedis(port)
  for (let index = 0; index < documentCount; index += fillBatchSize)
    await Promise.all(
      Array.from({ length: fillBatchSize }, (_, offset) =>
        client.set(idOf(index + offset), JSON.stringify(makePerson(index + offset)))
      )
    )
  return client
}

const tasks: Tasks = {
  get: async (port) => {
    const client = await connectAndFill(port)
    return loopPromise(async () =>
      JSON.parse((await client.get(idOf(randomBelow(documentCount))))!)
    )
  },
  insert: async (port) => {
    const client = await connectAndFill(port)
    let index = documentCount
    return loopPromise(() => {
      const document = makePerson(index++)
      // Redis has no secondary indexes, so a sorted set and a set stand in for those on age and city.
      return client
        .multi()
        .set(document._id, JSON.stringify(document))
        .zAdd("age", { score: document.age, value: document._id })
        .sAdd(document.city, document._id)
        .exec()
    })
  },
  snapshot: async (port) => {
    const client = await connectAndFill(port)
    // Save to disk, then load back into memory.
    return loopPromise(async () => {
      await client.sendCommand(["SAVE"])
      await client.sendCommand(["DEBUG", "RELOAD", "NOSAVE"])
    })
  }
}

export const connect = selectTask(import.meta.url, tasks)

export const serve = (): Promise<number> =>
  serveRedis(Programs.makeTempFolder("redis", "disk"), ["--enable-debug-command", "yes"])
