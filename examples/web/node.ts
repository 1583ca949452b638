/** One node: `node node.ts ADDRESS [SEED...]`. */
import { CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { Notes, Shout } from "./api.ts"

const [listen = "127.0.0.1:7400", ...seeds] = process.argv.slice(2)

const Node = CloudNode.layer(RpcGroup.make(Shout), {
  listen,
  seeds,
  data: ":memory:",
  collections: [Notes]
}).pipe(
  Layer.provide(
    Shout.toLayer(({ text }) => Effect.succeed({ text: text.toUpperCase(), node: listen }))
  ),
  Layer.provide(DistriNode.layer)
)

const program = Effect.flatMap(CloudNode, ({ address, halted }) =>
  Effect.andThen(Console.log(`ready on ${address}`), halted)
)

DistriNode.runMain(Effect.provide(program, Node))
