import { CloudNode, Service } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

const Shout = Service.make("Shout", {
  payload: Schema.String,
  success: Schema.String,
  repeat: "pure"
})
const Node = CloudNode.layer(RpcGroup.make(Shout), await DistriNode.settings()).pipe(
  Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))),
  Layer.provide(DistriNode.layer)
)
const program = Effect.flatMap(CloudNode, ({ halted }) => halted)
DistriNode.runMain(Effect.provide(program, Node))
