import { assert, it } from "@effect/vitest"
import type { Message } from "@distri/raft/Message"
import { LogClock } from "../../../src/raft/pure/LogClock.ts"

const day = 24 * 3600 * 1000
const hour = 3600 * 1000

/** The clock of a node whose log time is 1,000,000. Times in the tests are relative to that. */
const make = ({ hasSeenEntry = true, restoredMs = 0, seenMs = 1_000_000 } = {}) => {
  const leaps: Array<number> = []
  const lags: Array<number> = []
  /** How far the clocks of the other voters are ahead of the monotonic clock. */
  const others: Array<number | undefined> = []
  const machine = { nowMs: 0, wallMs: 0, suspendedMs: 0 }
  const clock = new LogClock({
    restoredMs,
    nowMs: () => machine.nowMs,
    wallMs: () => 1_000_000 + machine.wallMs,
    suspendedMs: () => machine.suspendedMs,
    otherClocksMs: () =>
      others.map((ms) => (ms === undefined ? ms : 1_000_000 + machine.nowMs + ms)),
    onBehind: (behindMs) => lags.push(behindMs),
    onJump: (aheadMs) => leaps.push(aheadMs)
  })
  const entries = [{ time: seenMs }]
  if (hasSeenEntry) clock.observe({ _tag: "App", entries } as unknown as Message)
  const next = (nowMs: number, wallMs: number) => {
    Object.assign(machine, { nowMs, wallMs })
    return clock.next() - 1_000_000
  }
  return { lags, leaps, machine, next, others }
}

it("[RL18] a clock that is a day ahead for a second advances log time by only a few seconds", () => {
  const { leaps, next } = make()
  assert.strictEqual(next(100, 100), 100)
  // The number of entries in between makes no difference.
  for (let nowMs = 101; nowMs <= 1100; nowMs += 1) next(nowMs, day + nowMs)
  const after = next(1101, 1101)
  assert.isAtLeast(after, 1101)
  assert.isAtMost(after, 1101 + 7000)
  assert.strictEqual(leaps.length, 1)
  // Log time is correct again once the wall clock has caught up.
  assert.strictEqual(next(20_000, 20_000), 20_000)
})

it("[RL18] log time follows a slow clock that is corrected", () => {
  const { next } = make()
  assert.strictEqual(next(0, hour), 5000)
  for (let nowMs = 1000; nowMs < 1.1 * hour; nowMs += 1000) next(nowMs, hour + nowMs)
  assert.strictEqual(next(1.1 * hour, 2.1 * hour), 2.1 * hour)
})

it("[RL18] time in suspend counts as elapsed, once", () => {
  const { leaps, machine, next } = make()
  machine.suspendedMs = hour
  assert.strictEqual(next(10, hour + 10), hour + 10)
  assert.isBelow(next(20, 2 * hour + 20), hour + 6000)
  assert.strictEqual(leaps.length, 1)
})

it("[RL18] time without entries counts as elapsed", () => {
  assert.strictEqual(make().next(day, day), day)
})

it("[RL18] the zero timestamp of a new cloud does not hold the clock back", () => {
  const { leaps, next } = make({ seenMs: 0 })
  assert.strictEqual(next(100, 100), 100)
  assert.deepStrictEqual(leaps, [])
})

it("[RL18] after a start a sole voter trusts its clock, but log time never goes back", () => {
  const { leaps, next } = make({ hasSeenEntry: false })
  assert.strictEqual(next(0, 5 * day + 0.5), 5 * day)
  assert.deepStrictEqual(leaps, [])
  const late = make({ hasSeenEntry: false, restoredMs: 1_000_000 + hour })
  assert.strictEqual(late.next(0, 0), hour)
  assert.deepStrictEqual(late.lags, [hour])
  // After the correction, the clock is only slightly ahead of log time.
  assert.strictEqual(late.next(1000, hour + 3000), hour + 3000)
})

it.each([
  ["ahead", 9, [3, 3], 3],
  ["behind", -9, [3, 3], 3],
  ["right, beside a wrong one", 3, [3, 9], 3],
  ["ahead, with a voter down", 9, [3, undefined], 3],
  ["right, with a voter down and one ahead", 3, [9, undefined], 3],
  ["right, with a voter down and one behind", 3, [-9, undefined], 0],
  ["ahead, and the only one known", 9, [undefined, undefined], 0],
  ["ahead, like one more of five", 9, [9, 3, undefined, undefined], 3]
])("[RL24] after a restart, with a clock that is %s", (_, own, days, expected) => {
  // The entry that it has seen is the first of another leader, which repeats the old time.
  const { next, others } = make({ restoredMs: 1_000_000 })
  others.push(...days.map((each) => each && each * day))
  assert.strictEqual(next(0, own * day), expected * day)
  assert.strictEqual(next(hour, own * day + hour), expected * day + hour)
})

it("[RL24] a running leader does not catch up with its wrong clock, nor leap with all clocks", () => {
  const { next, others } = make()
  others.push(0, 0)
  for (let nowMs = 0; nowMs <= hour; nowMs += 5000)
    assert.strictEqual(next(nowMs, day + nowMs), nowMs)
  others.fill(day)
  assert.strictEqual(next(hour, day + hour), hour + 5000)
})
