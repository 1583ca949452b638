/** What a replay would repeat, or decide differently, in the body of a workflow. */
import { Client, SteerRun, SummarizeWork } from "@distri/core"
import { assert } from "@effect/vitest"
import { Effect, Fiber, FiberSet, Layer, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred, DurableQueue } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { ClusterDistri, Queue } from "../src/index.ts"
import {
  describeRun,
  Flow,
  makeCloud,
  nap,
  step,
  untilState,
  workflow,
  write,
  written
} from "./runners.ts"

const Child = workflow("Child")
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id }),
  Rpc.make("Open")
]).annotateRpcs(ClusterSchema.Persisted, true)
const ring = Effect.flatMap(Till.client, (till) => till("a").Ring({ id: "a" }))
const open = Effect.flatMap(Till.client, (till) => till("a").Open())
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

const programOf = (body: Body) =>
  Layer.mergeAll(
    Flow.toLayer(() => Effect.asVoid(Effect.mapError(body, String))),
    Child.toLayer(() => call("ship")),
    Till.toLayer({ Ring: () => Effect.void, Open: () => write("opened") })
  )

/** Starts two runs, and gives them 2 s. */
const start = Effect.fnUntraced(function* (body: Body) {
  const cloud = yield* makeCloud()
  const program = programOf(body)
  yield* cloud.deploy(program)
  const ids = yield* cloud.run(
    Effect.forEach(["a", "b"], (id) => Flow.execute({ id }, { discard: true }))
  )
  yield* Effect.sleep("2 seconds")
  const reports = () => cloud.logs.filter((line) => line.includes("timeout or race"))
  return { ...cloud, ids, program, reports }
})

class Mails extends Queue.make("mails", Schema.String) {}
const askNode = Client.use(({ call }) => call(SummarizeWork, undefined))

for (const [what, mistake, cause] of [
  ["a timeout", Effect.timeout(step("quote"), 9000), /the step "quote" inside a timeout/],
  ["a message without a key", open, /send the message Till.Open again; .* primaryKey/],
  ["a write", write("bare"), /call ClusterDistri.write again; write in a step/],
  ["a call", askNode, /use the Client again; make the call in an activity/],
  ["a defect that is caught", Effect.ignoreCause(open), /send the message Till.Open again/]
] as const)
  simulated(`[WF105] [WF120] a run is held until a release fixes its body: ${what}`, () =>
    Effect.gen(function* () {
      const pay = Flow.withCompensation(step("pay"), () => step("refund"))
      const bodyWith = (middle: Body) => Effect.all([pay, middle, step("ship")])
      const { deploy, ids, run } = yield* start(bodyWith(mistake))
      for (const id of ids) assert.match((yield* run(untilState(id, "waiting"))).cause!, cause)
      assert.deepEqual(yield* run(written), ["pay", "pay"])
      const inActivity = Activity.make({
        name: "all",
        execute: Effect.ignore(Effect.all([open, askNode])) as Effect.Effect<void>
      })
      yield* deploy(programOf(bodyWith(inActivity)))
      for (const id of ids) yield* run(untilState(id, "completed"))
      assert.deepEqual(yield* run(written), ["opened", "opened", "pay", "pay", "ship", "ship"])
    })
  )

simulated("[WF120] a compensation may use the Client, write, and send any message", () =>
  Effect.gen(function* () {
    const { ids, run } = yield* start(inCompensation(Effect.all([askNode, open, write("refund")])))
    for (const id of ids) assert.equal((yield* run(describeRun(id))).state, "failed")
    assert.includeMembers([...(yield* run(written))], ["opened", "refund"])
  })
)

simulated("[WF68] [WF120] a compensation does not write while an earlier one waits", () =>
  Effect.gen(function* () {
    const last = Flow.withCompensation(Effect.void, () => write("refund"))
    const { run } = yield* start(Effect.andThen(last, inCompensation(paid)))
    assert.deepEqual(yield* run(written), [])
  })
)

simulated("[WF83] a replay repeats an offer, and a run is held whose id another run has used", () =>
  Effect.gen(function* () {
    let count = 0
    const offer = Effect.suspend(() => Mails.offer(`${count++}`, { id: "shared" }))
    const { ids, run } = yield* start(Effect.andThen(offer, nap(500)))
    const runs = yield* run(Effect.forEach(ids, (id) => describeRun(id)))
    assert.sameMembers(
      runs.map(({ state }) => state),
      ["completed", "waiting"]
    )
  })
)

for (const [what, body, name] of [
  ["a timeout that does not fire", Effect.timeout(call("a"), 9000), `the step "a"`],
  ["a race", Effect.race(call("a"), call("b", 500)), `the step "a"`],
  ["a signal", Effect.timeout(paid, 9000), `the signal "paid"`],
  ["a sleep", Effect.raceFirst(nap(9000), Effect.never), `the sleep "nap"`],
  ["a child", Effect.timeout(Child.execute({ id: "c" }), 9000), "the child workflow Child"],
  ["a message", Effect.timeout(ring, 9000), "the message Till.Ring"],
  ["a job", Effect.timeout(DurableQueue.process(Labels, { id: "a" }), 9000), `the queue "labels"`],
  ["a nested branch", Effect.timeout(together(call("a"), Effect.void), 9000), `the step "a"`],
  ["a durable race", Effect.timeout(durableRace(call("a"), nap(9000)), 9000), `the race "first"`]
] as const)
  simulated(`[WF105] an unrecorded race is refused: ${what}`, () =>
    Effect.gen(function* () {
      const { reports } = yield* start(body)
      const awaited = reports().map((line) => /it awaits (.*) inside/.exec(line)![1])
      assert.deepEqual(awaited, [name])
    })
  )

simulated("[WF124] a compensation with an unrecorded race fails, and the others run", () =>
  Effect.gen(function* () {
    const last = Flow.withCompensation(step("pay"), () => step("refund"))
    const bodyWith = (undo: Body) => Effect.andThen(last, inCompensation(undo))
    const { deploy, ids, run } = yield* start(bodyWith(Effect.race(step("undo"), Effect.never)))
    const id = ids[0]!
    const { state, steps } = yield* run(describeRun(id))
    assert.equal(state, "failed")
    assert.include(steps.map(({ cause }) => cause).join(), `the step "undo" inside a timeout`)
    assert.deepEqual(yield* run(written), ["pay", "pay", "refund", "refund"])
    yield* deploy(programOf(bodyWith(step("undo"))))
    yield* run(
      Client.use((client) => client.call(SteerRun, { workflow: "Flow", id, action: "retry" }))
    )
    yield* run(untilState(id, "failed"))
    assert.deepEqual(yield* run(written), ["pay", "pay", "refund", "refund", "undo"])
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
  simulated(`[WF105] a correct body is not refused: ${what}`, () =>
    Effect.gen(function* () {
      assert.deepEqual((yield* start(body)).reports(), [])
    })
  )

long(simulated)("[WF105] suspension, cancellation, a stop and a lost lease are not refused", () =>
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
