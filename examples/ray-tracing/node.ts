/** One node: `node node.ts ADDRESS [SEED]`. With a seed, it is compute-only. */
import { CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer } from "effect"
import { RpcGroup } from "effect/rpc"
import { handlers } from "./handlers.ts"
import { RenderTile } from "./services.ts"

const [listen = "127.0.0.1:7400", ...seeds] = process.argv.slice(2)

const node = CloudNode.layer(RpcGroup.make(RenderTile), {
  listen,
  seeds,
  voter: seeds.length === 0
}).pipe(Layer.provide(handlers), Layer.provide(DistriNode.layer))

const program = Effect.gen(function* () {
  const { address, halted } = yield* CloudNode
  yield* Console.log(`ready on ${address}`)
  return yield* halted
})

DistriNode.runMain(Effect.provide(program, node))
