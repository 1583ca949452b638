import { assert } from "@effect/vitest"
import { Effect, Exit, Layer, Schema } from "effect"
import { ClusterSchema } from "effect/cluster"
import { Activity, DurableDeferred } from "effect/workflow"
import { Isolation, inMutation } from "@distri/core/database/caller/internal/isolation"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Queue } from "../src/index.ts"
import { failureOf, Flow, makeCloud, nap, step, untilState, workflow, written } from "./runners.ts"

const Paid = DurableDeferred.make("paid", { success: Schema.String })

const pay = (id: string, value: string) =>
  Effect.flatMap(
    DurableDeferred.tokenFromPayload(Paid, { workflow: Flow, payload: { id } }),
    (token) => DurableDeferred.succeed(Paid, { token, value })
  )

const invoice = Flow.toLayer(({ id }) =>
  DurableDeferred.raceAll({
    name: "wait",
    success: Schema.String,
    error: Schema.Never,
    effects: [DurableDeferred.await(Paid), Effect.as(nap(5000), "overdue")]
  }).pipe(Effect.flatMap((status) => step("settle", `${id} ${status}`)))
)

simulated("[WF136] a signal to a run that has ended fails, unless it is a repeat", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(invoice)
    yield* run(Effect.andThen(pay("a", "card"), Flow.execute({ id: "a" })))
    yield* run(Flow.execute({ id: "b" }))
    yield* run(pay("a", "card"))
    assert.include(yield* failureOf(run(pay("a", "cash"))), "has got another value first")
    for (const _ of [1, 2]) assert.include(yield* failureOf(run(pay("b", "card"))), "has ended")
    assert.deepEqual(yield* run(written), ["a card", "b overdue"])
  })
)

long(simulated)("[WF136] of concurrent signals, only the one that wins succeeds", () =>
  Effect.gen(function* () {
    const { deploy, run, runners } = yield* makeCloud({ nodes: 3 })
    yield* deploy(invoice)
    yield* run(Flow.execute({ id: "a" }, { discard: true }))
    const exits = yield* Effect.forEach(
      runners,
      (runner, at) => Effect.exit(runner.run(pay("a", `${at}`))),
      { concurrency: 3 }
    )
    yield* run(untilState("a", "completed"))
    const winners = exits.flatMap((exit, at) => (Exit.isSuccess(exit) ? [`a ${at}`] : []))
    assert.deepEqual(yield* run(written), winners)
  })
)

simulated("[WF136] a late signal fails the transactional activity that sends it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Payer = workflow("Payer")
    const payer = Payer.toLayer(({ id }) =>
      Activity.make({ name: "pay", execute: pay(id, "card") }).annotate(
        ClusterSchema.WithTransaction,
        true
      )
    )
    yield* deploy(Layer.merge(invoice, payer))
    yield* run(Flow.execute({ id: "a" }))
    assert.include(yield* failureOf(run(Payer.execute({ id: "a" }))), "has ended")
  })
)

simulated("[WF136] a mutation is told to signal through a job, which works", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Payments = Queue.make("payments", Schema.String)
    yield* deploy(
      Layer.merge(
        invoice,
        Payments.consume((id) => pay(id, "card"))
      )
    )
    const enclosed = Effect.provideService(pay("a", "card"), Isolation, inMutation)
    assert.include(yield* failureOf(run(enclosed)), "offer a job whose handler sends the signal")
    yield* run(Effect.andThen(Payments.offer("a"), Flow.execute({ id: "a" })))
    assert.deepEqual(yield* run(written), ["a card"])
  })
)
