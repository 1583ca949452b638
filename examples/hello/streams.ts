/** Streams out of a node and into it, in one process. Run it from this folder: `npx -y pnpm@12 run streams` */
import { type CallError, Client, CloudNode, Service } from "distri"
import { App } from "distri/app"
import { DistriNode } from "distri/node"
import { Console, Effect, Schema, Stream } from "effect"

class Count extends Service.make("Count", {
  payload: Schema.Struct({ from: Schema.Int, to: Schema.Int }),
  success: Schema.Int,
  stream: true
}) {}

class Sum extends Service.make("Sum", {
  payload: Schema.Struct({ unit: Schema.String, numbers: Service.input(Schema.Int) }),
  success: Schema.String
}) {}

const count = Count.toLayer(({ from, to }) => Stream.range(from, to))

const sum = Sum.toLayer(
  Effect.fn(function* ({ numbers, unit }) {
    const total = yield* Stream.runSum(numbers)
    return `${total} ${unit}`
  })
)

const app = App.make({
  name: "streams",
  api: [Count, Sum],
  handlers: [count, sum]
})

const addUp = Effect.gen(function* () {
  const client = yield* Client
  const numbers = client.stream(Count, { from: 1, to: 100_000 })
  const total = yield* client.upload(Sum, { unit: "sheep", numbers })
  yield* Console.log(total)
})

const countFrom = (client: Client["Service"], from: number): Stream.Stream<number, CallError> =>
  client
    .stream(Count, { from, to: 100_000 })
    .pipe(Stream.catchTag("StreamBroken", ({ received }) => countFrom(client, from + received)))

const countItems = Effect.gen(function* () {
  const client = yield* Client
  const items = yield* Stream.runCount(countFrom(client, 1))
  yield* Console.log(`${items} items`)
})

const program = Effect.gen(function* () {
  const { address } = yield* CloudNode
  const calls = Effect.andThen(addUp, countItems)
  yield* Effect.provide(calls, Client.layer({ seeds: [address] }))
})

program.pipe(
  Effect.provide(app.node({ listen: "127.0.0.1:0" })),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)
