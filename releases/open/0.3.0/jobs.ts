/** Two jobs with one key. The first was running, and had withdrawn itself. */
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import { same } from "../shared/assertions.ts"
import { trace, traceOf } from "../shared/traces.ts"

class Reminders extends Queue.make("reminders", Schema.String) {}

export const worker = Reminders.consume(function* (id) {
  yield* transact("begin", function* () {
    yield* trace("reminders", `begin ${id}`)
    if (id === "withdrawn") yield* Reminders.withdraw(id)
  })
  yield* transact("end", function* () {
    yield* trace("reminders", `end ${id}`)
  })
})

export const checkFinished = Effect.gen(function* () {
  same("the reminders", yield* traceOf("reminders", 3), [
    "begin withdrawn",
    "begin next",
    "end next"
  ])
})
