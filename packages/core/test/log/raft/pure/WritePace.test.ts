import { assert, it } from "@effect/vitest"
import { backlogOf, isExhausted, nextDueAtMs } from "../../../../src/log/raft/pure/WritePace.ts"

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
    nextDueAtMs({ reason: "snapshot", bytes, maxBytes: 2000 }, 10, 0, 0)
  )
  assert.deepStrictEqual(delays.map(Math.round), [0, 0, 33, 133, 933, 1000, 1000])
})

it("[RL26] delays add up, and a pause earns little credit", () => {
  const backlog = { reason: "snapshot", bytes: 1250, maxBytes: 2000 } as const
  assert.closeTo(nextDueAtMs(backlog, 15, 300, 0), 400, 0.001)
  assert.closeTo(nextDueAtMs(backlog, 15, 0, 60_000), 60_080, 0.001)
})
