/** The pure rules of flow control, against slow and obvious models. */
import { assert, it } from "@effect/vitest"
import { Random } from "../../simulation/src/random/Random.ts"
import * as Contention from "../src/jobs/pure/Contention.ts"
import { Lanes } from "../src/jobs/pure/Lanes.ts"
import * as Rate from "../src/jobs/pure/Rate.ts"

it.each([1, 2, 3, 4])("[WF96] greedy claims keep all rates, and nearly reach one (%i)", (seed) => {
  const random = new Random(seed, "rates")
  const rates = [
    { jobs: random.integer(1, 200), perMs: 1000 },
    { jobs: random.integer(20, 600), perMs: 5000 }
  ]
  const starts: Array<number> = []
  let history: ReadonlyArray<Rate.Claim> = []
  let nowMs = 0
  const ageOf = (at: number) => nowMs - at
  while (nowMs < 40_000) {
    const { jobs, waitMs } = Rate.roomOf(rates, history, ageOf)
    assert.equal(jobs === 0, waitMs > 0)
    if (jobs === 0) nowMs += waitMs
    else {
      const [count, windowMs] = [random.integer(1, jobs), random.pick([10, 50])]
      history = [...Rate.compact(rates, history, ageOf), [nowMs, count, windowMs]]
      assert.isBelow(history.length, 80)
      for (let job = 0; job < count; job++) starts.push(nowMs + random.pick([0, windowMs]))
      nowMs += random.integer(0, 20)
    }
  }
  starts.sort((one, other) => one - other)
  for (const { jobs, perMs } of rates)
    assert.isTrue(starts.every((at, index) => (starts[index + jobs] ?? Infinity) - at > perMs))
  const possible = Math.min(...rates.map(({ jobs, perMs }) => (jobs * nowMs) / perMs))
  assert.isAbove(starts.length, 0.85 * possible)
})

it("[WF96] the start window grows until slow commits fit, and shrinks again", () => {
  const window = new Rate.StartWindow([{ jobs: 5, perMs: 1000 }])
  const admitted = (delayMs: number) => window.admits(delayMs, window.ms)
  assert.deepEqual([300, 300, 300, 300].map(admitted), [false, false, true, true])
  assert.equal(window.ms, 400)
  assert.deepEqual([5, 5, 5].map(admitted), [true, true, true])
  assert.equal(window.ms, 100)
})

it("[WF97] a circle begins after the last lane, and has only lanes that are awake", () => {
  const lanes = new Lanes()
  for (const lane of ["3a", "3b", "3c", "3d", "2z", "4a"]) lanes.wake(lane)
  assert.deepEqual([...lanes.circle(3, "3b")], ["3c", "3d", "3a", "3b"])
  const { version } = lanes
  lanes.rest("3a", version)
  lanes.rest("3b", version, 50)
  lanes.rest("3c", version, Infinity)
  lanes.wake("3d")
  lanes.rest("3d", version)
  assert.deepEqual([...lanes.circle(3)], ["3d"])
  lanes.wakeUntil(50)
  for (const group of ["a", "c"]) lanes.wakeGroup(group)
  assert.deepEqual([...lanes.circle(3)], ["3b", "3c", "3d"])
  assert.equal(lanes.nextWakeMs, Infinity)
})

it.each([
  [{ claimer: "me" }, false],
  [{ claimer: "other" }, true],
  [{ claimer: "other", leavesWork: true }, false],
  [{ claimer: "me", reservedBy: "other" }, true],
  [{ claimer: "other", reservedBy: "me" }, false]
])("after %j, a node waits: %s, but not for ever", (last, waits) => {
  assert.equal(Contention.waitMsOf(last, "me", 0) > 0, waits)
  assert.isAtMost(Contention.waitMsOf(last, "me", 250), 0)
})
