import { assert, it } from "@effect/vitest"
import * as fc from "fast-check"
import * as Tally from "../src/limits/pure/Tally.ts"

const perMs = 3200

it(
  "[RT1] admits at most `calls` in any period, and refuses only what is, or just was, beyond that",
  { tags: "long" },
  () =>
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 150 }),
        fc.array(fc.oneof(fc.nat(40), fc.nat(3), fc.nat(150)), { minLength: 300, maxLength: 500 }),
        (calls, gaps) => {
          const call = { calls, perMs, id: "" }
          const admitted: Array<number> = []
          let [tally, nowMs] = [[] as Tally.Tally, 0]
          const within = (ms: number) => admitted.filter((atMs) => atMs > nowMs - ms).length
          for (const gap of gaps) {
            nowMs += gap
            const waitMs = Tally.waitMs(tally, call, nowMs)
            if (waitMs === 0) {
              assert.isBelow(within(perMs), calls)
              admitted.push(nowMs)
              tally = Tally.add(tally, call, nowMs)
              assert.isAtMost(tally.length, 16 + 33)
              continue
            }
            assert.isAtLeast(within(calls <= 16 ? perMs : perMs + perMs / 32), calls)
            assert.isAbove(Tally.waitMs(tally, call, nowMs + waitMs - 1), 0)
            assert.equal(Tally.waitMs(tally, call, nowMs + waitMs), 0)
          }
        }
      ),
      { numRuns: 40 }
    )
)

it("does not block a key for as long as a clock was set back", () => {
  const call = { calls: 1, perMs, id: "" }
  const tally = Tally.add([], call, 1e9)
  assert.deepEqual([Tally.waitMs(tally, call, 1e9 - 5), Tally.waitMs(tally, call, 0)], [3205, 0])
})

it("[RT3] knows a retry only for as long as the database keeps its outcome", () => {
  const call = { calls: 1, perMs: 86_400_000, id: "a" }
  const tally = Tally.add([], call, 0)
  const known = [Tally.has(tally, call, 599_999), Tally.has(tally, call, 600_000)]
  assert.deepEqual([...known, Tally.has(tally, { ...call, id: "b" }, 0)], [true, false, false])
})
