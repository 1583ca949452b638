/** Tests early elections after a leader crash, and the pruning of contact times. */
import { assert, it } from "@effect/vitest"
import type { Role } from "@distri/raft/Output"
import { LastContact, LeaderFailureDetector } from "../../src/raft/leaderMonitor.ts"

it("[LM25] voters campaign in order, each on every tick for a second", () => {
  assert.deepStrictEqual(asksAt(0), [0, 1, 2, 3, 4, 5, 6, 7, 8, 9])
  assert.deepStrictEqual(asksAt(1), [2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
  assert.deepStrictEqual(asksAt(2), [4, 5, 6, 7, 8, 9, 10, 11, 12, 13])
})

it("[LM25] after a split vote, candidates retry once, at different times", () => {
  assert.deepStrictEqual(asksAt(0, "candidate"), [4])
  assert.deepStrictEqual(asksAt(1, "candidate"), [6])
})

it("[LM25] a message from the leader cancels the early election", () => {
  const loss = new LeaderFailureDetector()
  assert.isFalse(loss.onSendFailed(0, 0))
  assert.isFalse(loss.onSendFailed(90, 0))
  loss.reset()
  assert.isFalse(loss.onSendFailed(110, 0))
  assert.isTrue(loss.onSendFailed(210, 0))
  loss.reset()
  assert.isFalse(loss.tick("follower"))
})

/** The ticks, of the first twenty, at which the voter of rank `place` campaigns. */
const asksAt = (place: number, role: Role = "preCandidate"): ReadonlyArray<number> => {
  const loss = new LeaderFailureDetector()
  loss.onSendFailed(0, place)
  assert.isTrue(loss.onSendFailed(100, place))
  return Array.from({ length: 20 }, (_, tick) => tick).filter(() => loss.tick(role))
}

it("[LM6] a non-member is pruned after ten minutes of silence", () => {
  const lastContact = new LastContact()
  lastContact.set("member/1", 0)
  lastContact.set("gone/1", 0)
  lastContact.set("gone/2", 1)
  lastContact.prune((id) => id === "member/1", 600_001)
  assert.deepStrictEqual(
    ["member/1", "gone/1", "gone/2"].map((id) => lastContact.get(id)),
    [0, undefined, 1]
  )
})
