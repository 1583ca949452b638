import { assert, it } from "@effect/vitest"
import { AuditPace } from "../src/node/pure/AuditPace.ts"

/** The percentage of a core that steps of 2 ms take in each minute, at these rates of entries. */
const percents = (...rates: ReadonlyArray<number>) => {
  const pace = new AuditPace(0, 0)
  let [nowMs, index] = [0, 0]
  return rates.map((entriesPerSecond) => {
    const endMs = nowMs + 60_000
    let workMs = 0
    while (nowMs < endMs) {
      const elapsedMs = 2 + pace.restMs(2, nowMs, Math.floor(index))
      workMs += 2
      nowMs += elapsedMs
      index += (entriesPerSecond * elapsedMs) / 1000
    }
    return workMs / 600
  })
}

it.each([
  [0, 0.1],
  [1, 0.1],
  [5, 0.5],
  [20, 0.5],
  [40, 1],
  [200, 2],
  [10_000, 2]
])("[DB50] at %d entries a second, the audit takes %d percent of a core", (rate, expected) => {
  assert.approximately(percents(rate, rate)[1]!, expected, expected / 20)
})

it("[DB50] a running audit slows down within seconds when the writes end", () => {
  assert.isBelow(percents(10_000, 0)[1]!, 0.3)
})
