/** What a claim counts, and which jobs it may take, across deploys. */
import { assert } from "@effect/vitest"
import { Effect, Layer, Schema } from "effect"
import { simulated } from "../../harness/simulated.ts"
import { Queue } from "../src/index.ts"
import { byLetter, delayClaims, jobsOf, makeCalls, steerQueue } from "./flow.ts"
import { makeCloud } from "./runners.ts"

const rate = { jobs: 2, per: "1 day" } as const

simulated.each([{ limits: { rate } }, { group: () => "", groupLimits: { rate } }])(
  "[WF109] an unreadable job uses up no rate: %j",
  (options) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const { consume, offer, started } = makeCalls(options)
      yield* deploy(consume())
      yield* run(Queue.make("calls", Schema.Int, options).offer(1))
      yield* Effect.sleep("20 seconds")
      yield* run(offer(jobsOf("a", 3)))
      yield* Effect.sleep("20 seconds")
      assert.deepEqual(started(), ["a0", "a1"])
    })
)

simulated("[WF109] a claim that is given back uses up no rate", () =>
  Effect.gen(function* () {
    const { deploy, run } = yield* makeCloud()
    const { consume, offer, started } = makeCalls({ limits: { rate } })
    yield* deploy(consume(undefined, { concurrency: 2 }))
    const { isSent, mayArrive } = yield* run(delayClaims)
    yield* run(Effect.andThen(offer(jobsOf("a", 3)), isSent.await))
    yield* run(
      Effect.all([steerQueue("pause"), mayArrive.open, Effect.sleep(1000), steerQueue("resume")])
    )
    yield* Effect.sleep("20 seconds")
    assert.deepEqual(started(), ["a0", "a1"])
  })
)

simulated.each(["before", "after"])(
  "[WF101] jobs that an old release offers %s a deploy get their groups",
  (when) =>
    Effect.gen(function* () {
      const { deploy, run } = yield* makeCloud()
      const old = makeCalls({ limits: { running: 1 } })
      const { consume, started } = makeCalls({ group: byLetter })
      const offer = run(
        Effect.all([old.offer(["a1", "b1"]), old.offer(["a2", "b2"], { priority: 1 })])
      )
      yield* deploy(consume())
      yield* run(Effect.all([steerQueue("pause"), steerQueue("pause", "a")]))
      yield* deploy(Layer.empty)
      if (when === "before") yield* offer
      yield* deploy(consume())
      if (when === "after") yield* run(Effect.andThen(steerQueue("resume"), Effect.sleep(500)))
      yield* when === "after" ? offer : run(steerQueue("resume"))
      yield* Effect.sleep("3 seconds")
      assert.sameMembers(started(), ["b1", "b2"])
      if (when === "before") assert.equal(started()[0], "b2")
    })
)

simulated("[WF95] survivors that race to revoke a claim log no error", () =>
  Effect.gen(function* () {
    const { logs, runners } = yield* makeCloud({ nodes: 3 })
    const { consume, offer, runs, until: untilRuns } = makeCalls({ group: byLetter })
    const [victim, ...survivors] = runners
    yield* victim!.deploy(consume(() => Effect.never, { concurrency: 4 }))
    yield* victim!.run(Effect.andThen(offer(jobsOf("a", 4)), untilRuns(4)))
    yield* Effect.forEach(survivors, ({ deploy }) => deploy(consume()), { concurrency: 2 })
    yield* Effect.andThen(victim!.crash, untilRuns(8))
    assert.lengthOf(runs, 8)
    assert.isEmpty(logs.filter((line) => line.includes("cannot take a job")))
  })
)
