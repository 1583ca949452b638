import { Database, db } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, type Layer, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import { Jobs } from "../src/storage/collections.ts"
import { read } from "../src/index.ts"
import { failureOf } from "./runners.ts"
import { Customers, Mails, start, until } from "./withMutations.ts"

const customers = db(Customers)
const emailOf = (id: string) => read(Effect.map(customers.getOrFail(id), ({ email }) => email))

onPostgres(simulated)(
  "[WF84] each attempt reads the current data, and the job stores none of it",
  () =>
    Effect.gen(function* () {
      const seen: Array<string> = []
      const { mutate, onNode } = yield* start((id) =>
        Effect.flatMap(
          emailOf(id),
          (email) => (seen.push(email), Effect.fail("the server is down"))
        )
      )
      yield* mutate(Effect.andThen(customers.add({ _id: "c", email: "old@x" }), Mails.offer("c")))
      yield* until(() => seen.includes("old@x"))
      yield* mutate(customers.update("c", { set: { email: "new@x" } }))
      yield* until(() => seen.includes("new@x"))
      const { collection } = Jobs
      const jobs = yield* onNode(Database.use(({ documents }) => documents.read({ collection })))
      assert.lengthOf(jobs.found, 1)
      assert.notInclude(JSON.stringify(jobs), "@x")
    })
)

const Flow = Workflow.make("Flow", {
  payload: { isInActivity: Schema.Boolean },
  success: Schema.String,
  idempotencyKey: ({ isInActivity }) => String(isInActivity)
})

onPostgres(long(simulated))(
  "[WF84] read runs in an activity, and is refused where it would mislead",
  () =>
    Effect.gen(function* () {
      const execute = Effect.orDie(emailOf("c"))
      const flow = Flow.toLayer(({ isInActivity }) =>
        isInActivity ? Activity.make({ name: "look", success: Schema.String, execute }) : execute
      )
      const { log, mutate, onNode } = yield* start(() => Effect.void, flow as Layer.Layer<never>)
      yield* mutate(customers.add({ _id: "c", email: "a@x" }))
      assert.equal(yield* onNode(Flow.execute({ isInActivity: true })), "a@x")
      const inBody = onNode(Flow.execute({ isInActivity: false }))
      assert.include(yield* failureOf(inBody), "call read inside an activity")
      yield* Effect.flip(mutate(execute))
      assert.include(log(), "read is refused inside a mutation, which can use db directly")
      const writing = onNode(read(customers.delete("c") as never))
      assert.include(yield* failureOf(writing), "only the handler of a Mutation has")
    })
)
