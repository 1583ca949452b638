/** Compares results, at once or when background work has produced them. */
import { Effect, Predicate, Schedule } from "effect"
import * as assert from "node:assert/strict"
import { inspect, isDeepStrictEqual } from "node:util"
import { startStopwatch } from "../../../packages/harness/hang.ts"

/** Only a hang lasts this long. Waits for a CPU do not count. */
const patienceMs = 90_000

/** Call options for a busy machine. */
export const patiently = { timeout: "3 minutes" } as const

/** Like `assert.deepEqual`, but its message names the subject beside the difference. */
export const same = (subject: string, actual: unknown, expected: unknown) =>
  assert.deepEqual({ [subject]: actual }, { [subject]: expected })

const matches = (actual: unknown, expected: unknown): boolean => {
  if (expected === String) return typeof actual === "string"
  if (expected === Number) return typeof actual === "number"
  if (expected instanceof RegExp) return typeof actual === "string" && expected.test(actual)
  if (expected instanceof Date) return isDeepStrictEqual(actual, expected)
  if (!Predicate.isObjectKeyword(expected)) return actual === expected
  if (!Predicate.isObjectKeyword(actual)) return false
  if (Array.isArray(expected) && Reflect.get(actual, "length") !== expected.length) return false
  return Object.entries(expected).every(([key, value]) => matches(Reflect.get(actual, key), value))
}

const show = (value: unknown) => inspect(value, { depth: 6 })

/**
 * Like `same`, but an object may have more fields, as it may in a later release. In `expected`, `String` and `Number`
 * stand for any value of that type, and a regular expression for a matching text.
 */
export const has = (subject: string, actual: unknown, expected: unknown) => {
  if (!matches(actual, expected))
    assert.fail(`${subject}: expected ${show(expected)}, and got ${show(actual)}`)
}

/** Asserts that the effect fails with this tag, and returns the error. */
export const fails = <A, E, R>(tag: string, effect: Effect.Effect<A, E, R>) =>
  Effect.match(effect, {
    onSuccess: (value) => assert.fail(`expected ${tag}, and got the result ${show(value)}`),
    onFailure: (error) => {
      has("the error", error, { _tag: tag })
      return error
    }
  })

/** Repeats the effect until its result passes the test or the time is up, and returns the last result. */
export const settled = <A, E, R>(effect: Effect.Effect<A, E, R>, test: (value: A) => boolean) =>
  Effect.suspend(() => {
    const elapsedMs = startStopwatch()
    return Effect.repeat(effect, {
      until: (value) => test(value) || elapsedMs() > patienceMs,
      schedule: Schedule.spaced("100 millis")
    })
  })

/** Waits until the result is the `same` as expected. */
export const becomes = <A, E, R>(
  subject: string,
  effect: Effect.Effect<A, E, R>,
  expected: unknown
) =>
  settled(effect, (value) => isDeepStrictEqual(value, expected)).pipe(
    Effect.map((value) => same(subject, value, expected))
  )

/** Waits until the result `has` what is expected. */
export const reaches = <A, E, R>(
  subject: string,
  effect: Effect.Effect<A, E, R>,
  expected: unknown
) =>
  settled(effect, (value) => matches(value, expected)).pipe(
    Effect.map((value) => has(subject, value, expected))
  )
