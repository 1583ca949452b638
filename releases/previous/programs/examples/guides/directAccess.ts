import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Stream } from "effect"
import { Posts } from "./database.ts"

Effect.gen(function* () {
  const posts = (yield* Client).collection(Posts)
  yield* Stream.runForEach(posts.stream(), ({ document }) => Console.log(document.title))
}).pipe(
  Effect.provide(Client.layer({ ...DistriNode.clientSettings(), operator: true })),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)

export const watching = Effect.gen(function* () {
  const posts = (yield* Client).collection(Posts)
  const events = posts.watch({ filter: { author: "ada" }, from: "start" })
  yield* Stream.runForEach(events, (event) => Console.log(event.kind))
})
