import { assert, it } from "@effect/vitest"
import type { Entry } from "@distri/raft/Entry"
import { type Outcome, type Proposal, Proposals } from "../../src/raft/proposals.ts"
import { Ambiguous, Unavailable } from "../../src/protocol/ReplicatedLog.ts"
import { Overloaded } from "@distri/rpc/request/RpcError"

const noLeader = new Unavailable({ reason: "NoLeader" })
const inDoubt = new Ambiguous({ id: "id" })

it("[RL2] an append is answered with its index once its entry is committed", () => {
  const { add, proposals } = make()
  const [one, two] = [add(), add()]
  const { data, token } = proposals.nextBatch(1000)!
  assert.strictEqual(data.length, 2)
  proposals.onAccepted(token, 5, 3)
  proposals.onCommitted(entry(5, 3))
  assert.deepStrictEqual([one, two], [[5], []])
  proposals.onCommitted(entry(6, 3))
  assert.deepStrictEqual(two, [6])
  assert.deepStrictEqual(proposals.usage, { count: 0, bytes: 0 })
})

it("[RL9] an append is refused when another entry is committed in its place", () => {
  const { accepted, proposals } = make()
  const told = accepted(5, 3)
  proposals.onCommitted(entry(5, 4))
  assert.deepStrictEqual(told, [noLeader])
})

it("[RL9] a batch that Raft rejects fails, and an unknown outcome stays Ambiguous", () => {
  const { accepted, add, proposals } = make()
  const refused = add()
  proposals.onRefused(proposals.nextBatch(1000)!.token, noLeader)
  assert.deepStrictEqual(refused, [noLeader])
  // A later term reuses the index, so the outcome of the first proposal is unknown.
  const first = accepted(5, 3)
  const second = accepted(5, 6)
  assert.deepStrictEqual(first, [inDoubt])
  proposals.onCommitted(entry(5, 6))
  assert.deepStrictEqual(second, [5])
  const skipped = accepted(7, 6)
  const beyond = accepted(9, 6)
  proposals.onSnapshotInstalled(8)
  assert.deepStrictEqual([skipped, beyond], [[inDoubt], []])
  proposals.abandon()
  assert.deepStrictEqual(beyond, [inDoubt])
  assert.deepStrictEqual(proposals.usage, { count: 0, bytes: 0 })
})

it("[RL9] at the deadline, queued proposals are rejected and accepted ones are Ambiguous", () => {
  const { accepted, add, proposals } = make()
  const proposed = accepted(5, 3)
  const queued = add()
  proposals.expire(999)
  assert.deepStrictEqual([proposed, queued], [[], []])
  proposals.expire(1000)
  assert.deepStrictEqual(proposed, [inDoubt])
  assert.deepStrictEqual(queued, [new Unavailable({ reason: "NoQuorum" })])
  // A rejected proposal is not passed to Raft.
  assert.isUndefined(proposals.nextBatch(1000))
})

it("[RL13] the limits also count cancelled proposals", () => {
  const proposals = new Proposals({ proposalsMax: 3, proposalsMaxBytes: 1000 })
  const all = [proposal(), proposal(), proposal()]
  for (const one of all) assert.isUndefined(proposals.add(one))
  assert.instanceOf(proposals.add(proposal()), Overloaded)
  proposals.onAccepted(proposals.nextBatch(1000)!.token, 5, 3)
  for (const one of all) one.reply = undefined
  assert.instanceOf(proposals.add(proposal()), Overloaded)
  proposals.onCommitted(entry(5, 3))
  assert.instanceOf(proposals.add(proposal(new Uint8Array(1000))), Overloaded)
  assert.isUndefined(proposals.add(proposal()))
})

it("[RL14] a proposal that is cancelled while queued is discarded", () => {
  const proposals = new Proposals({ proposalsMax: 10, proposalsMaxBytes: 1000 })
  const one = proposal()
  proposals.add(one)
  one.reply = undefined
  assert.isUndefined(proposals.nextBatch(1000))
  assert.deepStrictEqual(proposals.usage, { count: 0, bytes: 0 })
})

it("batches fill up to their limit, in call order", () => {
  const proposals = new Proposals({ proposalsMax: 10, proposalsMaxBytes: 10_000 })
  for (const size of [100, 100, 900, 10]) proposals.add(proposal(new Uint8Array(size)))
  const sizes = () => proposals.nextBatch(400)?.data.map(({ length }) => length)
  assert.deepStrictEqual([sizes(), sizes(), sizes(), sizes()], [[100, 100], [900], [10], undefined])
  assert.isTrue(proposals.isQueueEmpty)
})

it("[RL16] on close, queued proposals are rejected and the others are Ambiguous", () => {
  const { accepted, add, proposals } = make()
  const proposed = accepted(5, 3)
  const handed = add()
  proposals.nextBatch(1000)
  const queued = add()
  proposals.close()
  assert.deepStrictEqual([proposed, handed], [[inDoubt], [inDoubt]])
  assert.deepStrictEqual(queued, [new Unavailable({ reason: "Stopping" })])
  assert.deepStrictEqual(proposals.usage, { count: 0, bytes: 0 })
})

const proposal = (data = new Uint8Array(1)): Proposal => ({
  id: "id",
  data,
  deadlineMs: 1000,
  reply: () => {}
})

const make = () => {
  const proposals = new Proposals({ proposalsMax: 100, proposalsMaxBytes: 10_000 })
  const add = () => {
    const told: Array<Outcome> = []
    proposals.add({ ...proposal(), reply: (answer) => void told.push(answer) })
    return told
  }
  /** Adds a proposal that Raft has accepted at `index`. */
  const accepted = (index: number, term: number) => {
    const told = add()
    proposals.onAccepted(proposals.nextBatch(1000)!.token, index, term)
    return told
  }
  return { accepted, add, proposals }
}

const entry = (index: number, term: number): Entry => ({
  index,
  term,
  kind: "command",
  time: 0,
  data: new Uint8Array(1)
})
