import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Latch } from "effect"
import { TestClock } from "effect/testing"
import { withoutStarvation } from "../src/scrypt.ts"

it.effect("[FA25] a starved hash is repeated at normal priority, and no others pile up", () =>
  Effect.gen(function* () {
    const cpu = yield* Latch.make(false)
    const started: Array<number> = []
    const hash = withoutStarvation(
      (id: number) => {
        started.push(id)
        return Effect.as(cpu.await, "low")
      },
      () => Effect.succeed("normal")
    )
    const onBusyHost = yield* Effect.forkChild(Effect.forEach([1, 2], hash))
    yield* TestClock.adjust("4 seconds")
    assert.deepEqual(yield* Fiber.join(onBusyHost), ["normal", "normal"])
    yield* cpu.open
    assert.equal(yield* hash(3), "low")
    assert.deepEqual(started, [1, 3])
  })
)
