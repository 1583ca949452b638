/** A node that works on a queue. As a program, it takes its `Settings` as JSON. */
import { ClusterDistri, Queue } from "@distri/cluster"
import { CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer, References, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { serve, type Settings } from "./runners.ts"

export class Noops extends Queue.make("noops", Schema.Struct({ id: Schema.Number })) {}

export const layer = ({ listen, seeds, storage }: Settings) =>
  Noops.consume(() => Effect.void, { concurrency: 256 }).pipe(
    Layer.provideMerge(ClusterDistri.layer()),
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(), { listen, seeds, data: String(storage) })),
    Layer.provide([DistriNode.layer, Layer.succeed(References.MinimumLogLevel, "Error")]),
    Layer.orDie
  )

if (import.meta.main) serve(layer)
