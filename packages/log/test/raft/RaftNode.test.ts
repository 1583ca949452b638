import { assert, it } from "@effect/vitest"
import { withVoters } from "@distri/raft/membership/Configuration"
import type { App, Message, VoteResp } from "@distri/raft/Message"
import { bootstrapState } from "@distri/raft/Restored"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Scheduler from "effect/Scheduler"
import { long } from "../../../harness/tags.ts"
import { RaftNode } from "../../src/raft/RaftNode.ts"
import type { Outcome } from "../../src/raft/proposals.ts"
import { LogClock } from "../../src/raft/pure/LogClock.ts"
import { Ambiguous } from "../../src/protocol/ReplicatedLog.ts"
import type { LogStorage } from "../../src/storage/LogStorage.ts"

it.effect(
  "[RL9] a leader that steps down leaves its successor time to commit what it proposed",
  () =>
    Effect.gen(function* () {
      const { raftNode, passes, receives } = yield* make("memory")
      yield* receives()
      raftNode.enqueue({ _tag: "CampaignRequested" })
      yield* receives(granted("PreVoteResp"))
      yield* receives(granted("VoteResp"))
      assert.isTrue(raftNode.isLeader)
      const told: Array<Outcome> = []
      const reply = (what: Outcome) => void told.push(what)
      raftNode.propose({ id: "w", data: new Uint8Array(1), deadlineMs: 60_000, reply })
      yield* receives()
      // No peer replies, so the leader steps down on a tick.
      for (let tick = 0; tick < 40 && raftNode.isLeader; tick += 1) yield* passes(100)
      assert.isFalse(raftNode.isLeader)
      assert.deepStrictEqual(told, [])
      yield* passes(900)
      assert.deepStrictEqual(told, [])
      yield* passes(200)
      assert.deepStrictEqual(told, [new Ambiguous({ id: "w" })])
    })
)

const resting = Effect.gen(function* () {
  const disk = { hangs: false }
  const node = yield* make("disk", disk, ["a/1"])
  assert.isFalse(node.raftNode.isAtRest)
  for (let tick = 0; tick < 30; tick += 1) yield* node.passes(100)
  const rest = yield* Effect.forkChild(node.raftNode.rest())
  node.skips(60_000)
  node.raftNode.barrier(() => {})
  yield* node.receives()
  assert.isUndefined(rest.pollUnsafe())
  return { ...node, disk, rest }
})

it.effect("[RL23] the only member rests until a write, and notices if that hangs", () =>
  Effect.gen(function* () {
    const { disk, passes, raftNode, receives, rest, skips } = yield* resting
    disk.hangs = true
    raftNode.propose({ id: "w", data: new Uint8Array(1), deadlineMs: Infinity, reply: () => {} })
    yield* receives()
    assert.isDefined(rest.pollUnsafe())
    // A pause of the process is not held against the disk.
    skips(60_000)
    assert.equal(raftNode.diskProblem, undefined)
    for (let tick = 0; tick < 110; tick += 1) yield* passes(100)
    assert.equal(raftNode.diskProblem?.state, "blocked")
  })
)

it.effect("[RL23] a leader with a learner does not rest", () =>
  Effect.gen(function* () {
    const { passes, raftNode, rest } = yield* resting
    raftNode.proposeConfChange([{ kind: "AddLearner", node: "b/1" }])
    for (let tick = 0; tick < 5; tick += 1) yield* passes(100)
    assert.isDefined(rest.pollUnsafe())
    assert.isFalse(raftNode.isAtRest)
  })
)

it.effect("[RA18] a paused node does not replay missed ticks, and starts no election", () =>
  Effect.gen(function* () {
    const { raftNode, passes, receives, sleeps } = yield* make("memory")
    yield* receives(append)
    yield* sleeps(50)
    assert.strictEqual(raftNode.view.role, "follower")
    // Without the pause, the same number of ticks starts an election.
    for (let tick = 0; tick < 50; tick += 1) yield* passes(100)
    assert.notStrictEqual(raftNode.view.role, "follower")
  })
)

it.effect("[RA7] a node with an outdated folder stops and reports the missing entries", () =>
  Effect.gen(function* () {
    const { raftNode, ended, receives } = yield* make("disk", { hangs: false })
    yield* receives(append)
    const heartbeat = { ...ofB, _tag: "Heartbeat", term: 1, read: 0 } as const
    yield* receives({ ...heartbeat, commit: 2 })
    assert.strictEqual(raftNode.view.log.commit, 2)
    // Addressed to the previous incarnation.
    yield* receives({ ...heartbeat, to: "a/0", commit: 5 })
    assert.isUndefined(ended())
    yield* receives({ ...heartbeat, commit: 5 })
    const exit = ended()
    assert.isTrue(exit !== undefined && Exit.isFailure(exit))
    assert.include(String(exit), "lacks 3 entries that the node had acknowledged")
  })
)

long(it.effect)("[RA15] a follower with a hung disk buffers a bounded number of batches", () =>
  Effect.gen(function* () {
    const { raftNode, receives } = yield* make("disk")
    for (let sent = 0; sent < 3000; sent += 1) yield* receives(append)
    assert.isBelow(raftNode.disk.pending, 1100)
    assert.isAbove(raftNode.disk.pending, 1000)
  })
)

it.effect("[RL17] a follower with a hung disk publishes committed entries at the next tick", () =>
  Effect.gen(function* () {
    const disk = { hangs: false }
    const { raftNode, passes, receives } = yield* make("disk", disk)
    yield* receives(append)
    disk.hangs = true
    const shown = yield* Effect.forkChild(raftNode.committed.changed, { startImmediately: true })
    const [entry] = append.entries
    const next = { ...entry!, index: 3 }
    yield* receives({ ...append, prevIndex: 2, entries: [next], commit: 2 })
    assert.strictEqual(raftNode.committed.lastIndex, 2)
    assert.isUndefined(shown.pollUnsafe())
    yield* passes(100)
    assert.isDefined(shown.pollUnsafe())
  })
)

it.effect("any number of entries may be committed at once, as when a node starts", () =>
  Effect.gen(function* () {
    const { raftNode, ended, receives } = yield* make("memory")
    const [first] = append.entries
    const entries = Array.from({ length: 200_000 }, (_, at) => ({ ...first!, index: 2 + at }))
    const commit = entries.at(-1)!.index
    yield* receives({ ...append, entries, commit })
    assert.isUndefined(ended())
    assert.strictEqual(raftNode.committed.lastIndex, commit)
  })
)

it.effect("[RL5] a read that came during a round gets the next one without further input", () =>
  Effect.gen(function* () {
    const { raftNode, receives, sent } = yield* make("memory")
    const requests = () => sent.filter((message) => message._tag === "ReadIndex")
    for (let read = 0; read < 2; read += 1) {
      raftNode.barrier(() => {})
      yield* receives(append)
    }
    assert.lengthOf(requests(), 1)
    yield* receives({ ...requests()[0]!, ...ofB, _tag: "ReadIndexResp", index: 1 })
    assert.lengthOf(requests(), 2)
  })
)

const ofB = { from: "b/1", to: "a/1" } as const

const granted = (_tag: VoteResp["_tag"]): VoteResp => ({
  ...ofB,
  _tag,
  term: 2,
  granted: true,
  commit: 0,
  commitTerm: 0
})

const append: App = {
  ...ofB,
  _tag: "App",
  term: 1,
  prevIndex: 1,
  prevTerm: 1,
  entries: [{ term: 1, index: 2, kind: "noop", time: 0, data: new Uint8Array() }],
  commit: 1
}

/** Builds the first of the voters. While its disk hangs, writes never complete. */
const make = Effect.fnUntraced(function* (
  durability: "memory" | "disk",
  disk: { readonly hangs: boolean } = { hangs: true },
  voters = ["a/1", "b/1"]
) {
  let now = 0
  const sent: Array<Message> = []
  const dispatcher = (yield* Scheduler.Scheduler).makeDispatcher()
  const raftNode = new RaftNode({
    id: "a/1",
    log: "log",
    restored: bootstrapState(withVoters(voters)),
    storage: {
      durability,
      isFull: () => false,
      write: () => (disk.hangs ? Effect.never : Effect.void)
    } as unknown as LogStorage["Service"],
    senders: {
      enqueue: (messages: ReadonlyArray<Message>) => sent.push(...messages),
      ping: () => {},
      isDisconnected: () => false,
      flush: () => {}
    } as never,
    random: () => 0.5,
    nowMs: () => now,
    clock: new LogClock({
      restoredMs: 0,
      nowMs: () => now,
      wallMs: () => now,
      suspendedMs: () => 0,
      onJump: () => {}
    }),
    retainedMaxBytes: 1024 * 1024,
    tickMs: 100,
    raft: {},
    onSnapshotNeeded: () => {},
    onFull: () => {},
    defer: (task) => dispatcher.scheduleTask(task, 0),
    checkOrFetchSnapshot: () => true
  })
  const running = yield* Effect.forkScoped(raftNode.run)
  yield* Effect.forkScoped(raftNode.disk.run)
  const settle = Effect.repeat(Effect.yieldNow, { times: 6 })
  return {
    raftNode,
    sent,
    ended: () => running.pollUnsafe(),
    receives: (...messages: ReadonlyArray<Message>) =>
      Effect.suspend(() => {
        raftNode.receive(messages)
        return settle
      }),
    skips: (ms: number) => void (now += ms),
    /** Delivers this many ticks at once. */
    sleeps: (ticks: number) =>
      Effect.suspend(() => {
        now += ticks * 100
        for (let tick = 0; tick < ticks; tick += 1) raftNode.tick()
        return settle
      }),
    passes: (ms: number) =>
      Effect.suspend(() => {
        now += ms
        raftNode.tick()
        return settle
      })
  }
})
