/** Steps side by side: what a failure, a race or a signal does to its neighbours. */
import { Client, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Clock, Effect, Layer, Schema } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableDeferred } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import { Queue } from "../src/index.ts"
import {
  describeRun,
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

const payload = { id: "one" }
const Child = workflow("Child")
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)
const Verdict = DurableDeferred.make("verdict", { error: Schema.String })
const decline = DurableDeferred.tokenFromPayload(Verdict, { workflow: Flow, payload }).pipe(
  Effect.flatMap((token) => DurableDeferred.fail(Verdict, { token, error: "declined" }))
)
const verdict = DurableDeferred.await(Verdict)

/** Has its effect at once, and its result after `ms`. */
const call = (name: string, ms: number) =>
  Activity.make({ name, execute: Effect.andThen(write(name), Effect.sleep(ms)) })
const undoable = <A, E, R>(name: string, effect: Effect.Effect<A, E, R>) =>
  Flow.withCompensation(effect, () => step(`undo ${name}`))
const together = <const All extends ReadonlyArray<Effect.Effect<any, any, any>>>(...all: All) =>
  Effect.all(all, { concurrency: "unbounded", discard: true })
const race = (...effects: [Effect.Effect<void, string, any>, Effect.Effect<void, string, any>]) =>
  DurableDeferred.raceAll({ name: "race", success: Schema.Void, error: Schema.String, effects })

const start = Effect.fnUntraced(function* (
  body: Effect.Effect<unknown, string, any>,
  child: Effect.Effect<unknown, string, any> = Effect.void
) {
  const cloud = yield* makeCloud()
  const program = Layer.mergeAll(
    Till.toLayer({ Ring: () => Effect.void }),
    Flow.toLayer(() => Effect.asVoid(body)),
    Child.toLayer(() => Effect.asVoid(child))
  )
  yield* cloud.deploy(program)
  const id = yield* cloud.run(Flow.execute(payload, { discard: true }))
  yield* Effect.sleep("1 second")
  /** The error of the run, and all that it has written. */
  const outcome = Effect.all([Effect.flip(Flow.execute(payload)), written]).pipe(cloud.run)
  return { ...cloud, id, outcome, program }
})

for (const [what, branch] of [
  ["stored, in a later branch", undoable("book", call("book", 0))],
  ["under way", undoable("book", call("book", 5000))],
  ["under way, and shielded", undoable("book", Effect.uninterruptible(call("book", 5000)))],
  ["the winner of a race", race(undoable("book", call("book", 0)), nap(9000))],
  ["the loser of a race", race(undoable("book", call("book", 5000)), nap(100))]
] as const)
  simulated(`[WF77] a failure compensates a step that is ${what}`, () =>
    Effect.gen(function* () {
      const { logs, outcome, run } = yield* start(together(verdict, branch))
      yield* run(decline)
      assert.deepEqual(yield* outcome, ["declined", ["book", "undo book"]])
      assert.deepEqual(logs, [])
    })
  )

simulated("[WF77] compensations that are no steps run once, and in the opposite order", () =>
  Effect.gen(function* () {
    const undone: Array<string> = []
    const noted = (name: string) =>
      Flow.withCompensation(step(name), () => Effect.sync(() => void undone.push(name)))
    const steps = [noted("a"), race(noted("b"), nap(9000)), noted("c"), verdict]
    const { outcome, run } = yield* start(Effect.all(steps))
    yield* run(decline)
    yield* outcome
    assert.deepEqual(undone, ["c", "b", "a"])
  })
)

simulated("[WF77] a compensation from a race may sleep", () =>
  Effect.gen(function* () {
    const slow = Flow.withCompensation(step("book"), () =>
      Effect.andThen(nap(5000, "slow"), step("undo"))
    )
    const { outcome, run } = yield* start(Effect.andThen(race(slow, nap(9000)), verdict))
    yield* run(decline)
    assert.deepEqual(yield* outcome, ["declined", ["book", "undo"]])
  })
)

long(simulated)(
  "[WF77] an activity that a crash has cut short runs again before a stored failure",
  () =>
    Effect.gen(function* () {
      const body = together(verdict, undoable("book", call("book", 10_000)))
      const { crash, deploy, outcome, program, run } = yield* start(body)
      yield* run(decline)
      yield* crash
      yield* deploy(program)
      assert.deepEqual(yield* outcome, ["declined", ["book", "book", "undo book"]])
    })
)

simulated("[WF77] a branch that a caught failure has ended gets no further in a replay", () =>
  Effect.gen(function* () {
    const failing = Activity.make({ name: "no", error: Schema.String, execute: Effect.fail("no") })
    const caught = Effect.ignore(together(Effect.andThen(call("a", 200), step("b")), failing))
    const { outcome, run } = yield* start(Effect.andThen(caught, verdict))
    yield* run(decline)
    assert.deepEqual(yield* outcome, ["declined", ["a"]])
  })
)

long(simulated)(
  "[WF77] [WF124] an activity that never ends holds a failed run for 30 s, and is listed as failed",
  () =>
    Effect.gen(function* () {
      const { id, outcome, run } = yield* start(together(verdict, call("poll", 500_000)))
      yield* run(decline)
      const fromMs = yield* Clock.currentTimeMillis
      yield* outcome
      assert.closeTo((yield* Clock.currentTimeMillis) - fromMs, 30_000, 500)
      const poll = (yield* run(describeRun(id))).steps.find(({ name }) => name === "poll")
      assert.include(poll?.cause, "interrupted 30 s after its branch had ended")
    })
)

const failedCompensations = (id: string) =>
  Effect.map(describeRun(id), ({ steps }) =>
    steps.filter(({ kind, state }) => kind === "compensation" && state === "failed")
  )

simulated.each(["fails", "is cancelled"])(
  "[WF124] a step that a deploy has removed can be compensated later, if its run %s",
  Effect.fnUntraced(function* (ending) {
    const kept = undoable("kept", step("kept"))
    const { deploy, id, program, run } = yield* start(
      Effect.all([kept, undoable("old", step("old")), verdict])
    )
    yield* deploy(Flow.toLayer(() => Effect.andThen(kept, verdict)))
    yield* run(ending === "fails" ? decline : Flow.interrupt(id))
    yield* Effect.sleep("15 seconds")
    const [failed] = yield* run(failedCompensations(id))
    assert.include(failed?.cause, `no longer reaches its step "old"`)
    assert.deepEqual(yield* run(written), ["kept", "old", "undo kept"])
    if (ending === "fails") assert.equal(yield* Effect.flip(run(Flow.execute(payload))), "declined")
    yield* deploy(program)
    yield* run(
      Client.use((client) => client.call(SteerRun, { workflow: "Flow", id, action: "retry" }))
    )
    yield* run(untilState(id, ending === "fails" ? "failed" : "cancelled"))
    assert.deepEqual(yield* run(written), ["kept", "old", "undo kept", "undo old"])
  })
)

simulated("[WF77] signals that nobody awaits hide no compensation", () =>
  Effect.gen(function* () {
    const [Late, spares] = [DurableDeferred.make("late"), [..."abcdefghijklmnopqrst"]]
    const late = undoable("late", DurableDeferred.await(Late))
    const { logs, outcome, run } = yield* start(Effect.andThen(race(late, nap(9000)), verdict))
    for (const signal of [...spares.map((name) => DurableDeferred.make(name)), Late]) {
      const token = yield* run(
        DurableDeferred.tokenFromPayload(signal, { workflow: Flow, payload })
      )
      yield* run(DurableDeferred.succeed(signal, { token, value: undefined }))
    }
    yield* run(Effect.delay(decline, 1000))
    assert.deepEqual([yield* outcome, logs], [["declined", ["undo late"]], []])
  })
)

const reserve = (name: string, ms: number, undo = "put back") =>
  Flow.withCompensation(call(name, ms), () => step(undo))

for (const [what, body] of [
  ["in a row", Effect.all([reserve("a", 0), reserve("b", 0), verdict])],
  ["in a later branch", together(verdict, Effect.all([reserve("a", 0), reserve("b", 0)]))],
  [
    "before and in a branch",
    Effect.andThen(reserve("a", 0), together(verdict, reserve("b", 2000)))
  ],
  ["and its step", together(verdict, reserve("a", 0, "a"))]
] as const)
  simulated(`[WF16] [WF92] a compensation that reuses a name is shown as failed: ${what}`, () =>
    Effect.gen(function* () {
      const { id, logs, outcome, run } = yield* start(body)
      yield* run(decline)
      yield* Effect.exit(outcome)
      const { steps } = yield* run(describeRun(id))
      const failed = steps.filter(
        ({ kind, state }) => kind === "compensation" && state === "failed"
      )
      assert.deepEqual(
        failed.map(({ name }) => name),
        ["compensation of a"]
      )
      assert.include(failed[0]!.cause, "StepNameReused")
      assert.include(logs.join(), "StepNameReused")
    })
  )

simulated("[WF92] an activity that adds a compensation runs once, and holds the run", () =>
  Effect.gen(function* () {
    let calls = 0
    const execute = undoable(
      "a",
      Effect.sync(() => void calls++)
    )
    const inside = Activity.make({ name: "outer", execute })
    const { deploy, id, program, run } = yield* start(Effect.all([inside, step("later")]))
    for (let restarts = 0; restarts < 3; restarts++) {
      const { cause } = yield* run(untilState(id, "waiting"))
      assert.match(cause!, /the activity "outer" adds a compensation.* retry the run/)
      yield* Effect.andThen(deploy(program), Effect.sleep("3 seconds"))
    }
    assert.deepEqual([calls, yield* run(written)], [1, []])
    const client = yield* run(Effect.service(Client))
    yield* client.call(SteerRun, { workflow: "Flow", id, action: "retry" })
    yield* run(untilState(id, "completed"))
    assert.deepEqual([calls, yield* run(written)], [1, ["later"]])
  })
)

simulated("[WF92] a name that the compensations of a race share fails one of them", () =>
  Effect.gen(function* () {
    const body = Effect.andThen(race(reserve("a", 0), reserve("b", 500)), verdict)
    const { id, outcome, run } = yield* start(body)
    yield* run(decline)
    yield* Effect.exit(outcome)
    assert.include((yield* run(failedCompensations(id)))[0]?.cause, "StepNameReused")
  })
)

const Spare = DurableDeferred.make("spare")
class Mails extends Queue.make("mails", Schema.String) {}

simulated("[WF77] what follows a missed step does not happen", () =>
  Effect.gen(function* () {
    const ring = Effect.flatMap(Till.client, (till) => Effect.orDie(till("a").Ring(payload)))
    const next = together(
      Mails.offer("booked", payload),
      ring,
      step("next"),
      Child.execute(payload)
    )
    const branch = Effect.andThen(undoable("book", call("book", 5000)), next)
    const { outcome, run } = yield* start(together(verdict, branch))
    // The search for a signal that nobody awaits gives the branch time.
    const token = yield* run(DurableDeferred.tokenFromPayload(Spare, { workflow: Flow, payload }))
    yield* run(Effect.andThen(DurableDeferred.succeed(Spare, { token, value: undefined }), decline))
    assert.deepEqual(yield* outcome, ["declined", ["book", "undo book"]])
    const [runsAndMessages, , jobs] = yield* run(storedCounts)
    assert.deepEqual([runsAndMessages, jobs], [1, 0])
  })
)

const withChild = together(verdict, undoable("child", Child.execute(payload)))

long(simulated)("[WF78] a failed run lets its child end, and compensates it", () =>
  Effect.gen(function* () {
    const { outcome, run } = yield* start(withChild, call("ship", 5000))
    yield* run(decline)
    assert.deepEqual(yield* outcome, ["declined", ["ship", "undo child"]])
  })
)

simulated("[WF78] a failed run cancels a child that waits, and ends after its compensations", () =>
  Effect.gen(function* () {
    const slowly = Effect.andThen(nap(5000, "slow"), step("undo ship"))
    const child = Effect.andThen(
      Child.withCompensation(step("ship"), () => slowly),
      nap(500_000)
    )
    const { id, outcome, run } = yield* start(withChild, child)
    yield* run(decline)
    assert.deepEqual(yield* outcome, ["declined", ["ship", "undo ship"]])
    const retry = Client.use(({ call: send }) =>
      send(SteerRun, { workflow: "Flow", id, action: "retry" })
    )
    assert.include((yield* Effect.flip(run(retry))).message, "has undone its steps")
  })
)

long(simulated)("[WF78] a cancelled run compensates a child that completes all the same", () =>
  Effect.gen(function* () {
    const { id, run } = yield* start(withChild, call("ship", 5000))
    yield* run(Flow.interrupt(id))
    yield* run(untilState(id, "cancelled"))
    assert.deepEqual(yield* run(written), ["ship", "undo child"])
  })
)

for (const [what, wait] of [
  ["signal", Effect.ignore(verdict)],
  ["sleep", nap(1500)],
  ["signal in a race", race(Effect.ignore(verdict), nap(500_000))]
] as const)
  long(simulated)(`[WF79] a ${what} goes on beside an activity, which runs once`, () =>
    Effect.gen(function* () {
      const { id, run } = yield* start(
        together(Effect.andThen(wait, step("next")), call("label", 5000))
      )
      yield* run(decline)
      yield* Effect.sleep("1 second")
      assert.deepEqual(yield* run(written), ["label", "next"])
      yield* run(untilState(id, "completed"))
      assert.deepEqual(yield* run(written), ["label", "next"])
    })
  )
