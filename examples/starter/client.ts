/** Calls the cloud until Ctrl-C, follows a query, and prints every second how that goes. */
import { Client } from "distri"
import { DistriNode } from "distri/node"
import { Console, Effect, Result, Stream } from "effect"
import { Greet, Visits } from "./api.ts"
import { connectAs } from "./connect.ts"

let succeeded = 0
let failed = 0
let last = "Waiting for the cloud."
let top = ""

const visit = Effect.gen(function* () {
  const client = yield* Client
  const result = yield* Effect.result(client.call(Greet, undefined))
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

const tasks = [visit, visit, visit, follow, report]

Effect.forEach(tasks, (task) => Effect.forever(task), { concurrency: "unbounded" }).pipe(
  Effect.provide(await connectAs("Earth")),
  DistriNode.runMain
)
