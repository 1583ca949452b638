/** Runs this process as a node, with the flags that `node.ts` describes. */
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import type * as Rpc from "effect/rpc/Rpc"
import type * as RpcGroup from "effect/rpc/RpcGroup"
import { parseArgs } from "node:util"
import { CloudNode } from "@distri/core"
import type { CloudNodeOptions } from "@distri/core/cloud/options/CloudNodeOptions"
import type { MiddlewareOf } from "@distri/rpc/service/Service"
import * as DistriNode from "@distri/node/DistriNode"

export const { values: options } = parseArgs({
  options: {
    listen: { type: "string", default: "127.0.0.1:0" },
    seeds: { type: "string", multiple: true, default: [] },
    data: { type: "string", default: ":memory:" }
  }
})

const parentExited = Effect.callback<void>((resume) => {
  process.once("disconnect", () => resume(Effect.void))
})

/** `greeting` tells the parent process that the node is ready. */
export const serveUntilStopped = Effect.fnUntraced(function* (greeting = "ready") {
  const { halted } = yield* CloudNode
  process.send?.(greeting)
  yield* Effect.raceFirst(halted, parentExited)
})

export const runNode = <Rpcs extends Rpc.Any>(
  group: RpcGroup.RpcGroup<Rpcs>,
  handlers: Layer.Layer<Rpc.ToHandler<Rpcs> | MiddlewareOf<Rpcs>>,
  moreOptions: Pick<
    CloudNodeOptions<unknown>,
    "backup" | "collections" | "database" | "databaseLimits" | "engine" | "storage"
  > = {}
) => {
  const node = Layer.provide(
    CloudNode.layer(group, {
      ...options,
      ...(moreOptions.engine && { data: undefined }),
      ...moreOptions
    }),
    Layer.merge(handlers, DistriNode.layer)
  )
  DistriNode.runMain(Effect.provide(serveUntilStopped(), node as Layer.Layer<CloudNode, unknown>))
}
