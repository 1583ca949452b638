import { Client, Database, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Array, Effect, Layer, Option, Schema } from "effect"
import { PersistedQueue } from "effect/persistence"
import { Activity, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { eventually } from "./cloud.ts"
import {
  describeRun,
  failureOf,
  Flow,
  makeCloud,
  nap,
  storedCounts,
  summary,
  untilState,
  workflow
} from "./runners.ts"

/** Returns `size` characters, after a step that stores a kilobyte. */
const Echo = Workflow.make("Echo", {
  payload: { id: Schema.String, size: Schema.Int },
  success: Schema.String,
  error: Schema.String,
  idempotencyKey: ({ id }) => id
})
const ballast = (name: string, size = 1000) =>
  Activity.make({ name, success: Schema.String, execute: Effect.succeed("b".repeat(size)) })
const echo = (started: Array<string> = []) =>
  Echo.toLayer(
    Effect.fnUntraced(function* ({ id, size }) {
      started.push(id)
      yield* ballast("ballast")
      return id.startsWith("bad") ? yield* Effect.fail("no luck") : "x".repeat(size)
    })
  )
const runEchoes = (prefix: string, count: number) =>
  Effect.forEach(Array.range(1, count), (n) =>
    Effect.delay(Effect.exit(Echo.execute({ id: `${prefix}${n}`, size: 1 })), 100)
  )
const isShrunk = (id: string, name = "Echo") =>
  Effect.map(describeRun(id, name), (run) => run.isShrunk === true)
const steer = (action: "retry" | "delete", id: string, name = "Echo") =>
  Client.use(({ call }) => call(SteerRun, { workflow: name, id, action }))

long(simulated)(
  "[WF50] [WF76] the oldest completed runs shrink, and keep their key and their result",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options: { bytesMax: 50_000 } })
      const started: Array<string> = []
      yield* deploy(echo(started))
      const long = { id: "long", size: 3000 }
      yield* run(Effect.all([runEchoes("bad", 1), Echo.execute(long), runEchoes("ok", 40)]))
      assert.deepEqual(yield* run(Effect.forEach(["bad1", "ok1", "ok40"], (id) => isShrunk(id))), [
        false,
        true,
        false
      ])
      assert.deepInclude(yield* run(describeRun("ok1", "Echo")), {
        state: "completed",
        result: '"x"',
        stepCount: 0
      })
      assert.equal(yield* run(Echo.execute({ id: "ok1", size: 1 })), "x")
      const other = Echo.execute({ id: "ok1", size: 2 }, { discard: true })
      assert.include(yield* failureOf(run(other)), "has this key and another payload")
      assert.lengthOf(yield* run(Echo.execute(long)), 3000)
      const polled = yield* run(Effect.flatMap(Echo.executionId(long), (id) => Echo.poll(id)))
      assert.equal(Option.getOrThrow(polled)._tag, "Complete")
      assert.lengthOf(started, 42)
      assert.deepInclude((yield* run(summary)).workflows[0]!.runs, { completed: 41, failed: 1 })

      yield* deploy(echo(), { keepFinished: 1000 })
      yield* run(eventually(storedCounts, ([runs]) => runs === 1))
      assert.deepInclude((yield* run(summary)).workflows[0]!.runs, { completed: 0, failed: 1 })
    })
)

long(simulated)("[WF117] a failed run does not shrink, however short space is", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { bytesMax: 50_000 } })
    yield* deploy(echo())
    yield* run(Effect.andThen(runEchoes("ok", 1), runEchoes("bad", 38)))
    assert.isAbove((yield* run(summary)).space.bytes, 45_000)
    assert.deepEqual(yield* run(Effect.all([isShrunk("ok1"), isShrunk("bad1")])), [true, false])
    yield* run(steer("retry", "bad1"))
  })
)

long(simulated)("[WF50] a parent goes on with a shrunk child, and is deleted with it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { bytesMax: 20_000 } })
    const started: Array<string> = []
    const parent = Flow.toLayer(() =>
      Effect.all([Echo.execute({ id: "child", size: 1 }), nap(5000), ballast("last", 13_000)], {
        discard: true
      })
    )
    yield* deploy(Layer.merge(echo(started), parent))
    yield* run(Effect.andThen(Flow.execute({ id: "a" }, { discard: true }), runEchoes("ok", 12)))
    assert.isTrue(yield* run(isShrunk("child")))
    yield* run(eventually(isShrunk("a", "Flow"), Boolean))
    assert.lengthOf(started, 13)
    yield* run(steer("delete", "a", "Flow"))
    assert.equal((yield* run(Effect.flip(describeRun("child", "Echo"))))._tag, "WorkNotFound")
  })
)

long(simulated)("[WF10] [WF50] a journal of several pages shrinks, and is deleted", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const steps = Array.makeBy(1100, (n) => ballast(`${n}`, 1))
    const program = Flow.toLayer(() => Effect.all(steps, { concurrency: 100, discard: true }))
    yield* deploy(program)
    yield* run(Effect.all([Flow.execute({ id: "a" }), Flow.execute({ id: "b" })]))
    yield* run(steer("delete", "a", "Flow"))
    assert.deepEqual(yield* run(storedCounts), [1, 1100, 0])
    yield* deploy(program, { bytesMax: 100_000 })
    yield* run(eventually(storedCounts, ([runs, entries]) => runs === 1 && entries === 0))
  })
)

long(simulated)("[WF51] completed jobs without an id of their own make room", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { bytesMax: 10_000 } })
    yield* deploy(Layer.empty)
    const { offer, take } = yield* run(PersistedQueue.make({ name: "q", schema: Schema.Int }))
    const work = Effect.delay(take(Effect.succeed), 50)
    yield* Effect.andThen(offer(0, { id: "own" }), work)
    for (const n of Array.range(1, 60)) assert.equal(yield* Effect.andThen(offer(n), work), n)
    yield* offer(0, { id: "own" })
    assert.equal((yield* run(summary)).queues[0]!.jobs.pending, 0)
  })
)

simulated("[WF52] runs shrink for the room of the database too, and a warning says so", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud({ maxBytes: 50_000 })
    yield* deploy(echo())
    assert.isTrue((yield* run(runEchoes("ok", 40))).every(({ _tag }) => _tag === "Success"))
    assert.match(logs[0]!, /is 5\d % of the room that other data leaves.*set keepFinished/)
  })
)

long(simulated)("[WF53] children that stay hold up no deletion, and go with their parent", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ options: { keepFinished: 1000 } })
    const Child = workflow("Child")
    const children = Array.makeBy(1200, (n) => Child.execute({ id: `${n}` }, { discard: true }))
    const parent = Flow.toLayer(() =>
      Effect.andThen(Effect.all(children, { concurrency: 100 }), nap(20_000))
    )
    yield* deploy(
      Layer.mergeAll(
        parent,
        Child.toLayer(() => Effect.void)
      )
    )
    yield* run(
      Effect.andThen(Flow.execute({ id: "a" }, { discard: true }), untilState("a", "suspended"))
    )
    yield* Effect.sleep(3000)
    const reads = yield* run(countReads(Effect.sleep(3000)))
    assert.equal(reads, 0)
    yield* run(Effect.andThen(Child.execute({ id: "alone" }), Effect.sleep(1500)))
    assert.equal((yield* run(storedCounts))[0], 1201)
    yield* run(eventually(storedCounts, ([runs]) => runs === 0))
  })
)

/** How many runs the reads of pages return meanwhile. */
const countReads = (during: Effect.Effect<void>) =>
  Database.use(({ documents }) => {
    const { read } = documents
    let count = 0
    const counting: typeof read = (query, options) =>
      Effect.tap(read(query, options), ({ found }) =>
        Effect.sync(() => (count += query.collection.endsWith("-runs") ? found.length : 0))
      )
    Object.assign(documents, { read: counting })
    return Effect.map(during, () => count)
  })
