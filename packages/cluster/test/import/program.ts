/**
 * The workflows of the runs in `stored/`. The id of an order selects its script. Do not rename or reorder the steps:
 * the stored runs have executed some of them.
 */
import { db } from "@distri/core"
import { Array, Effect, Latch, Layer, Schema } from "effect"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { transact } from "../../src/index.ts"
import { Approval, makeSteps, Order } from "../orders.ts"
import { Flow, nap, Notes, step } from "../runners.ts"

const Mails = DurableQueue.make({
  name: "mails",
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})

const approval = DurableDeferred.await(Approval)
const napMs = 20_000

const race = DurableDeferred.raceAll({
  name: "race",
  success: Schema.String,
  error: Schema.Never,
  effects: [Effect.as(approval, "signal"), Effect.as(nap(100), "sleep")]
})

const block = transact("block", function* () {
  yield* db(Notes).add({ text: "block" })
})

/** `starts` has each start of a counted activity. The slow activities and the job end when `mayEnd` is open. */
export const makeProgram = () => {
  const { count, starts } = makeSteps()
  const mayEnd = Latch.makeUnsafe(true)
  const bank = { isUp: false }
  const charge = Activity.make({
    name: "charge",
    error: Schema.String,
    execute: Effect.suspend(() => (bank.isUp ? Effect.void : Effect.fail("no money")))
  })
  const parts = Array.makeBy(40, (at) =>
    Activity.make({
      name: `part ${at}`,
      success: Schema.String,
      execute: Effect.sync(() => (starts.push(`part ${at}`), `${at}`.padEnd(20_000)))
    })
  )
  const scripts: Record<string, Effect.Effect<unknown, string, any>> = {
    sleep: nap(napMs),
    signal: approval,
    early: Effect.andThen(count("wait", mayEnd.await), approval),
    child: Flow.execute({ id: "child" }),
    job: DurableQueue.process(Mails, { id: "job" }),
    step: count("slow", mayEnd.await),
    race: Effect.tap(race, approval),
    writes: Effect.all([block, step("write"), approval]).pipe(Effect.asVoid),
    cancelling: Order.withCompensation(step("reserve"), () => step("release")).pipe(
      Effect.andThen(approval)
    ),
    parts: Effect.all([Effect.all(parts, { concurrency: 40 }), approval]).pipe(
      Effect.map(([results]) => new Set(results).size)
    ),
    short: Effect.succeed("receipt"),
    long: Effect.succeed("é".repeat(5000)),
    failed: charge,
    died: Effect.die("a bug"),
    cancelled: approval,
    poison: count("poison", Effect.sleep("1 hour"))
  }
  const body = ({ id }: { readonly id: string }) =>
    Effect.all([count(`before ${id}`), scripts[id] ?? approval, count(`after ${id}`)]).pipe(
      Effect.map(([, result]) => String(result ?? ""))
    )
  const others = Layer.merge(
    Flow.toLayer(() =>
      Effect.all([step("pack"), nap(100), count("ship", mayEnd.await)], { discard: true })
    ),
    DurableQueue.worker(Mails, () => Effect.as(mayEnd.await, "sent"))
  )
  return {
    starts,
    mayEnd,
    bank,
    layer: Layer.merge(Order.toLayer(body), others) as Layer.Layer<never>,
    suspendingOnFailure: Order.annotate(Workflow.SuspendOnFailure, true).toLayer(
      body
    ) as Layer.Layer<never>
  }
}
