import { assert, it } from "@effect/vitest"
import { Effect, Exit, Fiber } from "effect"
import { forkRace } from "../../src/base/forkRace.ts"
import { Signal } from "../../src/base/Signal.ts"

it.effect("a signal resumes all its waiters, and lets later ones pass until it is closed", () =>
  Effect.gen(function* () {
    const signal = new Signal()
    const wait = Effect.forkChild(signal.await, { startImmediately: true })
    const waiters = [yield* wait, yield* wait]
    assert.isUndefined(waiters[0]!.pollUnsafe())
    signal.open()
    waiters.push(yield* wait)
    assert.isTrue(waiters.every((each) => each.pollUnsafe() !== undefined))
    signal.close()
    const late = yield* wait
    assert.isUndefined(late.pollUnsafe())
    yield* Fiber.interrupt(late)
    assert.isTrue(signal.isOpen)
  })
)

it.effect("a forked race interrupts the losers, and then reports the winner once", () =>
  Effect.gen(function* () {
    const events: Array<unknown> = []
    const loser = Effect.onInterrupt(Effect.never, () => Effect.sync(() => events.push("stopped")))
    const ended = new Signal()
    yield* forkRace([loser, Effect.fail("first")], (exit) => (events.push(exit), ended.open()))
    yield* ended.await
    assert.deepEqual(events, ["stopped", Exit.fail("first")])
  })
)
