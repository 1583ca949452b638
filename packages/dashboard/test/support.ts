/** One node in memory, and a dashboard on a free port. */
import { Client, CloudNode, type CloudNodeOptions, Collection, Service } from "@distri/core"
import { Context, Effect, Layer, Schema } from "effect"
import { RpcGroup } from "effect/rpc"
import { Dashboard, type DashboardOptions } from "../src/index.ts"

export const token = "0123456789abcdef"
export const markup = `<img src=x onerror="document.title='run'">&amp;`

export class Notes extends Collection.make("notes", {
  document: Schema.Struct({ _id: Schema.String, text: Schema.String, at: Schema.Date })
}) {}

export class Echo extends Service.make("Echo", {
  payload: Schema.String,
  success: Schema.String
}) {}
export class Reject extends Service.make("Reject", {
  payload: Schema.String,
  error: Schema.String
}) {}

export class Die extends Service.make("Die") {}

/** Also returns the node's context. */
export const startNodeWith = Effect.fnUntraced(function* (options?: Partial<CloudNodeOptions>) {
  const Node = CloudNode.layer(RpcGroup.make(Echo, Reject, Die), {
    listen: "127.0.0.1:0",
    cluster: markup,
    ...options
  }).pipe(
    Layer.provide([
      Echo.toLayer(Effect.succeed),
      Reject.toLayer(Effect.fail),
      Die.toLayer(() => Effect.die("broken"))
    ])
  )
  const context = yield* Layer.build(Node)
  const { address } = Context.get(context, CloudNode)
  const client = Context.get(yield* Layer.build(Client.layer({ seeds: [address] })), Client)
  return { client, context }
})

export const startNode = Effect.gen(function* () {
  const { client } = yield* startNodeWith()
  yield* client.collection(Notes).create
  return client
})

export const startDashboard = (client: Client["Service"], options?: DashboardOptions) =>
  Layer.build(Dashboard.layer({ listen: "127.0.0.1:0", ...options })).pipe(
    Effect.provideService(Client, client),
    Effect.map((context) => Context.get(context, Dashboard).url)
  )

/** `line` is a method and a path below `/api`. Returns the status and the body. */
export const send = (url: string, line: string, headers: Record<string, string> = {}) =>
  Effect.promise(async () => {
    const [method, path] = line.split(" ")
    const response = await fetch(`${url}/api/${path}`, { method: method!, headers })
    return `${response.status} ${await response.text()}`
  })
