import { Client, Service } from "distri"
import { App } from "distri/app"
import { DistriNode } from "distri/node"
import { Console, Effect, Schema } from "effect"

class Greet extends Service.make("Greet", {
  payload: Schema.String,
  success: Schema.String
}) {}

const greet = Greet.toLayer((name) => Effect.succeed(`Hello, ${name}`))

export const app = App.make({
  name: "greetings",
  api: [Greet],
  handlers: [greet]
})

const printGreeting = Effect.gen(function* () {
  const client = yield* Client
  const greeting = yield* client.call(Greet, "Ada")
  yield* Console.log(greeting)
})

export const program = printGreeting.pipe(
  Effect.provide(Client.layer({ seeds: ["127.0.0.1:7400"] })),
  Effect.provide(DistriNode.layer)
)
