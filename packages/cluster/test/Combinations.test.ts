/** The guards of workflows, where they meet each other and the rarer features of Effect. */
import { Client, Database, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Effect, Exit, Layer, Schedule, Schema, Stream } from "effect"
import { ClusterSchema, Entity } from "effect/cluster"
import { Rpc } from "effect/rpc"
import { Activity, DurableClock, DurableDeferred, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
import { long } from "../../harness/tags.ts"
import type { ClusterDistri } from "../src/index.ts"
import { eventually } from "./cloud.ts"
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
const steer = (action: "retry" | "delete" | "cancel", name = "Flow", id = "a") =>
  Client.use(({ call }) => call(SteerRun, { workflow: name, id, action }))
const outcome = <A, E, R>(effect: Effect.Effect<A, E, R>, ms = 15_000) =>
  Effect.map(Effect.exit(Effect.timeout(effect, ms)), (exit) =>
    Exit.isSuccess(exit) ? "ok" : Cause.pretty(exit.cause).slice(0, 300)
  )
const Till = Entity.make("Till", [
  Rpc.make("Ring", { payload: { id: Schema.String }, primaryKey: ({ id }) => id })
]).annotateRpcs(ClusterSchema.Persisted, true)

simulated("[WF18] a run that is deleted and started again at once is shown as ended", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Flow.toLayer(() => Effect.void))
    yield* run(Flow.execute({ id: "a" }))
    yield* run(steer("delete"))
    yield* run(Flow.execute({ id: "a" }))
    yield* Effect.sleep(2000)
    assert.equal((yield* run(describeRun("a"))).state, "completed")
  })
)

simulated.each(["short sleep", "activity", "child", "message"])(
  "[WF4] a transactional activity is refused a wait that only its commit could end: %s",
  (kind) =>
    Effect.gen(function* () {
      const { deploy, run, logs } = yield* makeCloud()
      const inner: Record<string, Effect.Effect<unknown, unknown, any>> = {
        "short sleep": DurableClock.sleep({ name: "nap", duration: 500 }),
        activity: Activity.make({ name: "inner", execute: Effect.void }),
        child: Child.execute({ id: "a" }),
        message: Effect.flatMap(Till.client, (till) => till("one").Ring({ id: "a" }))
      }
      const execute = Effect.andThen(write("pay"), Effect.asVoid(Effect.orDie(inner[kind]!)))
      yield* deploy(
        Layer.mergeAll(
          Flow.toLayer(() =>
            Activity.make({ name: "pay", execute }).annotate(ClusterSchema.WithTransaction, true)
          ),
          Child.toLayer(() => Effect.void),
          Till.toLayer({ Ring: () => Effect.void })
        ) as never
      )
      const result = yield* outcome(run(Flow.execute({ id: "a" })))
      assert.deepEqual(yield* run(written), [])
      assert.match(result + logs.join(), /between two activities|discard/)
    })
)

const repeatedStep = (kind: string) => (item: string) =>
  kind === "raceAll"
    ? Activity.raceAll("quote", [step(`x/${item}`), step(`y/${item}`)])
    : DurableDeferred.into(step("pay", item), DurableDeferred.make(`paid/${item}`))

simulated.each(["raceAll", "into"])(
  "[WF16] a name is not used twice in or for a race: %s",
  (kind) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      yield* deploy(
        Flow.toLayer(() => Effect.forEach(["1", "2"], repeatedStep(kind), { discard: true }))
      )
      assert.match(yield* outcome(run(Flow.execute({ id: "a" }))), /StepNameReused/)
    })
)

simulated("[WF7] after a crash, a full database does not stop deliveries", () =>
  Effect.gen(function* () {
    const { crash, deploy, run, logs } = yield* makeCloud({ maxBytes: 20_000 })
    let started = 0
    yield* deploy(
      Till.toLayer({ Ring: () => Effect.suspend(() => (started++, Effect.sleep(2000))) })
    )
    yield* (yield* run(Till.client))("one").Ring({ id: "a" }, { discard: true })
    yield* eventually(Effect.void, () => started > 0)
    yield* run(
      Database.use(({ documents }) =>
        documents.execute({
          _tag: "AddDocument",
          collection: "notes",
          document: { text: "x".repeat(30_000) }
        })
      )
    )
    yield* crash
    const up = yield* outcome(
      deploy(Till.toLayer({ Ring: () => Effect.sync(() => void started++) })),
      30_000
    )
    yield* Effect.sleep(8000)
    assert.equal(started, 2, up + logs.slice(0, 5).join("|"))
  })
)

simulated(
  "[WF10] a retry does not repeat the child of a failed run that its own parent keeps",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({ options: { keepFinished: 2000 } })
      const Top = workflow("Top")
      yield* deploy(
        Layer.mergeAll(
          Top.toLayer(({ id }) =>
            Effect.andThen(Flow.execute({ id }, { discard: true }), nap(60_000))
          ),
          Flow.toLayer(({ id }) =>
            Effect.andThen(
              Child.execute({ id }),
              Activity.make({ name: "ship", error: Schema.String, execute: Effect.fail("no") })
            )
          ),
          Child.toLayer(() => step("pay"))
        )
      )
      yield* run(Top.execute({ id: "a" }, { discard: true }))
      yield* Effect.sleep(6000)
      yield* run(steer("retry"))
      yield* Effect.sleep(1500)
      assert.deepEqual(yield* run(written), ["pay"])
    })
)

simulated.each(["child", "message"])(
  "[WF12] a run waits if it awaits a %s whose handler this release lacks",
  (kind) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud({
        options: { sharding: { shardsPerGroup: 3, entityRegistrationTimeout: 1000 } }
      })
      const call: Effect.Effect<void, string, ClusterDistri.Services> =
        kind === "child"
          ? Child.execute({ id: "a" })
          : Effect.orDie(Effect.flatMap(Till.client, (till) => till("one").Ring({ id: "a" })))
      const flow = Flow.toLayer(() =>
        Effect.andThen(
          Flow.withCompensation(step("pay"), () => step("refund")),
          call
        )
      )
      yield* deploy(flow)
      yield* run(Flow.execute({ id: "a" }, { discard: true }))
      yield* Effect.sleep(6000)
      assert.deepEqual(yield* run(written), ["pay"], (yield* run(describeRun("a"))).cause)
      yield* deploy(
        Layer.mergeAll(
          flow,
          Child.toLayer(() => Effect.void),
          Till.toLayer({ Ring: () => Effect.void })
        )
      )
      assert.equal(yield* outcome(run(untilState("a", "completed"))), "ok")
    })
)

simulated("[WF18] retry of a child does not change the past of its parent", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    let isBroken = true
    const execute = Effect.suspend(() => (isBroken ? Effect.fail("no") : Effect.void))
    yield* deploy(
      Layer.mergeAll(
        Flow.toLayer(({ id }) =>
          Child.execute({ id }).pipe(
            Effect.matchEffect({ onFailure: () => step("refund"), onSuccess: () => step("ship") }),
            Effect.andThen(nap(3000))
          )
        ),
        Child.toLayer(() => Activity.make({ name: "pack", error: Schema.String, execute }))
      )
    )
    yield* run(Flow.execute({ id: "a" }, { discard: true }))
    yield* Effect.sleep(1000)
    isBroken = false
    yield* Effect.ignore(run(steer("retry", "Child")))
    yield* run(untilState("a", "completed"))
    assert.deepEqual(yield* run(written), ["refund"])
  })
)

long(simulated)(
  "[WF18] retry goes on after SuspendOnFailure, and after the last attempt of a schedule",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      let isBroken = true
      const execute = Effect.suspend(() => (isBroken ? Effect.fail("no") : Effect.void))
      const pack = Activity.make({ name: "pack", error: Schema.String, execute })
      const Held = Child.annotate(Workflow.SuspendOnFailure, true)
      const retried = Activity.retry(pack, { schedule: Schedule.spaced(100), times: 2 })
      yield* deploy(
        Layer.mergeAll(
          Flow.toLayer(() => retried),
          Held.toLayer(() => pack)
        )
      )
      yield* run(
        Effect.andThen(
          Flow.execute({ id: "a" }, { discard: true }),
          Held.execute({ id: "a" }, { discard: true })
        )
      )
      yield* Effect.sleep(2000)
      isBroken = false
      yield* run(Effect.andThen(steer("retry"), steer("retry", "Child")))
      yield* Effect.sleep(2000)
      assert.deepEqual(
        [(yield* run(describeRun("a"))).state, (yield* run(describeRun("a", "Child"))).state],
        ["completed", "completed"]
      )
    })
)

long(simulated)("[WF10] persisted streams that outlast keepFinished arrive whole", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud({ nodes: 3, options: { keepFinished: 1000 } })
    const Feed = Entity.make("Feed", [
      Rpc.make("Read", { success: Schema.Int, stream: true })
    ]).annotateRpcs(ClusterSchema.Persisted, true)
    yield* deploy(
      Feed.toLayer({
        Read: () => Stream.tap(Stream.rechunk(Stream.range(1, 3), 1), () => Effect.sleep(800))
      })
    )
    const feed = yield* run(Feed.client)
    const all = yield* Effect.timeout(
      Effect.forEach(["a", "b", "c", "d"], (id) => Stream.runCollect(feed(id).Read()), {
        concurrency: 4
      }),
      15_000
    )
    assert.deepEqual(
      all,
      [0, 1, 2, 3].map(() => [1, 2, 3])
    )
  })
)

simulated.each(["race", "concurrent"])(
  "[WF12] an unreadable step starts none beside it again: %s",
  (kind) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const release = (value: string | number) => {
        const success = (typeof value === "string" ? Schema.String : Schema.Int) as Schema.Codec<
          unknown,
          unknown
        >
        const quote = Activity.make({ name: "quote", success, execute: Effect.succeed(value) })
        const body =
          kind === "race"
            ? DurableDeferred.raceAll({
                name: "r",
                success,
                error: Schema.Never,
                effects: [quote, Effect.as(Effect.delay(write("fallback"), 1500), value)]
              })
            : Effect.all([quote, step("other")], { concurrency: 2 })
        return Flow.toLayer(() => Effect.andThen(body, nap(3000)))
      }
      yield* deploy(release("text"))
      yield* run(Flow.execute({ id: "a" }, { discard: true }))
      yield* Effect.delay(deploy(release(7)), 1000)
      yield* Effect.sleep(8000)
      assert.equal((yield* run(describeRun("a"))).state, "waiting")
      yield* deploy(release("text"))
      assert.equal(yield* outcome(run(untilState("a", "completed"))), "ok")
      assert.deepEqual(yield* run(written), kind === "race" ? [] : ["other"])
    })
)

simulated("[WF18] a run that is cancelled, deleted and started again is not cancelled", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    yield* deploy(Flow.toLayer(() => Effect.andThen(step("pay"), nap(1000))))
    yield* run(
      Effect.andThen(Flow.execute({ id: "a" }, { discard: true }), untilState("a", "suspended"))
    )
    yield* run(Effect.all([steer("cancel"), untilState("a", "cancelled"), steer("delete")]))
    assert.equal(yield* outcome(run(Flow.execute({ id: "a" })), 30_000), "ok")
  })
)

simulated("[WF18] retry repeats a race that has failed", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    let isBroken = true
    const execute = Effect.suspend(() => (isBroken ? Effect.fail("no") : Effect.void))
    const one = (name: string) => Activity.make({ name, error: Schema.String, execute })
    yield* deploy(Flow.toLayer(() => Activity.raceAll("r", [one("x"), one("y")])))
    yield* Effect.exit(run(Flow.execute({ id: "a" })))
    isBroken = false
    yield* Effect.all([Effect.sleep(12_000), run(steer("retry")), Effect.sleep(1000)])
    assert.equal((yield* run(describeRun("a"))).state, "completed")
  })
)

const compensating = (value: string | number, refunds: Array<string>) => {
  const success = (typeof value === "string" ? Schema.String : Schema.Int) as Schema.Codec<
    unknown,
    unknown
  >
  return Flow.toLayer(() =>
    Effect.all(
      [
        Flow.withCompensation(step("pay"), () => Effect.sync(() => void refunds.push("refund"))),
        Activity.make({ name: "quote", success, execute: Effect.succeed(value) }),
        nap(60_000)
      ],
      { discard: true }
    )
  )
}

simulated(
  "[WF12] a cancelled run that waits does not repeat a compensation that is no activity",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const refunds: Array<string> = []
      yield* deploy(compensating("text", refunds))
      yield* run(Flow.execute({ id: "a" }, { discard: true }))
      yield* Effect.delay(deploy(compensating(7, refunds)), 1000)
      yield* Effect.andThen(run(steer("cancel")), Effect.sleep(3000))
      yield* Effect.andThen(
        deploy(compensating("text", refunds)),
        run(untilState("a", "cancelled"))
      )
      assert.deepEqual([...(yield* run(written)), ...refunds], ["pay", "refund"])
    })
)
