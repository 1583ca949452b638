import { Client, ListJobs, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Latch, Layer, Schedule, Schema } from "effect"
import { Activity, DurableQueue } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import { onPostgres } from "../../harness/tags.ts"
import { eventually } from "./cloud.ts"
import { describeRun, Flow, makeCloud, nap, untilState, workflow } from "./runners.ts"

class Tasks extends Queue.make("tasks", Schema.String, { retrySchedule: Schedule.spaced(4000) }) {}
const Charges = DurableQueue.make({
  name: "charges",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})

const note = (events: Array<string>) => (event: string) =>
  Effect.sync(() => void events.push(event))
const untilCount = (all: ReadonlyArray<string>, count: number) =>
  eventually(Effect.succeed(all), ({ length }) => length >= count)
const start = Flow.execute({ id: "a" }, { discard: true })
const cancel = Client.use(({ call }) =>
  call(SteerRun, { workflow: "Flow", id: "a", action: "cancel" })
)

onPostgres(simulated)(
  "[WF56] the jobs of a cancelled run and of its child never begin, but others do",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const Child = workflow("Child")
      const program = Layer.merge(
        Flow.toLayer(
          Effect.fnUntraced(function* () {
            yield* Flow.withCompensation(Tasks.offer("body", { id: "body" }), () =>
              Effect.asVoid(Tasks.offer("compensation", { id: "undo" }))
            )
            const inActivity = Effect.asVoid(Tasks.offer("activity", { delay: 1500 }))
            yield* Activity.make({ name: "activity", execute: inActivity })
            yield* transact("block", function* () {
              yield* Tasks.offer("block", { key: "line" })
            })
            yield* Tasks.offer("shared", { id: "shared" })
            yield* Child.execute({ id: "child" })
          })
        ),
        Child.toLayer((payload) => DurableQueue.process(Charges, payload))
      )
      yield* deploy(program)
      yield* run(Tasks.offer("shared", { id: "shared" }))
      yield* run(Effect.andThen(start, untilState("a", "suspended")))
      yield* run(Tasks.offer("next in line", { key: "line" }))
      assert.equal((yield* run(describeRun("a"))).stepCount, 3)
      yield* run(
        Effect.all([
          cancel,
          untilState("a", "cancelled"),
          untilState("child", "cancelled", "Child")
        ])
      )

      const events: Array<string> = []
      const charger = DurableQueue.worker(Charges, () => note(events)("charged"))
      yield* deploy(Layer.merge(Tasks.consume(note(events)), charger))
      yield* Effect.andThen(untilCount(events, 3), Effect.sleep(2000))
      assert.sameMembers(events, ["shared", "compensation", "next in line"])
    })
)

simulated("[WF56] a job that has begun ends its attempt, and gets no other", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const events: Array<string> = []
    const isCancelled = Latch.makeUnsafe()
    const worker = Tasks.consume(
      function* (task) {
        yield* note(events)(task)
        if (task !== "fails at once") yield* isCancelled.await
        if (task !== "succeeds") return yield* Effect.fail("no luck")
        yield* transact(function* () {
          yield* Tasks.offer("succeeds", { id: "follow-up", delay: "1 day" })
        })
      },
      { concurrency: 3 }
    )
    const tasks = ["fails at once", "fails later", "succeeds"]
    const offers = Effect.forEach(tasks, (task) => Tasks.offer(task, { id: task, key: task }))
    const flow = Flow.toLayer(() => Effect.andThen(offers, nap(3_600_000)))
    yield* deploy(Layer.merge(flow, worker))
    yield* run(
      Effect.all([
        start,
        untilCount(events, 3),
        Effect.sleep(200),
        cancel,
        untilState("a", "cancelled")
      ])
    )
    yield* Effect.andThen(isCancelled.open, Effect.sleep(5000))
    assert.sameMembers(events, tasks)
    const { call } = yield* run(Effect.service(Client))
    const { jobs } = yield* call(ListJobs, { queue: "tasks", state: "pending" })
    assert.deepEqual(
      jobs.map(({ id }) => id),
      ["follow-up"]
    )
  })
)

simulated("[WF56] a run that is cancelled during a step offers nothing after it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const events: Array<string> = []
    const isCancelled = Latch.makeUnsafe()
    const execute = Effect.andThen(note(events)("reserved"), isCancelled.await)
    const flow = Flow.toLayer(
      Effect.fnUntraced(function* () {
        const reserve = Activity.make({ name: "reserve", execute })
        yield* Flow.withCompensation(reserve, () => note(events)("released"))
        yield* Effect.andThen(Tasks.offer("charged", { id: "charge" }), Effect.sleep(300))
      })
    )
    yield* deploy(Layer.merge(flow, Tasks.consume(note(events))))
    yield* run(Effect.andThen(start, untilCount(events, 1)))
    yield* run(Effect.all([cancel, isCancelled.open, untilState("a", "cancelled")]))
    assert.deepEqual(events, ["reserved", "released"])
  })
)
