import { assert, it } from "@effect/vitest"
import { startStopwatch } from "./hang.ts"

it.each([
  ["a deadlock counts in full", [[0, 0]], 1000],
  ["a loop on a busy machine counts its CPU time", [[200, 800]], 200],
  [
    "the waits of a caller and its server are left out",
    [
      [50, 300],
      [50, 400]
    ],
    300
  ],
  [
    "overlapping waits do not stop the clock",
    [
      [100, 900],
      [200, 800]
    ],
    200
  ],
  ["without data on processes, it is the wall clock", [], 1000]
] as const)("the stopwatch: %s", (_, timesPerSecond, expectedMs) => {
  let seconds = 0
  const elapsedMs = startStopwatch(() => ({
    wallMs: 1000 * ++seconds,
    threads: new Map(
      timesPerSecond.map(([run, wait], pid) => [
        pid,
        { runMs: run * seconds, waitMs: wait * seconds }
      ])
    )
  }))
  assert.deepEqual([elapsedMs(), elapsedMs()], [expectedMs, 2 * expectedMs])
})
