import { assert, it } from "@effect/vitest"
import * as SeenVersion from "../../src/calls/pure/SeenVersion.ts"

const told = (
  ...answers: ReadonlyArray<readonly [log: string, version: number, nowMs?: number]>
) => {
  const { log, version } = answers.reduce(
    (seen, [log, version, nowMs = 1000]) => SeenVersion.update(seen, { log, version }, nowMs),
    SeenVersion.initial
  )
  return [log, version]
}

it("[DB10] the seen version of a log never decreases", () => {
  assert.deepStrictEqual(told(["a", 5], ["a", 3], ["", 9]), ["a", 5])
})

it("[DB10] switches to a new log and its version on the first reply from that log", () => {
  assert.deepStrictEqual(told(["a", 5], ["b", 1]), ["b", 1])
})

it("[DB10] a node that is still on the previous log does not switch the client back", () => {
  assert.deepStrictEqual(told(["a", 5], ["b", 1], ["a", 6]), ["b", 1])
  // If replies from the previous log keep arriving, that log is the current one after all.
  assert.deepStrictEqual(told(["a", 5], ["b", 1], ["a", 6, 100_000]), ["a", 6])
})
