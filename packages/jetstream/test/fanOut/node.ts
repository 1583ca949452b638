/** One node of `main.ts`. It records when it applies each probe, and replies to any message with a `Sample`. */
import { CloudNode } from "@distri/core/CloudNode"
import { Database } from "@distri/database/node/Database"
import * as DistriNode from "@distri/node/DistriNode"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"

export interface Sample {
  readonly rss: number
  readonly cpuMs: number
  /** By the id of the probe, on the machine's monotonic clock. */
  readonly appliedAtMs: Record<string, number>
}

const { servers, ...options } = JSON.parse(process.argv[2]!)
const engine =
  servers && (await import("../../src/JetStreamLog.ts")).layer({ servers, syncAlways: true })
process.once("disconnect", () => process.exit())

Effect.gen(function* () {
  const appliedAtMs: Sample["appliedAtMs"] = {}
  const { follow } = yield* Database
  follow!("probes", (probes) => {
    for (const id of probes.keys()) appliedAtMs[id] ??= Number(process.hrtime.bigint()) / 1e6
  })
  const sendSample = () => {
    const { system, user } = process.cpuUsage()
    process.send!({ rss: process.memoryUsage.rss(), cpuMs: (system + user) / 1000, appliedAtMs })
  }
  process.on("message", sendSample)
  sendSample()
  return yield* (yield* CloudNode).halted
}).pipe(
  Effect.provide(
    Layer.provide(CloudNode.layer(RpcGroup.make(), { ...options, engine }), DistriNode.layer)
  ),
  DistriNode.runMain
)
