/** A node whose log is on NATS JetStream: `node jetstream.ts nats://HOST:4222 [LISTEN]` */
import { CloudNode } from "distri"
import { JetStreamLog } from "distri/jetstream"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer } from "effect"
import { Services, Shout } from "./services.ts"

const [servers = "", listen = "127.0.0.1:7400"] = process.argv.slice(2)

const engine = JetStreamLog.layer({ servers, stream: "shop", syncAlways: true })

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
