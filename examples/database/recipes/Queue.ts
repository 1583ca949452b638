/** Gives each job to one worker, and to another if the first does not finish in time. */
import { Client, Collection } from "distri"
import { Effect, Option, Schema } from "effect"
import * as assert from "node:assert/strict"

class Jobs extends Collection.make("jobs", {
  document: Schema.Struct({ _id: Schema.String, runAt: Schema.Date, attempts: Schema.Natural }),
  indexes: [{ name: "runAt", keys: ["runAt"] }]
}) {}

export const queue = Effect.gen(function* () {
  const jobs = (yield* Client).collection(Jobs)
  yield* jobs.create

  const offer = (id: string) =>
    jobs.update(id, { set: { attempts: 0 }, currentDate: { runAt: true } }, { upsert: true })
  const take = jobs.findOneAndUpdate(
    {},
    { inc: { attempts: 1 }, currentDate: { runAt: "5 minutes" } },
    { due: "runAt", sort: [["runAt", 1]], returning: "after" }
  )

  yield* offer("welcome-ada")
  const { document, rev } = Option.getOrThrow(yield* take)
  assert.ok(Option.isNone(yield* take)) // the job is hidden while its worker has it
  yield* jobs.delete(document._id, { ifRev: rev }) // fails if another worker has taken over
})
