/** What the programs share: free ports, a temporary folder, waits and comparisons. */
import { DistriNode } from "distri/node"
import { Effect, type Layer, type Scope } from "effect"
import * as assert from "node:assert/strict"
import * as fs from "node:fs"
import * as os from "node:os"
import * as path from "node:path"
import { inspect } from "node:util"

/** Without it, a node would keep a secret in the home folder. */
export const secret = "Zk3vQ8pX1mB7rT5yH2nC9wL4dF6sJ0aE"
process.env["DISTRI_SECRET"] = secret

/** A free port. */
export const listen = "127.0.0.1:0"

/** A folder that is removed when the program exits. */
export const temporaryFolder = () => {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "distri-api-"))
  process.once("exit", () => fs.rmSync(folder, { recursive: true, force: true }))
  return folder
}

type Platform = Layer.Success<typeof DistriNode.layer>

/** Runs a program on the platform of Node.js. */
export const run = <A, E>(program: Effect.Effect<A, E, Platform | Scope.Scope>) =>
  program.pipe(Effect.scoped, Effect.provide(DistriNode.layer), Effect.runPromise)

/** Call options with a timeout that only a hang reaches. */
export const patiently = { timeout: "10 minutes" } as const

/**
 * Repeats an effect until its result `has` what is expected. There is no deadline, because it would
 * depend on the machine's speed. A long wait prints the difference, which explains a hang.
 */
export const reaches = Effect.fnUntraced(function* <A, E, R>(
  effect: Effect.Effect<A, E, R>,
  expected: unknown
) {
  for (let attempt = 1; ; attempt++) {
    const actual = yield* effect
    if (matches(actual, expected)) return actual
    if (attempt % 300 === 0) console.log(`still waiting: ${difference(actual, expected)}`)
    yield* Effect.sleep("100 millis")
  }
})

/** Asserts that an effect fails with this tag. */
export const fails = <A, E, R>(tag: string, effect: Effect.Effect<A, E, R>) =>
  Effect.match(effect, {
    onSuccess: (value) => assert.fail(`expected ${tag}, and got the result ${inspect(value)}`),
    onFailure: (error) => has(error, { _tag: tag })
  })

/**
 * Like `deepEqual`, but an object may have more fields, as it may in a later release.
 * In `expected`, `String` and `Number` stand for any value of that type.
 */
export const has = (actual: unknown, expected: unknown) => {
  if (!matches(actual, expected)) assert.fail(difference(actual, expected))
}

const difference = (actual: unknown, expected: unknown) =>
  `expected ${inspect(expected, { depth: 6 })}, and got ${inspect(actual, { depth: 6 })}`

const matches = (actual: any, expected: unknown): boolean => {
  if (expected === String) return typeof actual === "string"
  if (expected === Number) return typeof actual === "number"
  if (expected instanceof Date) return actual instanceof Date && +actual === +expected
  if (typeof expected !== "object" || expected === null) return actual === expected
  if (typeof actual !== "object" || actual === null) return false
  if (Array.isArray(expected) && actual.length !== expected.length) return false
  return Object.entries(expected).every(([key, value]) => matches(actual[key], value))
}
