/** A node under test: the services that `load.ts` calls, configured by the environment alone. */
import { CloudNode } from "@distri/core"
import { DistriNode } from "@distri/node"
import { Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { Notes, Shout } from "./load.ts"

const settings = await DistriNode.settings()
const Node = CloudNode.layer(RpcGroup.make(Shout), {
  ...settings,
  collections: [Notes],
  database: ({ _tag }) => _tag === "Client"
}).pipe(
  Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))),
  Layer.provide(DistriNode.layer)
)
DistriNode.runMain(
  Effect.provide(
    Effect.flatMap(CloudNode, ({ halted }) => halted),
    Node
  )
)
