/**
 * The etcd counterpart of `read.ts`: linearizable reads of JSON by key, from the leader of three in-memory
 * nodes.
 */
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import { idOf, makePeople, randomBelow, readDocumentCount } from "../database/documents.ts"
import { openSession, get, put, serveWithStorage } from "./etcd.ts"

export { version } from "./etcd.ts"

export const serve = () => serveWithStorage("memory")

/** The number of concurrent writes while loading the data, low enough not to overload etcd. */
const fillConcurrency = 100

export const connect: Contender["connect"] = async (port) => {
  const http2Session = await openSession(port)
  const people = makePeople(readDocumentCount)
  for (let offset = 0; offset < readDocumentCount; offset += fillConcurrency)
    await Promise.all(
      people
        .slice(offset, offset + fillConcurrency)
        .map((person) => put(http2Session, person._id, JSON.stringify(person)))
    )
  return loopPromise(async () =>
    JSON.parse(await get(http2Session, idOf(randomBelow(readDocumentCount))))
  )
}
