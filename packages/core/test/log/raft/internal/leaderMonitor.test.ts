/** When a voter asks for votes after the process of its leader has ended. */
import { assert, it } from "@effect/vitest"
import type { Role } from "@distri/raft/Output"
import { LeaderLoss } from "../../../../src/log/raft/internal/leaderMonitor.ts"

it("[LM25] voters ask in their order, and each at every tick for a second", () => {
  assert.deepStrictEqual(asksAt(0), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
  assert.deepStrictEqual(asksAt(1), [2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
  assert.deepStrictEqual(asksAt(2), [4, 5, 6, 7, 8, 9, 10, 11, 12, 13])
})

it("[LM25] votes that were split are asked for once more, and not at the same time", () => {
  assert.deepStrictEqual(asksAt(0, "candidate"), [4])
  assert.deepStrictEqual(asksAt(1, "candidate"), [6])
})

it("[LM25] a leader that is heard again is none that is gone", () => {
  const loss = new LeaderLoss()
  assert.isFalse(loss.failed(0, 0))
  assert.isFalse(loss.failed(90, 0))
  loss.reset()
  assert.isFalse(loss.failed(110, 0))
  assert.isTrue(loss.failed(210, 0))
  loss.reset()
  assert.isFalse(loss.isDue("follower"))
})

/** The ticks, of the first twenty, at which the voter at `place` asks. */
const asksAt = (place: number, role: Role = "preCandidate"): ReadonlyArray<number> => {
  const loss = new LeaderLoss()
  loss.failed(0, place)
  assert.isTrue(loss.failed(100, place))
  return Array.from({ length: 20 }, (_, tick) => tick).filter(() => loss.isDue(role))
}
