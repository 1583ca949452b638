import { assert, it } from "@effect/vitest"
import { type Outcome, ReadIndex } from "../../src/raft/readIndex.ts"
import { Unavailable } from "../../src/protocol/ReplicatedLog.ts"

it("[RL5] a read that arrives during a round waits for the next round", () => {
  const { ask, readIndex } = makeBarriers()
  const first = ask(0)
  const token = readIndex.startRoundIfDue(0)!
  const late = ask(1)
  assert.isUndefined(readIndex.startRoundIfDue(2))
  readIndex.completeRound(token, 7)
  assert.deepStrictEqual([first, late], [[7], []])
  const next = readIndex.startRoundIfDue(3)!
  assert.isAbove(next, token)
  readIndex.completeRound(next, 9)
  assert.deepStrictEqual(late, [9])
})

it("[RL5] a lost round is retried, and the retry serves all earlier reads", () => {
  const { ask, readIndex } = makeBarriers()
  const first = ask(0)
  readIndex.startRoundIfDue(0)
  const late = ask(200)
  assert.isUndefined(readIndex.startRoundIfDue(299))
  const again = readIndex.startRoundIfDue(300)!
  readIndex.completeRound(again, 8)
  assert.deepStrictEqual([first, late], [[8], [8]])
})

it("[RL5] a slow round still serves exactly the reads that arrived before it", () => {
  const { ask, readIndex } = makeBarriers()
  const first = ask(0)
  const slow = readIndex.startRoundIfDue(0)!
  const late = ask(200)
  const next = readIndex.startRoundIfDue(300)!
  const later = ask(350)
  readIndex.completeRound(slow, 5)
  assert.deepStrictEqual([first, late, later], [[5], [], []])
  readIndex.startRoundIfDue(600)
  readIndex.completeRound(next, 8)
  assert.deepStrictEqual([first, late, later], [[5], [8], []])
})

it("[RL5] a reply to a round from before a restart is ignored", () => {
  const { ask, readIndex } = makeBarriers()
  const first = ask(0)
  const token = readIndex.startRoundIfDue(0)!
  readIndex.completeRound(token + 1_000_000, 5)
  readIndex.completeRound(token - 1, 5)
  assert.deepStrictEqual(first, [])
})

it("[RL14] a cancelled read gets no reply and delays no other read", () => {
  const { readIndex } = makeBarriers()
  const told: Array<Outcome> = []
  const abandon = [0, 1].map(() => readIndex.add(0, (answer) => told.push(answer)))
  abandon[0]!()
  const token = readIndex.startRoundIfDue(0)!
  abandon[1]!()
  readIndex.completeRound(token, 3)
  assert.deepStrictEqual(told, [])
  assert.isUndefined(readIndex.startRoundIfDue(1000))
})

it("[RL16] reads fail with a reason on timeout and on close", () => {
  const { ask, readIndex } = makeBarriers()
  const [old, young] = [ask(0), ask(100)]
  readIndex.startRoundIfDue(0)
  readIndex.expire(4999, "NoQuorum")
  assert.deepStrictEqual(old, [])
  readIndex.expire(5000, "NoQuorum")
  assert.deepStrictEqual([old, young], [[new Unavailable({ reason: "NoQuorum" })], []])
  const waiting = ask(5000)
  readIndex.close("Stopping")
  const stopping = new Unavailable({ reason: "Stopping" })
  assert.deepStrictEqual([young, waiting], [[stopping], [stopping]])
})

const makeBarriers = () => {
  const readIndex = new ReadIndex(1000)
  return {
    readIndex,
    /** The replies to a read: at most one. */
    ask: (nowMs: number) => {
      const told: Array<Outcome> = []
      readIndex.add(nowMs, (answer) => told.push(answer))
      return told
    }
  }
}
