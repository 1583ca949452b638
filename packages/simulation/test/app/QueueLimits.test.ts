import { empty } from "@distri/store/state/State"
import { assert, it } from "vitest"
import { QueueLimits } from "../../src/app/QueueLimits.ts"

const attempt = {
  queue: "digests",
  group: "acme",
  collection: "jobs",
  id: "a",
  claim: "1",
  limits: { rates: [] },
  groupLimits: { rates: [{ jobs: 1, perMs: 10_000 }] }
}

/** The number of violations if a second job starts 8 s after the first. */
const violationsAt = (logAgeMs: number) => {
  let [nowMs, time, violations] = [0, 0, 0]
  const limits = new QueueLimits({
    nowMs: () => nowMs,
    state: () => ({ ...empty, time: time as typeof empty.time }),
    report: () => void (violations += 1)
  })
  limits.witness(attempt)()
  ;[nowMs, time] = [8000, logAgeMs]
  limits.witness(attempt)()
  return violations
}

it.for([
  ["keeps pace", 8000, 1],
  ["has leapt after a change of leader", 13_000, 1],
  ["runs at double speed after a skip", 16_000, 0]
] as const)("[SIM77] judges a rate while log time %s", ([, logAgeMs, expected]) =>
  assert.equal(violationsAt(logAgeMs), expected)
)
