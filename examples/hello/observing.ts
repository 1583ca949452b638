/**
 * One trace through two nodes into a database write. Prints the metrics, and exports both to the collector
 * that the `OTEL_*` variables name: see docs/operating/observing.md.
 */
import { Client, CloudNode, Collection, Prometheus, Service } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer, Logger, Schema } from "effect"
import { FetchHttpClient } from "effect/http"
import { Otlp, OtlpExporter, OtlpSerialization } from "effect/observability"
import { RpcGroup } from "effect/rpc"
import { randomUUID } from "node:crypto"

// Without an instance id, the series of two processes overwrite each other in the collector.
const resource = { serviceName: "shop", attributes: { "service.instance.id": randomUUID() } }

const Telemetry = Otlp.layerFromConfig({ resource }).pipe(
  Layer.provide([OtlpSerialization.layerJson, FetchHttpClient.layer])
)

const Order = Schema.Struct({ item: Schema.String })
class Orders extends Collection.make("orders", {
  document: Schema.Struct({ _id: Schema.String, ...Order.fields })
}) {}
class Checkout extends Service.make("Checkout", { payload: Order }) {}

const Handler = Checkout.toLayer(
  Effect.fnUntraced(function* (order) {
    const client = yield* Client
    yield* Effect.orDie(client.collection(Orders).add(order))
  })
)

const listen = "127.0.0.1:0"
const Store = CloudNode.layer(RpcGroup.make(), { name: "store", listen })

/** A second node, which serves `Checkout`, and a client. */
const Front = Layer.unwrap(
  Effect.map(CloudNode, ({ address }) =>
    CloudNode.layer(RpcGroup.make(Checkout), { name: "front", listen, seeds: [address] }).pipe(
      Layer.provide(Handler),
      Layer.provideMerge(Client.layer({ seeds: [address], timeCalls: true }))
    )
  )
)

const program = Effect.gen(function* () {
  const client = yield* Client
  yield* client.collection(Orders).create
  const { address: node } = yield* CloudNode
  yield* client.call(Checkout, { item: "tea" }, { node }).pipe(Effect.withSpan("buy tea"))
  yield* Console.log(yield* Prometheus.text)
  // A node's metrics end with the node, and this program ends before the first periodic export.
  yield* (yield* OtlpExporter.Flusher).flush
})

const Main = Front.pipe(
  Layer.provide(Store),
  Layer.provide(DistriNode.layer),
  Layer.provideMerge(Telemetry)
)

DistriNode.runMain(
  program.pipe(Effect.provide(Main), Effect.provideService(Logger.LogToStderr, true))
)
