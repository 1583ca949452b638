import { Database } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Jobs } from "../src/storage/collections.ts"
import { hashOf } from "../src/storage/envelopes.ts"
import { Mails, untilJobs } from "./jobs.ts"
import { makeCloud } from "./runners.ts"

/** Stores a job as release 0.1.0 did. `later` has the fields that later releases add. */
const offerAsBefore = (name: string, id: string, element: string, later: object) => {
  const { collection } = Jobs
  const [_id, queue, item] = [hashOf(name, id), hashOf(name), JSON.stringify({ id, element })]
  const document = { _id, queue, name, item, state: "pending", attempts: 0, position: 1, run: null }
  return Database.use(({ documents }) =>
    documents.execute({
      _tag: "Batch",
      operations: [
        { _tag: "AddDocument", collection, document: { ...document, ...later } },
        { _tag: "UpdateDocument", collection, id: _id, currentDate: { at: 0 } }
      ]
    })
  )
}

simulated("[WF90] a job that 0.4.0 has stored keeps its key and its worker", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const keys: Array<string> = []
    yield* deploy(Mails.consume((_, job) => Effect.sync(() => void keys.push(job.idempotencyKey))))
    const later = { idempotencyKey: "key", claim: "c", worker: { claim: "c", process: "p" } }
    yield* run(offerAsBefore(Mails.queue, "first", "hello", later))
    yield* run(untilJobs("completed", 1))
    assert.deepEqual(keys, ["key"])
    assert.deepEqual(Schema.decodeSync(Jobs.document.fields.worker)(later.worker), later.worker)
  })
)
