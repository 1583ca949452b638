import { Client, Database, SteerRun } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Clock, Effect, Exit, Latch, Layer, Schema, Tracer } from "effect"
import { Activity, DurableDeferred, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { ActiveMax } from "../src/workflows/sweeps.ts"
import * as Claim from "../src/workflows/pure/Claim.ts"
import { eventually } from "./cloud.ts"
import {
  Flow,
  makeCloud,
  nap,
  step,
  storedCounts,
  untilState,
  workflow,
  write,
  written
} from "./runners.ts"

const Child = workflow("Child")
const Answer = Workflow.make("Answer", {
  payload: { id: Schema.String },
  success: Schema.String,
  idempotencyKey: ({ id }) => id
})
const steer = (action: "cancel" | "retry") =>
  Client.use(({ call }) => call(SteerRun, { workflow: "Flow", id: "a", action }))
const start = (id: string) => Flow.execute({ id }, { discard: true })
const storedRuns = Database.use(({ documents }) =>
  Effect.map(documents.read({ collection: "distri--cluster-runs" }), ({ found }) =>
    found.map(({ document }) => document)
  )
)

long(simulated)(
  "[WF70] a run is one document and an entry for each step, on the node that starts it",
  () =>
    Effect.gen(function* () {
      const { run, runners } = yield* makeCloud({ nodes: 3 })
      const executedOn: Array<number> = []
      const programOf = (node: number) =>
        Flow.toLayer(() =>
          Effect.all([Effect.sync(() => executedOn.push(node)), step("one"), step("two")], {
            discard: true
          })
        )
      yield* Effect.forEach(runners, ({ deploy }, at) => deploy(programOf(at)), { concurrency: 3 })
      yield* Effect.sleep("3 seconds")
      const callers = [0, 1, 2, 2, 1, 0]
      for (const [id, at] of callers.entries())
        yield* runners[at]!.run(Flow.execute({ id: `${id}` }))
      assert.deepEqual(executedOn, callers)
      assert.deepEqual(yield* run(storedCounts), [6, 12, 0])
    })
)

const view = {
  nowMs: 100,
  lease: "mine",
  liveLeases: new Set(["mine", "live"]),
  self: "this",
  ownsShard: true,
  isReplaying: false
}
it.each([
  [true, { state: "running", claim: null }, {}],
  [false, { state: "running", claim: null }, { ownsShard: false }],
  [false, { state: "running", claim: "live/1" }, {}],
  [true, { state: "running", claim: "ended/1" }, {}],
  [false, { state: "running", claim: "ended/1" }, { ownsShard: false }],
  [true, { state: "running", claim: "mine/1" }, { ownsShard: false }],
  [false, { state: "running", claim: "mine/1" }, { isReplaying: true }],
  [true, { state: "suspended", claim: null, at: 100 }, {}],
  [false, { state: "suspended", claim: null, at: 101 }, {}],
  [true, { state: "waiting", claim: null, by: "another" }, {}],
  [false, { state: "waiting", claim: null, by: "this" }, {}],
  [false, { state: "set-aside", claim: null }, {}],
  [false, { state: "completed", claim: null }, {}]
])("[WF71] due is %s for the run %j, seen with %j", (isDue, run, seen) =>
  assert.strictEqual(Claim.isDue(run as never, { ...view, ...seen }), isDue)
)

simulated("[WF72] a run goes on in the trace of its caller, also after a sleep", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const traceId = Effect.map(Effect.orDie(Effect.currentSpan), (span) => span.traceId)
    const inStep = Activity.make({ name: "trace", success: Schema.String, execute: traceId })
    yield* deploy(Answer.toLayer(() => Effect.andThen(nap(1000), inStep)))
    const [ofCaller, ofRun] = yield* run(
      Effect.all([traceId, Answer.execute({ id: "a" })]).pipe(
        Effect.withSpan("caller"),
        Effect.withTracer(Tracer.make({ span: (options) => new Tracer.NativeSpan(options) }))
      )
    )
    assert.strictEqual(ofRun, ofCaller)
  })
)

const slow = Activity.make({ name: "slow", execute: Effect.sleep("1 hour") })
simulated.each([
  ["a longer sleep", nap(9000, "long")],
  ["an activity", slow]
] as const)("[WF73] a sleep wins its race with %s in time", ([, other]) =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const race = DurableDeferred.raceAll({
      name: "race",
      success: Schema.String,
      error: Schema.Never,
      effects: [Effect.as(other, "other"), Effect.as(nap(2000), "sleep")]
    })
    yield* deploy(Answer.toLayer(() => race))
    const startMs = yield* Clock.currentTimeMillis
    assert.strictEqual(yield* run(Answer.execute({ id: "a" })), "sleep")
    assert.closeTo((yield* Clock.currentTimeMillis) - startMs, 2100, 100)
  })
)

simulated("[WF73] the first signal of a name wins, also if it comes before its run", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Reply = DurableDeferred.make("Reply", { success: Schema.String })
    yield* deploy(Answer.toLayer(() => DurableDeferred.await(Reply)))
    const executionId = yield* Answer.executionId({ id: "a" })
    const token = DurableDeferred.tokenFromExecutionId(Reply, { workflow: Answer, executionId })
    for (const text of ["first", "second"])
      yield* Effect.exit(run(DurableDeferred.done(Reply, { token, exit: Exit.succeed(text) })))
    assert.strictEqual(yield* run(Answer.execute({ id: "a" })), "first")
  })
)

simulated("[WF74] a cancelled run starts no further child", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const busy = Activity.make({ name: "busy", execute: Effect.sleep(1000) })
    yield* deploy(
      Layer.merge(
        Flow.toLayer(({ id }) => Effect.andThen(busy, Child.execute({ id }))),
        Child.toLayer(() => step("child"))
      )
    )
    yield* run(Flow.execute({ id: "a" }, { discard: true }))
    yield* run(steer("cancel"))
    yield* run(untilState("a", "cancelled"))
    assert.lengthOf(yield* run(storedRuns), 1)
  })
)

simulated("[WF74] a child that has ended does not grow with the runs that share it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(
      Layer.merge(
        Flow.toLayer(() => Child.execute({ id: "shared" })),
        Child.toLayer(() => step("child"))
      )
    )
    for (const id of ["a", "b", "c"]) yield* run(Flow.execute({ id }))
    const child = (yield* run(storedRuns)).find((each) => each["workflow"] === "Child")!
    assert.lengthOf(child["parents"] as Array<string>, 1)
    assert.deepEqual(yield* run(written), ["child"])
  })
)

simulated(
  "[WF75] a node executes only so many runs at a time, and their children beside them",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      let [begun, ended] = [0, 0]
      const [gate, childDone] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      const body = Effect.fnUntraced(function* ({ id }: { readonly id: string }) {
        begun++
        yield* gate.await
        yield* id === "0" ? Child.execute({ id }) : childDone.await
        ended++
      })
      yield* deploy(
        Layer.merge(
          Flow.toLayer(body),
          Child.toLayer(() => Effect.asVoid(childDone.open))
        )
      )
      const ids = Array.from({ length: 50 }, (_, at) => `${at}`)
      yield* run(Effect.forEach(ids, start, { discard: true }))
      yield* Effect.sleep("2 seconds")
      assert.strictEqual(begun, 20)
      yield* gate.open
      yield* eventually(Effect.void, () => ended === ids.length)
    }).pipe(Effect.provideService(ActiveMax, 20))
)

simulated("[WF18] a compensation that has failed is logged, and a retry repeats only that", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    let isDown = true
    const execute = Effect.suspend(() => (isDown ? Effect.die("no bank") : write("refund")))
    const body = Effect.gen(function* () {
      yield* Flow.withCompensation(step("book"), () => step("unbook"))
      yield* Flow.withCompensation(step("pay"), () => Activity.make({ name: "refund", execute }))
      yield* isDown ? Effect.fail("undeliverable") : step("ship")
    })
    yield* deploy(Flow.toLayer(() => body))
    yield* run(Effect.exit(Flow.execute({ id: "a" })))
    assert.match(logs.join(), /has failed with a defect.*no bank/s)
    isDown = false
    yield* run(Effect.andThen(steer("retry"), untilState("a", "cancelled")))
    assert.deepEqual(yield* run(written), ["book", "pay", "refund", "unbook"])
  })
)
