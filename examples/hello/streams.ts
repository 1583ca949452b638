/** Streams out of a node and into it, in one process. Run it from this folder: `npx -y pnpm@12 run streams` */
import { type CallError, Client, CloudNode, Service } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Layer, Schema, Stream } from "effect"
import { RpcGroup } from "effect/rpc"

class Count extends Service.make("Count", {
  payload: Schema.Struct({ from: Schema.Int, to: Schema.Int }),
  success: Schema.Int,
  stream: true
}) {}

class Sum extends Service.make("Sum", {
  payload: Schema.Struct({ unit: Schema.String, numbers: Service.input(Schema.Int) }),
  success: Schema.String
}) {}

const Handlers = Layer.merge(
  Count.toLayer(({ from, to }) => Stream.range(from, to)),
  Sum.toLayer(({ numbers, unit }) => Effect.map(Stream.runSum(numbers), (sum) => `${sum} ${unit}`))
)

const program = Effect.gen(function* () {
  const client = yield* Client
  const numbers = client.stream(Count, { from: 1, to: 100_000 })
  yield* Console.log(yield* client.upload(Sum, { unit: "sheep", numbers }))

  const countFrom = (from: number): Stream.Stream<number, CallError> =>
    client
      .stream(Count, { from, to: 100_000 })
      .pipe(Stream.catchTag("StreamBroken", ({ received }) => countFrom(from + received)))
  yield* Console.log(`${yield* Stream.runCount(countFrom(1))} items`)
})

const Node = CloudNode.layer(RpcGroup.make(Count, Sum), { listen: "127.0.0.1:0" })
const ClientOfNode = Layer.unwrap(
  Effect.map(CloudNode, ({ address }) => Client.layer({ seeds: [address] }))
)

DistriNode.runMain(
  Effect.provide(
    program,
    ClientOfNode.pipe(Layer.provide(Node), Layer.provide([Handlers, DistriNode.layer]))
  )
)
