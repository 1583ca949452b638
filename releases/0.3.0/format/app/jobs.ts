/** Two jobs with one key. The first withdraws itself, and while `isMaking` it then never ends. */
import { Mutation } from "distri"
import { Queue, transact } from "distri/cluster"
import { Effect, Schema } from "effect"
import { trace } from "./traces.ts"

class Reminders extends Queue.make("reminders", Schema.String) {}

export class Remind extends Mutation.make("Remind", {}) {}

export const remind = Remind.toLayer(function* () {
  for (const id of ["withdrawn", "next"]) yield* Reminders.offer(id, { id, key: "ticket" })
})

export const makeWorker = (isMaking: boolean) =>
  Reminders.consume(function* (id) {
    yield* transact("begin", function* () {
      yield* trace("reminders", `begin ${id}`)
      if (id === "withdrawn") yield* Reminders.withdraw(id)
    })
    if (isMaking) return yield* Effect.never
    yield* transact("end", function* () {
      yield* trace("reminders", `end ${id}`)
    })
  })
