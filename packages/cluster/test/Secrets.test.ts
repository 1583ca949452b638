/** What an operator sees of the secrets in stored work. No field has a name that would give it away. */
import { Client, ListJobs, ListRuns } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Redacted, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, Workflow } from "effect/workflow"
import { eventually } from "./cloud.ts"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import { describeRun, makeCloud, summary } from "./runners.ts"

const Secret = Schema.Redacted(Schema.String)
const fields = { to: Schema.String, card: Secret }
const value = { to: "ada", card: Redacted.make("hunter2") }
const shown = '{"to":"ada","card":"***"}'

simulated("[WF93] the payload of a job is masked", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Charges = Queue.make("charges", Schema.Struct(fields))
    yield* deploy(Charges.consume(() => Effect.void))
    yield* run(Charges.offer(value, { delay: "1 hour" }))
    const { jobs } = yield* run(
      Client.use(({ call }) => call(ListJobs, { queue: "charges", state: "pending" }))
    )
    assert.equal(jobs[0]!.payload, shown)
  })
)

const tillOf = (payload: Schema.Struct.Fields) =>
  Entity.make("Till", [Rpc.make("Charge", { payload: payload as typeof fields })]).annotateRpcs(
    ClusterSchema.Persisted,
    true
  )

simulated("[WF93] the payload of a held message is masked, although it does not decode", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(tillOf({ ...fields, cents: Schema.Int }).toLayer({ Charge: () => Effect.void }))
    yield* (yield* run(tillOf(fields).client))("a").Charge(value, { discard: true })
    const { held } = yield* eventually(run(summary), ({ heldCount }) => heldCount === 1)
    assert.equal(held[0]!.payload, shown)
  })
)

simulated("[WF93] the results and errors of a run and its steps are masked", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Pay = Workflow.make("Pay", {
      payload: { id: Schema.String },
      success: Schema.Struct(fields),
      error: Schema.Struct(fields),
      idempotencyKey: ({ id }) => id
    })
    const execute = Effect.succeed(Redacted.make("swordfish"))
    yield* deploy(
      Pay.toLayer(
        Effect.fnUntraced(function* ({ id }) {
          const grant = yield* Activity.make({ name: "log in", success: Secret, execute })
          yield* transact("load", () => Effect.succeed(Redacted.make("sesame")), {
            success: Secret
          })
          if (id === "dies") return yield* Effect.die(`bad ${Redacted.value(grant)}`)
          return id === "fails" ? yield* Effect.fail(value) : value
        })
      )
    )
    for (const [id, expected] of Object.entries({
      succeeds: shown,
      fails: shown,
      dies: "bad ***"
    })) {
      yield* Effect.exit(run(Pay.execute({ id })))
      const { cause, result, steps } = yield* run(describeRun(id, "Pay"))
      assert.deepEqual(
        [result ?? cause, ...steps.map((step) => step.result)],
        [expected, '"***"', '"***"']
      )
    }
    const list = yield* run(Client.use(({ call }) => call(ListRuns, {})))
    assert.notMatch(JSON.stringify(list), /hunter2|swordfish/)
  })
)
