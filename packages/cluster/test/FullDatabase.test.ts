import { Client, db, ListJobs, SummarizeWork } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Latch, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { checkpoint, Queue, transact } from "../src/index.ts"
import { eventually } from "./cloud.ts"
import { inJob, inWorkflow, type Work } from "./places.ts"
import { makeCloud, Notes, written } from "./runners.ts"

class Once extends Queue.make("once", Schema.String, { maxAttempts: 1 }) {}

const ballast = { _id: "ballast", text: "x".repeat(100_000) }
const addNote = db(Notes).add({ text: "later" })

for (const place of [inJob, inWorkflow])
  simulated(`[FL2] in a full database, ${place.name} commits a block that adds no data`, () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ maxBytes: 100_000 })
      const notes = (yield* run(Client)).collection(Notes)
      const counts: Array<number> = []
      const count = transact("count", () => db(Notes).count(), { success: Schema.Int })
      const work = Effect.andThen(notes.add(ballast), count)
      yield* deploy(place.layer(Effect.map(work, (each) => counts.push(each))))
      yield* run(place.start)
      yield* eventually(Effect.void, () => counts.length > 0)
      assert.deepEqual(counts, [1])
    })
  )

const writers: Array<[string, Work, typeof simulated, number]> = [
  ["transact", transact(() => Effect.asVoid(addNote)), simulated, 20],
  ["the client", Client.use((it) => it.collection(Notes).add({ text: "later" })), simulated, 20],
  // Longer than it waits for a database that does not answer.
  ["checkpoint", checkpoint(addNote), long(simulated), 330]
]

for (const [name, write, test, seconds] of writers)
  test(`[FL5] a job that writes with ${name} waits for room, says so, and uses no attempt`, () =>
    Effect.gen(function* () {
      const { deploy, logs, run } = yield* makeCloud({ maxBytes: 100_000 })
      const { call, collection } = yield* run(Client)
      const isFull = Latch.makeUnsafe()
      yield* deploy(Once.consume(() => Effect.andThen(isFull.await, write)) as never)
      for (const job of ["a", "b"]) yield* run(Once.offer(job))
      yield* collection(Notes).add(ballast)
      yield* Effect.andThen(isFull.open, Effect.sleep(seconds * 1000))

      const summary = Effect.map(call(SummarizeWork, undefined), ({ queues }) => queues[0]!)
      assert.isTrue((yield* summary).waitsForRoom)
      const [job] = (yield* call(ListJobs, { queue: "once", state: "waiting" })).jobs
      assert.deepInclude(job, { cause: "the database is full", waitsForRoom: true })
      assert.lengthOf(
        logs.filter((line) => line.includes("once")),
        Math.ceil(seconds / 60)
      )

      yield* collection(Notes).delete("ballast")
      yield* Effect.sleep("20 seconds")
      const after = yield* summary
      assert.deepEqual(after.jobs, { pending: 0, waiting: 0, completed: 2, failed: 0 })
      assert.isUndefined(after.waitsForRoom)
      assert.deepEqual(yield* run(written), ["later", "later"])
    }))
