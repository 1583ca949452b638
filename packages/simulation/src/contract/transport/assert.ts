/** The assertions of the transport's contract tests, which run under any test runner. */
import { assert as ok } from "../protocol/ContractTest.ts"

export { ok }

export const strictEqual = <A>(actual: A, expected: A): void =>
  ok(actual === expected, `expected ${String(expected)}, found ${String(actual)}`)

export const notStrictEqual = <A>(actual: A, other: A): void =>
  ok(actual !== other, `expected something other than ${String(other)}`)

export const isUndefined = (actual: unknown): void => strictEqual(actual, undefined)

export const isAbove = (actual: number, bound: number): void =>
  ok(actual > bound, `expected more than ${bound}, found ${actual}`)

export const isBelow = (actual: number, bound: number): void =>
  ok(actual < bound, `expected less than ${bound}, found ${actual}`)

export const include = (text: string, part: string): void =>
  ok(text.includes(part), `expected "${part}" in "${text}"`)

/** Compares the items by identity. */
export const sameItems = <A>(actual: ReadonlyArray<A>, expected: ReadonlyArray<A>): void =>
  ok(
    actual.length === expected.length && actual.every((item, index) => item === expected[index]),
    `expected [${expected.join(", ")}], found [${actual.join(", ")}]`
  )
