import { Client, CloudNode, Service } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"

class Shout extends Service.make("Shout", { payload: Schema.String, success: Schema.String }) {}

const NodeLive = CloudNode.layer(RpcGroup.make(Shout), { listen: "127.0.0.1:7400" }).pipe(
  Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase())))
)
const ClientLive = Client.layer({ seeds: ["127.0.0.1:7400"] })

Effect.gen(function* () {
  const client = yield* Client
  yield* Console.log(yield* client.call(Shout, "hello"))
}).pipe(
  Effect.provide(ClientLive),
  Effect.provide(NodeLive),
  Effect.provide(DistriNode.layer), // the network and disk of Node.js
  DistriNode.runMain
)
