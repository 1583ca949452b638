/** Calls the cloud until Ctrl-C, follows a query, and prints every second how that goes. */
import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Result, Stream } from "effect"
import { Greet, Me, Visits } from "./api.ts"

let [succeeded, failed, last, top] = [0, 0, "Waiting for the cloud.", ""]

const visit = Effect.fn(function* (name: string) {
  const client = yield* Client
  const result = yield* Effect.result(client.call(Greet, undefined).pipe(Me.as({ id: name })))
  if (Result.isSuccess(result)) succeeded++
  else failed++
  last = Result.getOrElse(result, ({ message }) => message)
  yield* Effect.sleep("50 millis")
})

const follow = Effect.gen(function* () {
  const client = yield* Client
  const results = client.live(Visits, undefined)
  yield* Stream.runForEach(results, ({ value: [first] }) =>
    Effect.sync(() => (top = first ? `${first.name} has ${first.visits} visits.` : ""))
  )
}).pipe(Effect.catch(() => Effect.sleep("1 second")))

const report = Effect.gen(function* () {
  yield* Effect.sleep("1 second")
  yield* Console.log(`${succeeded} succeeded, ${failed} failed: ${last} ${top}`)
})

const tasks = [visit("Earth"), visit("Mars"), visit("Venus"), follow, report]

Effect.forEach(tasks, (task) => Effect.forever(task), { concurrency: "unbounded" }).pipe(
  Effect.provide(Client.layer(DistriNode.clientSettings())),
  Effect.provide(DistriNode.layer),
  DistriNode.runMain
)
