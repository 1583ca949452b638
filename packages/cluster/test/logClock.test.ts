import { assert, it } from "vitest"
import { LogClock } from "../src/jobs/logClock.ts"

/** A node whose log time starts `lagMs` behind its wall clock. */
const makeNode = (lagMs: number) => {
  const now = { monotonicMs: 0, wallMs: 1_000_000_000, time: 1_000_000_000 - lagMs }
  let onState: (state: { time: number }) => void
  const clock = new LogClock(
    { current: () => now, onState: (listener: typeof onState) => (onState = listener) } as never,
    {
      monotonicTimeNanosUnsafe: () => BigInt(now.monotonicMs) * 1_000_000n,
      currentTimeMillisUnsafe: () => now.wallMs
    } as never,
    () => {}
  )
  /** Applies the next entry, and returns its log time. */
  const advance = (elapsedMs: number, logMs = elapsedMs, suspendedMs = 0) => {
    now.monotonicMs += elapsedMs
    now.wallMs += elapsedMs + suspendedMs
    now.time += logMs
    onState(now)
    return now.time
  }
  return { advance, clock }
}

it.for([1, 8, 80])("[WF96] a claim does not age at double speed, over %i entries", (entries) => {
  const { advance, clock } = makeNode(100_000)
  const at = advance(1)
  clock.noteSeen(at)
  for (let entry = 0; entry < entries; entry++) advance(8000 / entries, 16_000 / entries)
  assert.equal(clock.ageOf(at), 8000)
})

it("[WF96] a claim ages while the machine is suspended", () => {
  const { advance, clock } = makeNode(0)
  const at = advance(1)
  clock.noteSeen(at)
  advance(1000, 3_601_000, 3_600_000)
  assert.equal(clock.ageOf(at), 3_596_000)
})

it("[WF96] a claim from before the node's start keeps its age", () => {
  const { advance, clock } = makeNode(3_600_000)
  const at = clock.now()
  advance(600_000, 4_200_000)
  assert.equal(clock.ageOf(at), 4_195_000)
})
