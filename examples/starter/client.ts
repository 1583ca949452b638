/** Calls the cloud until Ctrl-C, follows a query, and prints every second how that goes. */
import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Result, Stream } from "effect"
import { Greet, Visits } from "./api.ts"

let [succeeded, failed, last, visits] = [0, 0, "Waiting for the cloud.", 0]

const visit = Effect.fn(function* (name: string) {
  const client = yield* Client
  const result = yield* Effect.result(client.call(Greet, { name }))
  if (Result.isSuccess(result)) succeeded++
  else failed++
  last = Result.getOrElse(result, ({ message }) => message)
  yield* Effect.sleep("50 millis")
})

const follow = Effect.gen(function* () {
  const client = yield* Client
  const results = client.live(Visits, { name: "Earth" })
  yield* Stream.runForEach(results, ({ value }) => Effect.sync(() => (visits = value)))
}).pipe(Effect.catch(() => Effect.sleep("1 second")))

const report = Effect.gen(function* () {
  yield* Effect.sleep("1 second")
  yield* Console.log(
    `${succeeded} succeeded, ${failed} failed: ${last} Earth has ${visits} visits.`
  )
})

const tasks = [visit("Earth"), visit("Mars"), visit("Venus"), follow, report]

Effect.forEach(tasks, (task) => Effect.forever(task), { concurrency: "unbounded" }).pipe(
  Effect.provide(Client.layer(DistriNode.clientSettings())),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)
