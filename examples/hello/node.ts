/** One node, without a gateway. Run it from this folder: `npx -y pnpm@12 run node 127.0.0.1:7400` */
import { CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect } from "effect"
import { app } from "./app.ts"

const [listen = "127.0.0.1:7400", ...seeds] = process.argv.slice(2)

const program = Effect.gen(function* () {
  const { address, halted } = yield* CloudNode
  yield* Console.log(`ready on ${address}`)
  return yield* halted // until SIGTERM: then the node drains
})

program.pipe(
  Effect.provide(app.node({ listen, seeds })),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)
