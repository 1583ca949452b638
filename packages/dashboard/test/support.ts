/** One node in memory, and a dashboard on a free port. */
import { Client, CloudNode, Collection, Service } from "@distri/core"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Dashboard, type DashboardOptions } from "../src/index.ts"

export const token = "0123456789abcdef"
export const markup = `<img src=x onerror="document.title='run'">&amp;`

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String, at: Schema.Date })
}) {}

class Echo extends Service.make("Echo", { payload: Schema.String, success: Schema.String }) {}
class Reject extends Service.make("Reject", { payload: Schema.String, error: Schema.String }) {}

export const startNode = Effect.gen(function* () {
  const Node = CloudNode.layer(RpcGroup.make(Echo, Reject), {
    listen: "127.0.0.1:0",
    cluster: markup
  }).pipe(Layer.provide([Echo.toLayer(Effect.succeed), Reject.toLayer(Effect.fail)]))
  const { address } = Context.get(yield* Layer.build(Node), CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  yield* client.collection(Notes).create
  return client
})

export const startDashboard = (client: Client["Service"], options?: DashboardOptions) =>
  Layer.build(Dashboard.layer({ listen: "127.0.0.1:0", ...options })).pipe(
    Effect.provideService(Client, client),
    Effect.map((context) => Context.get(context, Dashboard).url)
  )
