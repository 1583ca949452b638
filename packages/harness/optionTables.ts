/** For the tests that a function's options are checked (OP1). */
import { assert } from "@effect/vitest"
import * as Cause from "effect/Cause"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Layer from "effect/Layer"

type Start = (options: never) => unknown

/**
 * Asserts that `start`, which returns a layer or an effect, refuses each options object with a message that
 * contains the cure. It gets no services, since the check comes before their use.
 */
export const assertRefuses = Effect.fnUntraced(function* (
  start: Start,
  ...cases: ReadonlyArray<readonly [options: object, cure: string]>
) {
  for (const [options, cure] of cases) {
    const started = start(options as never)
    const run = (Layer.isLayer(started) ? Layer.build(started) : started) as Effect.Effect<unknown>
    const exit = yield* Effect.exit(Effect.scoped(run))
    assert.include(Exit.isFailure(exit) ? Cause.pretty(exit.cause) : "it was accepted", cure)
  }
})
