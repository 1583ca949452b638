/**
 * One node of a tortured cloud, a process of its own.
 *
 * The node sends `ready` to its parent, gives up its vote on the message `leave`, and stops on SIGTERM or
 * when its parent exits. `--route FROM=TO` makes it dial TO instead of FROM.
 */
import { CloudNode } from "@distri/core/CloudNode"
import type { EngineLayer } from "@distri/log/protocol/LogEngine"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schedule from "effect/Schedule"
import { parseArgs } from "node:util"
import * as DistriNode from "../../src/DistriNode.ts"
import * as RelayedTransport from "../../../harness/relay/RelayedTransport.ts"
import * as Increment from "./workload/Increment.ts"

const { values } = parseArgs({
  options: {
    listen: { type: "string", default: "127.0.0.1:0" },
    seed: { type: "string", multiple: true, default: [] },
    data: { type: "string" },
    nats: { type: "string" },
    postgres: { type: "string" },
    route: { type: "string", multiple: true, default: [] }
  }
})

const starterGone = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

const toldToLeave = Effect.callback<void>((resume) => {
  process.on("message", (word) => {
    if (word === "leave") resume(Effect.void)
  })
})

const serving = Effect.gen(function* () {
  const { halted, leave } = yield* CloudNode
  process.send?.("ready")
  // Until then the others cannot go on without it.
  const left = Effect.orDie(Effect.retry(leave, Schedule.spaced("500 millis")))
  const leaving = Effect.andThen(toldToLeave, left)
  yield* Effect.raceFirst(halted, Effect.raceFirst(leaving, starterGone))
  // An open IPC channel keeps the process alive.
  if (process.connected) process.disconnect()
})

const jetStream = async (servers: string) => {
  const { layer } = await import("../../../jetstream/src/JetStreamLog.ts")
  // A small stream is compacted often, and a start may have to outlast several faults.
  return layer({ servers, syncAlways: true, maxBytes: 1024 * 1024, startTimeout: "5 minutes" })
}

// A short history is pruned during the run.
const postgres = async (url: string) =>
  (await import("../../../postgres/src/PostgresEngine.ts")).layer({ url, history: "3 minutes" })

const engine: EngineLayer<unknown> | undefined =
  values.nats !== undefined
    ? await jetStream(values.nats)
    : values.postgres !== undefined
      ? await postgres(values.postgres)
      : undefined

const Node = CloudNode.layer(RpcGroup.make(Increment.Increment), {
  listen: values.listen,
  seeds: values.seed,
  data: values.data,
  engine
}).pipe(
  Layer.provide(Increment.layer),
  Layer.provide(RelayedTransport.layer(RelayedTransport.parseRoutes(values.route))),
  Layer.provide(DistriNode.layer)
)

serving.pipe(Effect.provide(Node), DistriNode.runMain)
