import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scope from "effect/Scope"
import * as TestClock from "effect/testing/TestClock"
import { type Expirable, makeDeadlines } from "../../src/calls/call.ts"

it.effect("if expiring one call removes others, the remaining calls still expire on time", () =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const deadlines = yield* makeDeadlines(() => Number(clock.monotonicTimeNanosUnsafe()) / 1e6)
    const ended: Array<string> = []
    const add = (name: string, deadlineMs: number, others: () => ReadonlyArray<Expirable>) => {
      const entry: Expirable = {
        deadlineMs,
        timerIndex: -1,
        expire: () => {
          ended.push(name)
          for (const other of others()) deadlines.delete(other)
        }
      }
      deadlines.add(entry)
      return entry
    }
    const twins: ReadonlyArray<Expirable> = [
      add("first", 100, () => twins),
      add("second", 100, () => twins)
    ]
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(ended, ["first"])
    add("later", 200, () => [])
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(ended, ["first", "later"])
  })
)

it.effect("calls expire on time after their client has closed", () =>
  Effect.gen(function* () {
    const clock = yield* Clock.Clock
    const scope = yield* Scope.make()
    const deadlines = yield* Scope.provide(
      makeDeadlines(() => Number(clock.monotonicTimeNanosUnsafe()) / 1e6),
      scope
    )
    const ended: Array<number> = []
    const add = (deadlineMs: number) =>
      deadlines.add({ deadlineMs, timerIndex: -1, expire: () => void ended.push(deadlineMs) })
    add(100)
    yield* Scope.close(scope, Exit.void)
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(ended, [100])
    add(200)
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(ended, [100, 200])
  })
)
