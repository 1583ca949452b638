import { assert, it } from "@effect/vitest"
import {
  backlogOf,
  fullPatience,
  holdsTooMuch,
  isExhausted,
  nextDueAtMs,
  patienceAfter
} from "../../../src/raft/pure/WritePace.ts"

const idle = { retainedMaxBytes: 1000, heldBytes: 0, unsavedBytes: 0, snapshotBytes: 0 }

it.each([
  [{}, undefined, false],
  [{ heldBytes: 250, unsavedBytes: 500 }, undefined, false],
  [{ heldBytes: 251 }, "catchUp", false],
  [{ unsavedBytes: 501 }, "snapshot", false],
  [{ unsavedBytes: 1000, snapshotBytes: 2000 }, undefined, false],
  [{ heldBytes: 900, unsavedBytes: 600 }, "catchUp", false],
  [{ heldBytes: 300, unsavedBytes: 1900 }, "snapshot", false],
  [{ unsavedBytes: 3999 }, "snapshot", false],
  [{ heldBytes: 1000, unsavedBytes: 4000 }, "snapshot", true]
] as const)("[RL26] with %o, writers are slowed for: %s", (usage, reason, exhausted) => {
  const backlog = backlogOf({ ...idle, ...usage })
  assert.strictEqual(backlog?.reason, reason)
  assert.strictEqual(isExhausted(backlog), exhausted)
})

it("[RL26] the delay starts at nothing, grows with the backlog, and ends at a second", () => {
  const delays = [500, 501, 1000, 1500, 1900, 2000, 3000].map((bytes) =>
    nextDueAtMs({ reason: "snapshot", bytes, maxBytes: 2000, horizonMs: 10_000 }, 10, 0, 0)
  )
  assert.deepStrictEqual(delays.map(Math.round), [0, 0, 33, 133, 933, 1000, 1000])
})

it("[RL26] delays add up, and a pause earns little credit", () => {
  const backlog = { reason: "snapshot", bytes: 1250, maxBytes: 2000, horizonMs: 10_000 } as const
  assert.closeTo(nextDueAtMs(backlog, 15, 300, 0), 400, 0.001)
  assert.closeTo(nextDueAtMs(backlog, 15, 0, 60_000), 60_080, 0.001)
})

it.each([
  ["a few held entries", [[250, 600]], false],
  ["a catch-up of 59 s", [[500, 59]], false],
  ["a catch-up of 60 s", [[500, 60]], true],
  ["a nearly full log", [[950, 1]], true],
  [
    "attempts in a row",
    [
      [500, 40],
      [100, 40],
      [500, 20]
    ],
    true
  ],
  [
    "catch-ups with a pause",
    [
      [500, 40],
      [0, 40],
      [500, 40]
    ],
    false
  ],
  [
    "five minutes of rest",
    [
      [950, 1],
      [950, 300]
    ],
    false
  ]
] as const)("[RL26] after %s, the patience is used up: %j %s", (_, phases, isUsedUp) => {
  let patience = fullPatience
  for (const [heldBytes, seconds] of phases)
    patience = patienceAfter(patience, { ...idle, heldBytes }, 1000 * seconds)
  assert.strictEqual(patience.restMs > 0, isUsedUp)
})

it("[RL26] a large snapshot gets more time, but no more memory", () => {
  const usage = { ...idle, heldBytes: 500, snapshotBytes: 1e9 }
  assert.strictEqual(patienceAfter(fullPatience, usage, 190_000).restMs, 0)
  assert.isTrue(holdsTooMuch({ ...usage, heldBytes: 950 }))
})
