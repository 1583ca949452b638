import { assert, describe, it } from "@effect/vitest"
import * as DateTime from "effect/DateTime"
import * as Effect from "effect/Effect"
import * as Queue from "effect/Queue"
import { makeKernel, start, valueOf } from "./kernel.ts"

/** Records the order of steps of fibers that sleep, pass values and interrupt each other. */
const busy = (log: Array<string>) =>
  Effect.gen(function* () {
    const queue = yield* Queue.unbounded<number>()
    const worker = (name: string) =>
      Effect.gen(function* () {
        for (let round = 0; round < 20; round++) {
          const item = yield* Queue.take(queue)
          log.push(`${name}${item}`)
          yield* Effect.sleep(1 + (item % 3))
          yield* Queue.offer(queue, item + 1)
        }
      })
    yield* Queue.offerAll(queue, [1, 2, 3])
    yield* Effect.all(["a", "b", "c", "d"].map(worker), { concurrency: "unbounded" }).pipe(
      Effect.timeoutOption("5 seconds")
    )
  })

const run = (interleave?: number) => {
  const log: Array<string> = []
  const kernel = makeKernel(interleave === undefined ? {} : { interleave })
  valueOf(kernel, busy(log))
  return { log: log.join(" "), hash: kernel.hash.value, events: kernel.eventCount }
}

describe("SimKernel", () => {
  it.each([undefined, 1, 2])(
    "[SIM1] the same interleaving seed gives the same run: %s",
    (interleave) => {
      assert.deepStrictEqual(run(interleave), run(interleave))
    }
  )

  it("varies the order of tasks that are ready at the same instant", () => {
    const orders = new Set([undefined, 1, 2, 3, 4].map((interleave) => run(interleave).log))
    assert.isAbove(orders.size, 2)
  })

  it("sleeps in simulated time only", () => {
    const kernel = makeKernel()
    const slept = valueOf(kernel, Effect.andThen(Effect.sleep("10 minutes"), DateTime.now))
    assert.strictEqual(DateTime.formatIso(slept), "2026-01-01T00:10:00.000Z")
  })

  it("lets time pass however short a wait is", () => {
    const kernel = makeKernel({ budget: { instantMax: 1_000 } })
    const { fiber } = start(kernel, Effect.repeat(Effect.sleep(0), { times: 5_000 }))
    kernel.runUntil(1_000)
    assert.isDefined(fiber.pollUnsafe())
    assert.isUndefined(kernel.stopReason)
  })

  it("names the fiber that loops without end at one instant", () => {
    const kernel = makeKernel({ budget: { instantMax: 1_000 } })
    start(kernel, Effect.forever(Effect.yieldNow).pipe(Effect.withSpan("Spinning.top")))
    kernel.runUntil(1_000)
    assert.strictEqual(kernel.stopReason?.rule, "Livelock")
    assert.match(
      kernel.stopReason!.detail,
      /1000 tasks at 0 ms; the last task ran "Spinning.top" of p/
    )
  })

  const endless = Effect.forever(Effect.sleep(1))
  it.each([
    ["events", { budget: { eventsMax: 10_000 } }, /more than 10000 events/],
    [
      "real time",
      {
        budget: { realMs: 60_000 },
        realNowMs: (
          (ms) => () =>
            (ms += 40_000)
        )(0)
      },
      /more than 60000 ms of real time; it reached \d+ simulated ms in \d+ events/
    ]
  ])("stops a run that exceeds its budget: %s", (_, options, detail) => {
    const kernel = makeKernel(options)
    start(kernel, endless)
    kernel.runUntil(Number.MAX_SAFE_INTEGER)
    assert.strictEqual(kernel.stopReason?.rule, "BudgetExceeded")
    assert.match(kernel.stopReason!.detail, detail)
  })

  it("[SIM28] by default, a run ends at the same event on a slow machine", () => {
    let realMs = 0
    const [fast, slow] = [() => 0, () => (realMs += 3_600_000)].map((realNowMs) => {
      const kernel = makeKernel({ budget: { eventsMax: 10_000 }, realNowMs })
      start(kernel, endless)
      kernel.runUntil(Number.MAX_SAFE_INTEGER)
      return kernel.stopReason
    })
    assert.include(slow!.detail, "more than 10000 events")
    assert.deepEqual(slow, fast)
  })

  it.effect("[SIM2] names a fiber that is resumed from outside the simulation", () =>
    Effect.gen(function* () {
      const kernel = makeKernel()
      const outside = Effect.promise(() => Promise.resolve(1)).pipe(Effect.withSpan("Driver.query"))
      const { fiber } = start(kernel, outside, "n1")
      kernel.runUntil(1_000)
      assert.isUndefined(fiber.pollUnsafe())
      assert.deepStrictEqual(kernel.externalWakeups, [])
      yield* Effect.yieldNow
      assert.strictEqual(kernel.externalWakeups[0], '"Driver.query" of n1')
    })
  )
})
