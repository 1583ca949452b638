/** Compensations that wait, start children, or fail. */
import { Client, ListRuns, SteerRun } from "@distri/core"
import { assert } from "@effect/vitest"
import { Cause, Effect, Layer, Redacted, Schema } from "effect"
import { Activity, Workflow } from "effect/workflow"
import { simulated } from "../../harness/simulated.ts"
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
const Refund = workflow("Refund")
const slowRefund = Effect.andThen(nap(5000), step("refund"))
const refunds = Refund.toLayer(() => slowRefund)
const awaitRefund = Effect.orDie(Refund.execute(payload))
const inStep = (execute: typeof awaitRefund) => Activity.make({ name: "undo", execute })
const retry = (id: string) =>
  Client.use(({ call }) => call(SteerRun, { workflow: Flow._tag, id, action: "retry" }))

for (const [what, compensation, order] of [
  ["sleeps", slowRefund, ["refund", "release"]],
  ["awaits a child", awaitRefund, ["refund", "release"]],
  ["awaits a child in a step", inStep(awaitRefund), ["refund", "release"]],
  [
    "starts a child in a step",
    inStep(Effect.asVoid(Refund.execute(payload, { discard: true }))),
    ["release", "refund"]
  ]
] as const)
  for (const end of ["cancelled", "failed"] as const)
    simulated(`[WF68] a compensation of a ${end} run ${what}`, () =>
      Effect.gen(function* () {
        const { deploy, run } = yield* makeCloud()
        let replays = 0
        const body = Effect.gen(function* () {
          replays++
          yield* Flow.withCompensation(Effect.void, () => step("release"))
          yield* Flow.withCompensation(Effect.void, () => compensation)
          yield* end === "failed" ? Effect.fail("declined") : nap(3_600_000, "long")
        })
        yield* deploy(
          Layer.merge(
            Flow.toLayer(() => body),
            refunds
          )
        )
        const id = yield* run(Flow.execute(payload, { discard: true }))
        if (end === "cancelled") yield* run(Flow.interrupt(id))
        yield* Effect.sleep("2 seconds")
        assert.deepEqual(yield* run(written), order[0] === "refund" ? [] : ["release"])
        yield* Effect.sleep("5 seconds")
        yield* run(untilState(id, end))
        assert.sameMembers(yield* run(written), [...order])
        assert.isAtMost(replays, 3)
      })
    )

simulated("[WF18] a compensation that is retried gets the cause that it had", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const causes: Array<unknown> = []
    const undo = (cause: Cause.Cause<unknown>) =>
      inStep(
        Effect.suspend(() =>
          causes.push(Cause.squash(cause)) === 1 ? Effect.die("down") : Effect.void
        )
      )
    yield* deploy(
      Flow.toLayer(() =>
        Effect.andThen(
          Flow.withCompensation(step("pay"), (_, cause) => undo(cause)),
          Effect.fail("declined")
        )
      )
    )
    yield* Effect.exit(run(Flow.execute(payload)))
    yield* run(Effect.flatMap(Flow.executionId(payload), retry))
    assert.equal(yield* Effect.flip(run(Flow.execute(payload))), "declined")
    assert.deepEqual(causes, ["declined", "declined"])
  })
)

simulated(
  "[WF92] a retry repeats a compensation that has failed outside a step, and no other",
  () =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      let [isDown, attempts] = [true, 0]
      const refund = Effect.suspend(() => (isDown ? Effect.die("down") : step("refund")))
      const release = Activity.make({
        name: "release",
        error: Schema.String,
        execute: Effect.suspend(() => (++attempts === 1 ? Effect.fail("busy") : Effect.void))
      }).pipe(Activity.retry({ times: 1 }), Effect.orDie)
      const body = Effect.gen(function* () {
        yield* Flow.withCompensation(step("book"), () => release)
        yield* Flow.withCompensation(step("pay"), () => refund)
        return yield* Effect.fail("declined")
      })
      yield* deploy(Flow.toLayer(() => body))
      const id = yield* Flow.executionId(payload)
      const failedSteps = Effect.exit(Flow.execute(payload)).pipe(
        Effect.andThen(describeRun(id)),
        Effect.map(({ steps }) =>
          steps.flatMap(({ name, state }) => (state === "failed" ? name : []))
        )
      )
      assert.deepEqual(yield* run(failedSteps), ["release", "compensation of pay"])
      isDown = false
      yield* run(retry(id))
      assert.deepEqual(yield* run(failedSteps), ["release"])
      assert.sameMembers(yield* run(written), ["book", "pay", "refund"])
      assert.equal(attempts, 2)
    })
)

simulated("[WF18] a run whose child has undone its steps is not retried", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const body = Effect.andThen(
      Flow.withCompensation(step("pay"), () => awaitRefund),
      Effect.fail("declined")
    )
    yield* deploy(
      Layer.merge(
        Flow.toLayer(() => body),
        refunds
      )
    )
    yield* Effect.exit(run(Flow.execute(payload)))
    const { message } = yield* Effect.flip(run(Effect.flatMap(Flow.executionId(payload), retry)))
    assert.include(message, "has undone its steps")
  })
)

simulated("[WF92] [WF93] the log names failed compensations, and an operator sees no secret", () =>
  Effect.gen(function* () {
    const { deploy, logs, run } = yield* makeCloud()
    const Pay = Workflow.make("Pay", {
      payload: { pin: Schema.Redacted(Schema.String) },
      idempotencyKey: () => "one"
    })
    const text = `bad hunter2 Bearer ${"z".repeat(20)}`
    const body = Effect.gen(function* () {
      yield* Pay.withCompensation(step("book"), () => Effect.die(text))
      yield* Pay.withCompensation(step("pay"), () => inStep(Effect.die(text)))
      return yield* Effect.die(text)
    })
    yield* deploy(Pay.toLayer(() => body))
    assert.include(yield* failureOf(run(Pay.execute({ pin: Redacted.make("hunter2") }))), text)
    const detail = yield* run(describeRun("one", "Pay"))
    const list = yield* run(Client.use(({ call }) => call(ListRuns, {})))
    assert.include(detail.cause, "bad *** Bearer ***")
    assert.notMatch(JSON.stringify([detail, list]), /hunter2|zzz/)
    assert.include(logs.join(), `in the compensation "undo" and the compensation of "book"`)
  })
)
