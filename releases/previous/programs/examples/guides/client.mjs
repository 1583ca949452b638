import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Effect, Layer } from "effect"

const program = Effect.flatMap(Client, ({ sendData }) => sendData(Buffer.from('"hello"'), "Shout"))
const reply = await program.pipe(
  Effect.provide(Client.layer(DistriNode.clientSettings()).pipe(Layer.provide(DistriNode.layer))),
  Effect.runPromise
)
console.log(new TextDecoder().decode(reply))
