/**
 * The baseline of the write benchmarks: a minimal Node.js program with the same processes, messages and
 * disk syncs as Distri. It has no elections, checksums, validation, sessions or ordered index.
 *
 * The client sends the documents of one event loop tick as a line of JSON. The leader (`minimalNode.ts`)
 * replies to each line with the total number of documents stored.
 */
import { fileURLToPath } from "node:url"
import type { Contender } from "../Benchmark.ts"
import { loopPromise } from "../closedLoop.ts"
import * as Programs from "../programs.ts"
import { dial, onLines } from "../tcp.ts"
import { storageOf } from "./storage.ts"
import { makeKeyGenerator, value, withCountCheck } from "./writes.ts"

const storage = storageOf(import.meta.url)
const program = fileURLToPath(new URL("minimalNode.ts", import.meta.url))

export const serve = async () =>
  startNode("leader", await Promise.all([startNode("second", []), startNode("third", [])]))

/** Resolves with the node's port. */
const startNode = async (name: string, followerPorts: ReadonlyArray<number>): Promise<number> => {
  const args = followerPorts.map((port) => `--follower=${port}`)
  if (storage === "disk") args.push(`--data=${Programs.makeTempFolder("minimal", storage)}`)
  return Number((await Programs.startScript(name, [program, ...args])).greeting)
}

/** Completes one write. */
type Resolve = () => void

export const connect: Contender["connect"] = async (port) => {
  const socket = await dial(port)
  const nextKey = makeKeyGenerator()
  const unansweredBatches: Array<ReadonlyArray<Resolve>> = []
  let batch: Array<Resolve> = []
  let storedCount = 0
  onLines(socket, (lines) => {
    storedCount = Number(lines.at(-1))
    for (const resolve of unansweredBatches.splice(0, lines.length).flat()) resolve()
  })
  const send = () => {
    const documents = batch.map(() => ({ _id: nextKey(), value }))
    socket.write(`${JSON.stringify(documents)}\n`)
    unansweredBatches.push(batch)
    batch = []
  }
  const write = () =>
    new Promise<void>((resolve) => {
      if (batch.push(resolve) === 1) setImmediate(send)
    })
  const loop = loopPromise(write)
  return withCountCheck(loop, { count: async () => storedCount, leader: async () => "leader" })
}
