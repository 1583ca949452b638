/** A node of `main.ts`. Arguments: its address, then all addresses. */
import { CloudNode } from "@distri/core"
import { Effect, Layer, Stream } from "effect"
import { RpcGroup } from "effect/rpc"
import { DistriNode } from "../../src/index.ts"
import { Failed, Items, Seen, Swallow } from "./services.ts"

const [listen = "", ...seeds] = process.argv.slice(2)
const seen = { made: 0, madeMs: 0, endedMs: 0 }
const ended = Effect.sync(() => (seen.endedMs = Date.now()))
const itemAt = (at: number) => {
  Object.assign(seen, { made: at, madeMs: Date.now() })
  return { at, pid: process.pid, text: String(at).padEnd(90) }
}

const Services = RpcGroup.make(Items, Seen, Swallow)
const Handlers = Services.toLayer({
  Items: ({ fails, from, to }) =>
    Stream.map(Stream.range(from, to), itemAt).pipe(
      Stream.concat(fails ? Stream.failSync(() => new Failed({ atMs: Date.now() })) : Stream.empty),
      Stream.ensuring(ended)
    ),
  Swallow: (items) => Effect.ensuring(Stream.runDrain(items), ended),
  Seen: () => Effect.succeed(seen)
})

Effect.flatMap(CloudNode, ({ halted }) => {
  process.send?.("ready")
  process.channel?.unref()
  return halted
}).pipe(
  Effect.provide(
    Layer.provide(CloudNode.layer(Services, { listen, seeds }), [Handlers, DistriNode.layer])
  ),
  DistriNode.runMain
)
