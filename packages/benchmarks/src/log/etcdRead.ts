/**
 * The etcd counterpart of `read.ts`: linearizable reads of JSON by key, from the leader of three in-memory
 * nodes.
 */
import type { Contender } from "../Benchmark.ts"
import { withPromises } from "../closedLoop.ts"
import { idOf, people, pick, replicatedSize } from "../database/documents.ts"
import { connected, get, put, serveIn } from "./etcd.ts"

export { version } from "./etcd.ts"

export const serve = () => serveIn("memory")

/** The number of concurrent writes while loading the data, low enough not to overload etcd. */
const atOnce = 100

export const connect: Contender["connect"] = async (port) => {
  const session = await connected(port)
  const all = people(replicatedSize)
  for (let at = 0; at < replicatedSize; at += atOnce)
    await Promise.all(
      all.slice(at, at + atOnce).map((person) => put(session, person._id, JSON.stringify(person)))
    )
  return withPromises(async () => JSON.parse(await get(session, idOf(pick(replicatedSize)))))
}
