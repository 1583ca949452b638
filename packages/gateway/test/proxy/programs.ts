/** The node and the gateways of `main.ts`. Run as a program, this is one gateway. */
import { Client, CloudNode, Collection, db, Query, Service } from "@distri/core"
import { DistriNode } from "../../../node/src/index.ts"
import { Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { standIn, withOptionsOf } from "../../src/Http.ts"
import { Gateway } from "../../src/index.ts"

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String })
}) {}
/** Is never retried, so a lost connection fails it. */
export class Double extends Service.make("Double", { payload: Schema.Int, success: Schema.Int }) {}
class CountNotes extends Query.make("CountNotes", { success: Schema.Int }) {}
const Api = RpcGroup.make(Double, CountNotes)

export const token = "check-proxy"

export const nodeLayer = (listen: string) =>
  Layer.provide(CloudNode.layer(Api, { listen, data: ":memory:", collections: [Notes] }), [
    Double.toLayer((number) => Effect.delay(Effect.succeed(2 * number), "20 millis")),
    CountNotes.toLayer(() => db(Notes).count())
  ])

if (process.argv[1] === import.meta.filename) {
  const [listen, seed] = process.argv.slice(2)
  const { layer, options } = withOptionsOf(() =>
    Gateway.layer({
      listen,
      basePath: "/api",
      // nginx does not probe `/health/ready`, so a delay would only lengthen the check.
      stopDelay: 0,
      services: Api,
      collections: [Notes],
      authenticate: async ({ cookies, token: sent = cookies["token"] }) =>
        sent === token ? { id: "ada" } : undefined
    })
  )
  // As under `serve`, with a node that takes three seconds to start.
  const start = Effect.flatMap(
    standIn(options!, Effect.succeed("the node is starting")),
    (takeOver) => Effect.delay(takeOver(Layer.build(layer)), "3 seconds")
  )
  const announce = Effect.sync(() => process.send!("ready"))
  DistriNode.runMain(
    start.pipe(
      Effect.andThen(announce),
      Effect.andThen(Effect.never),
      Effect.scoped,
      Effect.provide(Layer.provideMerge(Client.layer({ seeds: [seed!] }), DistriNode.layer)),
      Effect.ensuring(Effect.sync(() => process.disconnect!()))
    )
  )
}
