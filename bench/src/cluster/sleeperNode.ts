/** A node of `sleepers.ts`, which passes its `Settings` as JSON. It answers each `Order` with one message. */
import { Array, Effect, Layer, ManagedRuntime, Option, Schedule, Schema } from "effect"
import { Activity, DurableClock, Workflow } from "effect/workflow"
import { layer } from "./runner.ts"

/** Asks for its `Usage`, or for its live heap in bytes, or starts the runs with these ids and waits until they sleep. */
export type Order = "usage" | "heap" | { readonly first: number; readonly count: number }

export interface Usage {
  readonly cpuUs: number
  readonly residentBytes: number
}

const Remind = Workflow.make("Remind", {
  payload: { id: Schema.Number },
  idempotencyKey: ({ id }) => String(id)
})
const remind = Remind.toLayer(() =>
  Effect.andThen(
    Activity.make({ name: "first", execute: Effect.void }),
    DurableClock.sleep({ name: "wait", duration: "1 day" })
  )
)

/** A start that a busy cloud has not answered is repeated. */
const putToSleep = Effect.fnUntraced(
  function* (id: number) {
    const executionId = yield* Remind.execute({ id }, { discard: true })
    const schedule = Schedule.spaced("50 millis")
    yield* Effect.repeat(Remind.poll(executionId), { schedule, until: Option.isSome })
  },
  Effect.sandbox,
  Effect.retry({ times: 5 })
)

// Exits without a drain, which needs the other nodes.
process.on("SIGTERM", () => process.exit())
const runtime = ManagedRuntime.make(Layer.provideMerge(remind, layer(JSON.parse(process.argv[2]!))))

const answer = async (order: Order): Promise<Usage | number> => {
  if (order === "usage") {
    const { system, user } = process.cpuUsage()
    return { cpuUs: system + user, residentBytes: process.memoryUsage.rss() }
  }
  if (order === "heap") {
    gc!()
    const { arrayBuffers, heapUsed } = process.memoryUsage()
    return heapUsed + arrayBuffers
  }
  const ids = Array.makeBy(order.count, (index) => order.first + index)
  await runtime.runPromise(Effect.forEach(ids, putToSleep, { concurrency: 100, discard: true }))
  return order.count
}

await runtime.context()
process.on("message", async (order: Order) => process.send!(await answer(order)))
process.send!("ready")
