/** A node that works on a queue. As a program, it takes its `Settings` as JSON. */
import { ClusterDistri, Queue } from "@distri/cluster"
import { CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, References, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { serve, type Settings } from "./runners.ts"

const Noop = Schema.Struct({ id: Schema.Number })
/** The benchmark never reaches them, so it measures what it costs to keep them. */
const limited: Queue.QueueOptions<typeof Noop.Type> = {
  group: ({ id }) => `group-${id % 10_000}`,
  limits: { running: 1000, rate: { jobs: 1_000_000, per: "1 second" } },
  groupLimits: { running: 4 }
}

/** The other nodes inherit the variable. */
const hasLimits = process.env["BENCH_QUEUE_LIMITS"] === "true"
export class Noops extends Queue.make("noops", Noop, hasLimits ? limited : {}) {}

export const layer = ({ listen, seeds, storage }: Settings) =>
  Noops.consume(() => Effect.void, { concurrency: 256 }).pipe(
    Layer.provideMerge(ClusterDistri.layer()),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(), { listen, seeds, data: String(storage) })),
    Layer.provide([DistriNode.layer, Layer.succeed(References.MinimumLogLevel, "Error")]),
    Layer.orDie
  )

if (import.meta.main) serve(layer)
