import { Client, CloudNode, Service } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

class Greet extends Service.make("Greet", { payload: Schema.String, success: Schema.String }) {}

export const Node = CloudNode.layer(RpcGroup.make(Greet), { listen: "127.0.0.1:7400" }).pipe(
  Layer.provide(Greet.toLayer((name) => Effect.succeed(`Hello, ${name}`))),
  Layer.provide(DistriNode.layer)
)

export const greeting = Client.use((client) => client.call(Greet, "Ada")).pipe(
  Effect.provide(Client.layer({ seeds: ["127.0.0.1:7400"] })),
  Effect.provide(DistriNode.layer)
)
