/** Timeouts and races in the body of a workflow, whose outcome the journal does not store. */
import { assert } from "@effect/vitest"
import { Effect, Fiber, FiberSet, Layer, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, DurableQueue } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { ClusterDistri } from "../src/index.ts"
import { Flow, makeCloud, nap, step, workflow, written } from "./runners.ts"

const Child = workflow("Child")
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)
const ring = Effect.flatMap(Till.client, (till) => till("a").Ring({ id: "a" }))
const Labels = DurableQueue.make({
  name: "labels",
  payload: { id: Schema.String },
  idempotencyKey: ({ id }) => id
})
const paid = DurableDeferred.await(DurableDeferred.make("paid"))
const call = (name: string, ms = 100) => Activity.make({ name, execute: Effect.sleep(ms) })
const together = (...all: Array<Body>) => Effect.all(all, { concurrency: "unbounded" })
const durableRace = (
  ...effects: [Effect.Effect<void, never, any>, Effect.Effect<void, never, any>]
) => DurableDeferred.raceAll({ name: "first", success: Schema.Void, error: Schema.Never, effects })
const inCompensation = (undo: Body) =>
  Effect.andThen(
    Flow.withCompensation(Effect.void, () => Effect.ignore(undo)),
    Effect.fail("declined")
  )

type Body = Effect.Effect<unknown, unknown, any>

/** Starts two runs, and gives them 2 s. */
const start = Effect.fnUntraced(function* (body: Body) {
  const cloud = yield* makeCloud()
  const program = Layer.mergeAll(
    Flow.toLayer(() => Effect.asVoid(Effect.mapError(body, String))),
    Child.toLayer(() => call("ship")),
    Till.toLayer({ Ring: () => Effect.void })
  )
  yield* cloud.deploy(program)
  const ids = yield* cloud.run(
    Effect.forEach(["a", "b"], (id) => Flow.execute({ id }, { discard: true }))
  )
  yield* Effect.sleep("2 seconds")
  const reports = () => cloud.logs.filter((line) => line.includes("timeout or race"))
  return { ...cloud, ids, program, reports }
})

long(simulated)("[WF105] a timeout that a replay does not repeat is reported once", () =>
  Effect.gen(function* () {
    const { reports, run } = yield* start(
      Effect.gen(function* () {
        const quote = yield* Effect.timeoutOption(call("quote", 3000), 2000)
        yield* step(quote._tag === "Some" ? "accept" : "give up")
        yield* Effect.andThen(call("wait"), nap(3000))
      })
    )
    yield* Effect.sleep("8 seconds")
    assert.includeMembers(yield* run(written), ["accept", "give up"])
    assert.deepEqual(reports(), [
      `the workflow Flow awaits the step "quote" inside a timeout or race whose outcome is not stored, so a replay may take a different path; move Effect.timeout or Effect.race into an activity, or use DurableDeferred.raceAll with a DurableClock.sleep as the timeout`
    ])
  })
)

for (const [what, body, ...names] of [
  ["a timeout that does not fire", Effect.timeout(call("a"), 9000), `the step "a"`],
  ["a race", Effect.race(call("a"), call("b", 500)), `the step "a"`, `the step "b"`],
  ["a signal", Effect.timeout(paid, 9000), `the signal "paid"`],
  ["a sleep", Effect.raceFirst(nap(9000), Effect.never), `the sleep "nap"`],
  ["a child", Effect.timeout(Child.execute({ id: "c" }), 9000), "the child workflow Child"],
  ["a message", Effect.timeout(ring, 9000), "the message Till.Ring"],
  ["a job", Effect.timeout(DurableQueue.process(Labels, { id: "a" }), 9000), `the queue "labels"`],
  ["a nested branch", Effect.timeout(together(call("a"), Effect.void), 9000), `the step "a"`],
  ["a durable race", Effect.timeout(durableRace(call("a"), nap(9000)), 9000), `the race "first"`],
  ["a compensation", inCompensation(Effect.timeout(call("a"), 9000)), `the step "a"`]
] as const)
  simulated(`[WF105] an unrecorded race is reported: ${what}`, () =>
    Effect.gen(function* () {
      const { reports } = yield* start(body)
      const awaited = reports().map((line) => /Flow awaits (.*) inside/.exec(line)![1])
      assert.sameMembers(awaited, names)
    })
  )

const timed = Effect.ignore(Effect.timeout(Effect.andThen(ring, call("inner", 900)), 500))
const inFiberSet = Effect.flatMap(FiberSet.makeRuntime<any>(), (fork) =>
  Fiber.join(fork(call("a")))
)
const stream = Stream.flatMap(Stream.make("a", "b", "c"), (id) => Stream.fromEffect(call(id)), {
  concurrency: 2
})

for (const [what, body] of [
  ["a timeout inside an activity", Activity.make({ name: "outer", execute: timed })],
  ["a durable race", Effect.andThen(durableRace(call("a", 500), nap(100)), call("b"))],
  ["a race of activities", Activity.raceAll("first", [call("a"), call("b", 500)])],
  ["a branch that fails", together(call("a", 500), Effect.delay(Effect.fail("no"), 100))],
  ["a step after a timeout", Effect.andThen(Effect.timeout(Effect.sleep(1), 900), call("a"))],
  ["a step beside a timeout", together(Effect.timeout(Effect.sleep(500), 900), call("a"))],
  ["a root fiber", inFiberSet],
  ["a concurrent stream", Stream.runDrain(stream)],
  ["ClusterDistri.provide", ClusterDistri.provide(call("a"))]
] as const)
  simulated(`[WF105] a correct body is not reported: ${what}`, () =>
    Effect.gen(function* () {
      assert.deepEqual((yield* start(body)).reports(), [])
    })
  )

long(simulated)("[WF105] suspension, cancellation, a stop and a lost lease are not reported", () =>
  Effect.gen(function* () {
    const { crash, deploy, ids, program, reports, run } = yield* start(
      Effect.andThen(
        together(call("a", 9000), call("b", 9000), nap(500)),
        together(paid, nap(1e6, "long"))
      )
    )
    yield* Effect.andThen(crash, Effect.sleep("4 seconds"))
    yield* Effect.andThen(deploy(program), Effect.sleep("4 seconds"))
    yield* Effect.andThen(deploy(program), Effect.sleep("12 seconds"))
    yield* run(Flow.interrupt(ids[0]!))
    yield* Effect.sleep("1 second")
    assert.deepEqual(reports(), [])
  })
)
