import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch } from "effect"
import { WriteLock } from "../src/transaction/WriteLock.ts"

const startImmediately = { startImmediately: true }

/** Each write waits until its latch opens. */
const setUp = () => {
  const [lock, events] = [new WriteLock(), [] as Array<string>]
  const start = Effect.fnUntraced(function* (name: string) {
    const latch = Latch.makeUnsafe()
    const writing = lock.run(function* () {
      events.push(`${name} begins`)
      yield* latch.await
      events.push(`${name} ends`)
    })
    const fiber = yield* Effect.forkChild(writing, startImmediately)
    return { fiber, finish: Effect.andThen(latch.open, Fiber.await(fiber)) }
  })
  return { lock, events, start }
}

it.effect("[FN75] writes that wait run one at a time, in the order of their arrival", () =>
  Effect.gen(function* () {
    const { events, start } = setUp()
    const [a, b, c] = [yield* start("a"), yield* start("b"), yield* start("c")]
    assert.deepStrictEqual(events, ["a begins"])
    yield* a.finish
    const d = yield* start("d")
    for (const each of [b, c, d]) yield* each.finish
    assert.deepStrictEqual(
      events,
      ["a", "b", "c", "d"].flatMap((name) => [`${name} begins`, `${name} ends`])
    )
  })
)

it.effect("[FN75] an interrupted write lets the next begin only if it was running", () =>
  Effect.gen(function* () {
    const { events, start } = setUp()
    const [a, b, c] = [yield* start("a"), yield* start("b"), yield* start("c")]
    yield* Effect.andThen(Fiber.interrupt(b.fiber), Effect.yieldNow)
    assert.deepStrictEqual(events, ["a begins"])
    yield* Fiber.interrupt(a.fiber)
    yield* c.finish
    yield* start("d")
    assert.deepStrictEqual(events, ["a begins", "c begins", "c ends", "d begins"])
  })
)

it.effect("[FN75] a write runs each time that its effect does, also after one has thrown", () =>
  Effect.gen(function* () {
    const { lock } = setUp()
    let runs = 0
    const writing = lock.run(function* () {
      if (++runs === 1) throw new Error("the first")
      return yield* Effect.succeed(runs)
    })
    assert.strictEqual(runs, 0)
    assert.isTrue(Exit.hasDies(yield* Effect.exit(writing)))
    assert.strictEqual(Effect.runSync(writing), 2)
  })
)
