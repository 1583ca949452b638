/** Cancellations, resumptions and signals that meet a run in the middle of its work. */
import { Client, ListJobs, SteerJobs } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Effect, Exit, Fiber, Latch, Layer, Schedule, Schema, Tracer } from "effect"
import { Activity, DurableDeferred, DurableQueue, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { Queue, transact } from "../src/index.ts"
import {
  describeRun,
  failureOf,
  Flow,
  makeCloud,
  nap,
  step,
  untilState,
  workflow,
  written
} from "./runners.ts"

const payload = { id: "one" }
const Child = workflow("Child")

simulated("[WF61] a cancelled run cancels its children, but not a detached one", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const body = Effect.gen(function* () {
      yield* Child.execute({ id: "detached" }, { discard: true, detached: true })
      yield* Child.execute({ id: "started" }, { discard: true })
      yield* Child.execute({ id: "awaited" })
    })
    yield* deploy(
      Layer.merge(
        Flow.toLayer(() => body),
        Child.toLayer(() => nap(3_600_000))
      )
    )
    const id = yield* run(Flow.execute(payload, { discard: true }))
    yield* run(untilState(id, "suspended"))
    yield* run(Flow.interrupt(id))
    yield* Effect.sleep("1 second")
    const children = yield* Effect.forEach(["detached", "started", "awaited"], (name) =>
      run(Effect.flatMap(Child.executionId({ id: name }), (child) => describeRun(child, "Child")))
    )
    assert.deepStrictEqual(
      [yield* run(describeRun(id)), ...children].map(({ state }) => state),
      ["cancelled", "suspended", "cancelled", "cancelled"]
    )
  })
)

simulated("[WF62] a run that is resumed while it fails is tried once more", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Fragile = Flow.annotate(Workflow.SuspendOnFailure, true)
    const mayFail = yield* Latch.make()
    let tries = 0
    const execute = Effect.suspend(() => {
      tries++
      return Effect.andThen(mayFail.await, Effect.die("down"))
    })
    yield* deploy(Fragile.toLayer(() => Activity.make({ name: "call", execute })))
    const id = yield* run(Fragile.execute(payload, { discard: true }))
    yield* run(Fragile.resume(id))
    yield* mayFail.open
    yield* run(untilState(id, "suspended"))
    assert.strictEqual(tries, 2)
  })
)

simulated("[WF63] a caller is interrupted when its engine stops, and the run goes on", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const program = Flow.toLayer(() => nap(2000))
    yield* deploy(program)
    const caller = yield* Effect.forkChild(run(Flow.execute(payload)))
    yield* Effect.sleep("1 second")
    yield* deploy(program)
    assert.isTrue(Exit.hasInterrupts(yield* Effect.timeout(Fiber.await(caller), "5 seconds")))
    yield* run(Flow.execute(payload))
  })
)

simulated("[WF64] a race in which a branch signals its own failure fails once", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const schemas = { success: Schema.Void, error: Schema.String }
    const Verdict = DurableDeferred.make("Verdict", schemas)
    const refusal = DurableDeferred.into(Effect.delay(Effect.fail("refused"), 100), Verdict)
    const effects = [DurableDeferred.await(Verdict), refusal] as const
    yield* deploy(
      Flow.toLayer(() => DurableDeferred.raceAll({ name: "race", ...schemas, effects }))
    )
    const { reasons } = yield* Effect.flip(Effect.sandbox(run(Flow.execute(payload))))
    assert.deepStrictEqual(
      reasons.map((reason) => Cause.isFailReason(reason) && reason.error),
      ["refused"]
    )
  })
)

simulated("signals and sleeps have the spans of Effect's engines", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const names = new Set<string>()
    const tracer = Tracer.make({
      span: (options) => (names.add(options.name), new Tracer.NativeSpan(options))
    })
    const body = Effect.andThen(
      DurableDeferred.into(Effect.void, DurableDeferred.make("Go")),
      nap(10)
    )
    yield* deploy(
      Flow.toLayer(() => body.pipe(Effect.withTracer(tracer), Effect.withTracerEnabled(true)))
    )
    yield* run(Flow.execute(payload))
    for (const member of ["deferredDone", "deferredResult", "scheduleClock"])
      assert.include([...names], `WorkflowEngine.${member}`)
  })
)

simulated("[WF65] a run that has begun to compensate does not complete after a crash", () =>
  Effect.gen(function* () {
    const { crash, deploy, run } = yield* makeCloud()
    const isUndoing = yield* Latch.make()
    const undo = Effect.andThen(step("undo"), isUndoing.open)
    const program = Flow.toLayer(() =>
      Effect.andThen(
        Flow.withCompensation(step("do"), () => Effect.andThen(undo, Effect.sleep(500))),
        nap(2000)
      )
    )
    yield* deploy(program)
    const id = yield* run(Flow.execute(payload, { discard: true }))
    yield* run(untilState(id, "suspended"))
    yield* run(Flow.interrupt(id))
    yield* isUndoing.await
    yield* crash
    yield* Effect.sleep("5 seconds")
    yield* deploy(program)
    yield* Effect.exit(run(Flow.execute(payload)))
    assert.strictEqual((yield* run(describeRun(id))).state, "cancelled")
    assert.deepStrictEqual(yield* run(written), ["do", "undo"])
  })
)

simulated("[WF66] a node that waits for a long step to stop reports no workflow as missing", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const longStep = Activity.make({ name: "long", execute: Effect.sleep("4 seconds") })
    const program = Flow.toLayer(({ id }) => (id === "busy" ? longStep : nap(3000)))
    yield* deploy(program)
    for (const id of ["busy", "sleepy"]) yield* run(Flow.execute({ id }, { discard: true }))
    yield* Effect.sleep(100)
    yield* deploy(program)
    yield* run(Flow.execute({ id: "sleepy" }))
    assert.deepStrictEqual(logs, [])
  })
)

simulated("[WF67] a worker that has lost its job does not end the run that waits for it", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const Work = DurableQueue.make({ name: "work", payload: {}, idempotencyKey: () => "one" })
    let attempts = 0
    const worker = DurableQueue.worker(Work, () => {
      attempts++
      return Effect.delay(
        transact(() => Effect.void),
        500
      )
    })
    yield* deploy(
      Layer.merge(
        Flow.toLayer(() => DurableQueue.process(Work, {})),
        worker
      )
    )
    const caller = yield* Effect.forkChild(run(Flow.execute(payload)))
    yield* Effect.sleep(200)
    const { call } = yield* run(Client)
    const queue = "DurableQueue/work"
    const { jobs } = yield* call(ListJobs, { queue, state: "pending" })
    for (const action of ["cancel", "retry"] as const)
      yield* call(SteerJobs, { queue, id: jobs[0]!.id, action })
    yield* Fiber.join(caller)
    assert.strictEqual(attempts, 2)
  })
)

simulated(
  "[DA66] a retry makes a job due that waits for its next attempt, and no other pending job",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const Slow = Queue.make("slow", Schema.String, { retrySchedule: Schedule.spaced("1 hour") })
      let attempts = 0
      const attempt = () => (attempts++, Effect.delay(Effect.fail("down"), "2 seconds"))
      yield* deploy(Slow.consume(attempt))
      yield* run(Slow.offer("a", { id: "a" }))
      yield* run(Slow.offer("b", { id: "b", delay: "1 hour" }))
      yield* Effect.sleep("5 seconds")
      const { call } = yield* run(Client)
      const retry = (id: string) => call(SteerJobs, { queue: "slow", id, action: "retry" })
      assert.strictEqual(yield* retry("a"), 1)
      yield* Effect.sleep("1 second")
      for (const id of ["a", "b"]) assert.include(yield* failureOf(retry(id)), "waits for no retry")
      yield* Effect.sleep("5 seconds")
      const { jobs } = yield* call(ListJobs, { queue: "slow", state: "pending" })
      assert.deepEqual([attempts, jobs.find(({ id }) => id === "a")!.attempts], [2, 2])
    })
)
