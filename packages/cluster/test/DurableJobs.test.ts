/** Jobs of a `DurableQueue` as the steps of a run. */
import { Client, SteerRun } from "@distri/core"
import { assert, it } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { WebCrypto } from "effect/crypto/WebCrypto"
import { DurableDeferred, DurableQueue } from "effect/workflow"
import { webcrypto } from "node:crypto"
import { setImmediate } from "node:timers/promises"
import { simulated } from "../../harness/simulated.ts"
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

const payload = { id: "one" }
const Child = workflow("Child")
const never = DurableDeferred.await(DurableDeferred.make("never"))
const Jobs = DurableQueue.make({
  name: "jobs",
  payload: { name: Schema.String, ms: Schema.Int },
  error: Schema.String,
  idempotencyKey: ({ name }) => name
})
const job = (name: string, ms = 0) => DurableQueue.process(Jobs, { name, ms })

const errors: Record<string, unknown> = { huge: "x".repeat(1e6), undeclared: 42 }
const worker = DurableQueue.worker(Jobs, ({ ms, name }) =>
  Effect.andThen(
    Effect.delay(write(name), ms),
    name in errors ? Effect.fail(errors[name] as string) : Effect.void
  )
)

const start = Effect.fnUntraced(function* (body: Effect.Effect<unknown, string, any>) {
  const cloud = yield* makeCloud()
  yield* cloud.deploy(
    Layer.mergeAll(
      Child.toLayer(() => never),
      Flow.toLayer(() => Effect.asVoid(body)),
      worker
    )
  )
  return { ...cloud, id: yield* cloud.run(Flow.execute(payload, { discard: true })) }
})

/** Answers after many turns, as on a busy machine. */
const slowDigest = async (algorithm: string, data: Uint8Array<ArrayBuffer>) => {
  for (let turn = 0; turn < 60; turn++) await setImmediate()
  return webcrypto.subtle.digest(algorithm, data)
}

// In real time, because only there Effect waits for Web Crypto.
for (const [what, wait] of [
  ["signal", never],
  ["child", Child.execute(payload)]
] as const)
  it.live(`[WF79] a branch goes on after its job, while another waits for a ${what}`, () =>
    Effect.gen(function* () {
      const branch = Effect.all([job("pack"), job("weigh"), step("ship")])
      const { run } = yield* start(Effect.all([wait, branch], { concurrency: 2 }))
      assert.deepEqual(yield* run(eventually(written, ({ length }) => length > 2)), [
        "pack",
        "ship",
        "weigh"
      ])
    }).pipe(
      Effect.provideService(WebCrypto, { subtle: { digest: slowDigest } } as never),
      Effect.scoped
    )
  )

simulated("[WF77] a job that has ended after losing its race is compensated", () =>
  Effect.gen(function* () {
    const race = DurableDeferred.raceAll({
      name: "race",
      success: Schema.Void,
      error: Schema.String,
      effects: [Flow.withCompensation(job("book", 1000), () => step("undo")), nap(100)]
    })
    const { id, run } = yield* start(Effect.all([race, nap(3000, "later"), Effect.fail("no")]))
    yield* run(untilState(id, "failed"))
    assert.deepEqual(yield* run(written), ["book", "undo"])
  })
)

simulated("[WF18] a run whose job has undone its steps is not retried", () =>
  Effect.gen(function* () {
    const booked = Flow.withCompensation(step("book"), () => Effect.orDie(job("refund")))
    const { id, run } = yield* start(Effect.andThen(booked, Effect.fail("no")))
    yield* run(untilState(id, "failed"))
    const retry = Client.use(({ call }) =>
      call(SteerRun, { workflow: "Flow", id, action: "retry" })
    )
    assert.include((yield* Effect.flip(run(retry))).message, "has undone its steps")
  })
)

for (const name of Object.keys(errors))
  simulated(`[WF80] a job whose error is ${name} runs once, and fails its run`, () =>
    Effect.gen(function* () {
      const { id, run } = yield* start(job(name))
      yield* Effect.sleep("5 seconds")
      assert.deepInclude(yield* run(describeRun(id)), { state: "failed", isDefect: true })
      assert.deepEqual(yield* run(written), [name])
    })
  )
