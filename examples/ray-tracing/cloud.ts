/** Starts the node processes: one voter, and compute-only nodes. They stop when the scope closes. */
import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"
import { spawn } from "node:child_process"
import { join } from "node:path"
import * as FreePorts from "../database/FreePorts.ts"
import * as Processes from "../database/Processes.ts"
import { tileRows } from "./render.ts"

interface Options {
  readonly nodes: number
  readonly threads: number
  /** The last node is killed halfway through a thread's third tile, and a new one takes its place. */
  readonly faults: boolean
}

export const startCloud = Effect.fnUntraced(function* (
  { faults, nodes, threads }: Options,
  log: (line: string) => void
) {
  const addresses = yield* FreePorts.find(nodes + 1)
  const seeds = addresses.slice(0, 1)

  const startNode = Effect.fnUntraced(function* (number: number) {
    const name = `node-${number}`
    const args = [
      join(import.meta.dirname, "node.ts"),
      addresses[number - 1]!,
      ...(number === 1 ? [] : seeds)
    ]
    const crash = faults && number === nodes ? { CRASH_AT_ROW: String(2.5 * tileRows + 1) } : {}
    const env = { ...process.env, ...crash, NODE_NAME: name, THREADS: String(threads) }
    const node = yield* Processes.startOne(name, {
      spawn: () => spawn(process.execPath, args, { env })
    })
    yield* node.awaitLine(/^ready /)
    log(`${name} has joined as ${number === 1 ? "the voter" : "a compute-only node"}`)
    return node
  })

  const starts = Array.from({ length: nodes }, (_, index) => startNode(index + 1))
  const started = yield* Effect.all(starts, { concurrency: "unbounded" })
  const replaceLast = Effect.gen(function* () {
    log(`node-${nodes} ${yield* started.at(-1)!.ended} in the middle of a tile`)
    yield* startNode(nodes + 1)
  }).pipe(Effect.tapError(({ message }) => Effect.sync(() => log(message))))

  return {
    client: Layer.provide(Client.layer({ seeds }), DistriNode.layer),
    /** Ends when the new node has joined. */
    replacement: yield* Effect.forkScoped(Effect.when(replaceLast, Effect.succeed(faults)))
  }
})
