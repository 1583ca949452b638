/** Likely mistakes, of which a check warns without failing. */
import { App } from "@distri/app"
import { ClusterDistri, Queue } from "@distri/cluster"
import { Mutation } from "@distri/core"
import { Sim } from "@distri/simulation"
import { assert, it } from "@effect/vitest"
import { Cause, Console, Effect, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import type { WorkflowEngine, WorkflowInstance } from "effect/workflow/WorkflowEngine"

class Place extends Mutation.make("Place") {}
const Order = Workflow.make("Order", { payload: {}, idempotencyKey: () => "one" })

const charge = (execute: Effect.Effect<void>) => Activity.make({ name: "charge", execute })
const limited = <R>(effect: Effect.Effect<void, never, R>) =>
  Effect.ignore(Effect.timeout(effect, "1 minute"))

const warningsOf = (app: Parameters<typeof Sim.check>[0]) => {
  const lines: Array<string> = []
  const console = { ...globalThis.console, log: (line: string) => lines.push(line) }
  return Sim.check(app, { replay: { seed: 1, nodes: 1, steps: [{ call: "Place" }] } }).pipe(
    Effect.provideService(Console.Console, console),
    Effect.map(() => lines.filter((line) => line.startsWith("Warning: ")).join("\n"))
  )
}

it.effect("[WF105] a check fails on a timeout around an activity, and accepts one inside", () =>
  Effect.gen(function* () {
    const handlers = [Place.toLayer(() => Effect.asVoid(ClusterDistri.start(Order, {})))]
    const check = (body: Effect.Effect<void, never, WorkflowEngine | WorkflowInstance>) =>
      warningsOf(App.make({ api: [Place], handlers, workers: [Order.toLayer(() => body)] }))
    const failure = yield* Effect.flip(Effect.sandbox(check(limited(charge(Effect.void)))))
    assert.match(Cause.pretty(failure), /Order.*"charge".*raceAll/s)
    assert.equal(yield* check(charge(limited(Effect.sleep(1)))), "")
  })
)

it.effect("[AP4] a check warns of a queue without a consumer", () => {
  const Mails = Queue.make("mails", Schema.String)
  const handlers = [Place.toLayer(() => Effect.asVoid(Mails.offer("hello")))]
  const app = App.make({ api: [Place], handlers, workers: [Order.toLayer(() => Effect.void)] })
  return Effect.map(warningsOf(app), (text) => assert.match(text, /the queue mails only wait/))
})
