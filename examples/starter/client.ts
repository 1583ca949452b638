/** Calls the cloud until Ctrl-C, and prints every second how many calls have succeeded and failed. */
import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Result } from "effect"
import { Greet } from "./api.ts"

let [succeeded, failed, last] = [0, 0, "waiting for the cloud"]

const visit = Effect.fn(function* (name: string) {
  const client = yield* Client
  const result = yield* Effect.result(client.call(Greet, { name }))
  if (Result.isSuccess(result)) succeeded++
  else failed++
  last = Result.getOrElse(result, ({ message }) => message)
  yield* Effect.sleep("50 millis")
})

const report = Effect.gen(function* () {
  yield* Effect.sleep("1 second")
  yield* Console.log(`${succeeded} succeeded, ${failed} failed: ${last}`)
})

const tasks = [visit("Earth"), visit("Mars"), visit("Venus"), report]

Effect.forEach(tasks, (task) => Effect.forever(task), { concurrency: "unbounded" }).pipe(
  Effect.provide(Client.layer(DistriNode.clientSettings())),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)
