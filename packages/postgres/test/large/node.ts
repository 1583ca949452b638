/** A node of `main.ts` and `../crowd`. It answers each message with its heap: what is alive, and the most since the last message. */
import { CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer } from "effect"
import { getHeapStatistics } from "node:v8"
import { PostgresEngine } from "../../src/index.ts"
import { Handlers, Services } from "../crowd/services.ts"

export interface Heap {
  readonly address: string
  readonly aliveMiB: number
  readonly mostMiB: number
  readonly residentMiB: number
}

const usedMiB = () => Math.round(getHeapStatistics().used_heap_size / 2 ** 20)
let mostMiB = 0
setInterval(() => (mostMiB = Math.max(mostMiB, usedMiB())), 50).unref()

const program = Effect.flatMap(CloudNode, ({ address, halted }) => {
  process.on("message", () => {
    globalThis.gc!()
    const residentMiB = Math.round(process.memoryUsage.rss() / 2 ** 20)
    process.send!({ address, aliveMiB: usedMiB(), mostMiB, residentMiB } satisfies Heap)
    mostMiB = 0
  })
  process.on("disconnect", () => process.exit())
  process.send!("ready")
  return halted
})

const engine = PostgresEngine.layer({ url: process.argv[2]! })
const Node = CloudNode.layer(Services, { listen: "127.0.0.1:0", engine })
DistriNode.runMain(Effect.provide(program, Layer.provide(Node, [Handlers, DistriNode.layer])))
