import { assert, describe, it } from "@effect/vitest"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Scheduler from "effect/Scheduler"
import * as Admission from "../src/admission.ts"
import { tagOf } from "./support.ts"

const limits = { concurrency: 2, queuedMax: 3, memoryMaxBytes: 1000 }

describe("admission", () => {
  it.effect("[IM8] runs two jobs, queues three, and rejects the next with a retry delay", () =>
    Effect.gen(function* () {
      const admission = Admission.make(limits)
      const gate = yield* Deferred.make<void>()
      let running = 0
      let most = 0
      const job = Effect.gen(function* () {
        most = Math.max(most, ++running)
        yield* Deferred.await(gate)
        running--
      })
      const fibers = yield* Effect.forEach([1, 2, 3, 4, 5], () =>
        Effect.forkChild(
          admission.run(10, () => job),
          { startImmediately: true }
        )
      )
      const refused = yield* Effect.flip(admission.run(10, () => job))
      assert.strictEqual(refused._tag, "Overloaded")
      if (refused._tag !== "Overloaded") return
      assert.strictEqual(refused.reason, "queue")
      assert.isTrue(refused.retryAfterMs >= 50 && refused.retryAfterMs <= 5000)
      assert.deepStrictEqual(admission.usage(), { jobs: 5, bytes: 50 })
      yield* Deferred.succeed(gate, undefined)
      yield* Fiber.awaitAll(fibers)
      assert.strictEqual(most, 2)
      assert.deepStrictEqual(admission.usage(), { jobs: 0, bytes: 0 })
    })
  )

  it.effect("[IM8] the limit on jobs holds wherever a fiber is preempted", () =>
    Effect.gen(function* () {
      for (let operations = 3; operations < 20; operations++) {
        const admission = Admission.make(limits)
        const job = Effect.provideService(
          admission.run(10, () => Effect.never),
          Scheduler.MaxOpsBeforeYield,
          operations
        )
        yield* Effect.replicateEffect(Effect.forkChild(job), 8)
        yield* Effect.replicateEffect(Effect.yieldNow, 50)
        assert.deepStrictEqual(admission.usage(), { jobs: 5, bytes: 50 })
      }
    })
  )

  it.effect(
    "[IM8] distinguishes memory that is in use from a job that exceeds the whole budget",
    () =>
      Effect.gen(function* () {
        const admission = Admission.make(limits)
        const inside = admission.run(400, (reserve) =>
          Effect.gen(function* () {
            yield* reserve(500)
            const others = [
              admission.run(101, () => Effect.void),
              admission.run(100, () => Effect.void)
            ]
            return yield* Effect.forEach(others, tagOf)
          })
        )
        assert.deepStrictEqual(yield* inside, ["Overloaded", "Success"])
        assert.strictEqual(yield* tagOf(admission.run(1001, () => Effect.void)), "JobTooLarge")
        const grows = admission.run(400, (reserve) => reserve(601))
        assert.strictEqual(yield* tagOf(grows), "JobTooLarge")
        assert.deepStrictEqual(admission.usage(), { jobs: 0, bytes: 0 })
      })
  )

  it.effect("[IM8] releases everything when a job fails, dies or is interrupted", () =>
    Effect.gen(function* () {
      const admission = Admission.make(limits)
      yield* Effect.exit(admission.run(1, () => Effect.fail("no")))
      yield* Effect.exit(admission.run(1, () => Effect.die("no")))
      const waiting = yield* Effect.forEach([1, 2, 3, 4], () =>
        Effect.forkChild(
          admission.run(1, () => Effect.never),
          { startImmediately: true }
        )
      )
      assert.strictEqual(admission.usage().jobs, 4)
      yield* Fiber.interruptAll(waiting)
      assert.deepStrictEqual(admission.usage(), { jobs: 0, bytes: 0 })
      yield* admission.run(1, () => Effect.void)
    })
  )
})
