/** A node whose documents are in PostgreSQL: `node postgres.ts postgres://USER@HOST/DATABASE [LISTEN]` */
import { CloudNode } from "distri"
import { DistriNode } from "distri/node"
import { PostgresEngine } from "distri/postgres"
import { Console, Effect, Layer } from "effect"
import { Services, Shout } from "./services.ts"

const [url = "", listen = "127.0.0.1:7400"] = process.argv.slice(2)

const engine = PostgresEngine.layer({ url, schema: "shop" })

const Node = CloudNode.layer(Services, { listen, engine }).pipe(
  Layer.provide(Shout.toLayer((text) => Effect.succeed(text.toUpperCase()))),
  Layer.provide(DistriNode.layer)
)

const program = Effect.gen(function* () {
  const { address, halted } = yield* CloudNode
  yield* Console.log(`ready on ${address}`)
  return yield* halted
})

DistriNode.runMain(Effect.provide(program, Node))
