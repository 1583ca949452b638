/** A slow CPU costs mutations time, but no reruns. Only much work, or a very long time, ends a serial run. */
import { assert } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Option from "effect/Option"
import { compute } from "../../../harness/simulated.ts"
import { bodyOf, type Cloud, items, many, test } from "./mutations.ts"

const search = Effect.suspend(() => items.find({ filter: { code: "x" } }))
const addTea = bodyOf(items.add({ _id: "tea", count: 0 }))

/** 16 callers increment one counter. Most calls make 3 searches, and every fourth makes 30. */
const sell = Effect.fnUntraced(function* (cloud: Cloud, searchMs: number) {
  let runs = 0
  const [short, long] = [3, 30].map((searches) =>
    cloud.run(
      function* () {
        runs += 1
        const { count } = yield* items.getOrFail("tea")
        yield* Effect.replicateEffect(Effect.andThen(compute(searchMs), search), searches)
        yield* items.update("tea", { set: { count: count + 1 } })
      },
      { timeout: "60 seconds" }
    )
  )
  const startMs = yield* Clock.currentTimeMillis
  yield* many(16, Effect.all([short!, long!, short!, short!]))
  return { runs, ms: (yield* Clock.currentTimeMillis) - startMs }
})

for (const size of [1, 3])
  test(
    `[FN68] at a tenth of the speed, each mutation runs once, in at most ten times the time, on ${size} nodes`,
    function* (cloud) {
      yield* cloud.run(addTea)
      const [fast, slow] = [yield* sell(cloud, 0.2), yield* sell(cloud, 2)]
      assert.deepEqual([fast.runs, slow.runs], [64, 64])
      assert.isAtMost(slow.ms, 10 * fast.ms)
      assert.equal(yield* cloud.countOf("tea"), 128)
    },
    { size }
  )

test("[FN68] slow mutations still share log entries", function* (cloud) {
  const add = bodyOf(Effect.andThen(compute(5), () => items.add({ count: 0 })))
  const ids = yield* many(48, cloud.run(add))
  const found = yield* Effect.forEach(ids, (id) => cloud.stored.get(id as string))
  assert.isAtMost(new Set(found.map((each) => Option.getOrThrow(each).rev)).size, 6)
})

/** The longest time for which a mutation that repeats `step` keeps a timer from firing. */
const stallOf = Effect.fnUntraced(function* (
  cloud: Cloud,
  step: Effect.Effect<unknown, unknown, unknown>,
  count: number
) {
  let [lastMs, stallMs] = [yield* Clock.currentTimeMillis, 0]
  const tick = Effect.map(Clock.currentTimeMillis, (nowMs) => {
    stallMs = Math.max(stallMs, nowMs - lastMs)
    lastMs = nowMs
  })
  const body = bodyOf(Effect.replicateEffect(step, count, { discard: true }))
  yield* Effect.raceFirst(cloud.run(body), Effect.forever(Effect.delay(tick, 1)))
  yield* tick
  return stallMs
})

const scan = Effect.suspend(() => items.count({ shelf: "x" }))

for (const [name, step, count, stallMaxMs] of [
  ["many searches", Effect.andThen(compute(0.1), search), 900, 25],
  ["a few large searches", Effect.andThen(compute(2), scan), 50, 40],
  ["many steps", compute(0.002), 50_000, 25],
  ["a long computation between a few searches", Effect.andThen(compute(20), search), 40, 250]
] as const)
  test(`[FN68] a mutation with ${name} lets timers run`, function* (cloud) {
    const text = "x".repeat(100)
    yield* cloud.stored.addAll(Array.from({ length: 500 }, () => ({ count: 0, text })))
    assert.isBelow(yield* stallOf(cloud, step, count), stallMaxMs)
  })

test("[FN68] a mutation with writes by id to a large document lets timers run", function* (cloud) {
  yield* cloud.stored.add({ _id: "large", count: 0, text: "x".repeat(300_000) } as never)
  const step = Effect.andThen(compute(5), items.update("large", { inc: { count: 1 } }))
  assert.isBelow(yield* stallOf(cloud, step, 60), 60)
})

test("a fiber that is interrupted at any step of a write counts as joined", function* (cloud) {
  yield* cloud.run(addTea)
  // One of these puts Effect's automatic yield at the start of a write.
  for (let steps = 2020; steps < 2050; steps += 1) {
    const result = yield* cloud.run(function* () {
      let writes = 0
      const writing = Effect.gen(function* () {
        for (let at = 0; at < steps; at += 1) yield* Effect.sync(() => at)
        for (; writes < 3000; writes += 1) yield* items.update("tea", { inc: { count: 1 } })
      })
      const fiber = yield* Effect.forkChild(Effect.andThen(Effect.yieldNow, writing), {
        startImmediately: true
      })
      yield* Effect.repeat(Effect.yieldNow, { until: () => writes > 0 })
      yield* Fiber.interrupt(fiber)
    })
    assert.isNull(result, `after ${steps} steps`)
  }
})
