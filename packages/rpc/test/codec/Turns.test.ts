import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Effect from "effect/Effect"
import { Turns } from "../../src/codec/values/ServerBudget.ts"

/** Takes two turns, of which the first blocks for `busyMs`. */
const twoTurns = Effect.fnUntraced(function* (busyMs: number) {
  const turns = new Turns()
  const rests: Array<string> = []
  let nowMs = 0
  const clock = {
    ...(yield* Clock.Clock),
    monotonicTimeNanos: Effect.sync(() => BigInt(nowMs * 1e6)),
    sleep: (duration: unknown) => Effect.sync(() => void rests.push(String(duration)))
  }
  const block = Effect.sync(() => (nowMs += busyMs))
  yield* Effect.provideService(Effect.all([turns.take, block, turns.take]), Clock.Clock, clock)
  return { rests, stalls: [turns.hasStalled(nowMs), turns.hasStalled(nowMs + 6000)] }
})

it.effect("[LI34] a long turn is followed by a rest, and explains a delay for some seconds", () =>
  Effect.gen(function* () {
    assert.deepStrictEqual(yield* twoTurns(400), { rests: ["50 millis"], stalls: [true, false] })
    assert.deepStrictEqual(yield* twoTurns(5), { rests: [], stalls: [false, false] })
  })
)
