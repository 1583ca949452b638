import { assert, it } from "@effect/vitest"
import { withVoters } from "@distri/raft/membership/Configuration"
import type { ConfChangeStep } from "@distri/raft/membership/ConfChange"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as TestClock from "effect/testing/TestClock"
import type { RaftNode } from "../../src/raft/RaftNode.ts"
import { LeaderChange } from "../../src/raft/leaderMonitor.ts"
import { Autopilot } from "../../src/membership/autopilot.ts"
import { defaultLimits } from "../../src/pure/VoterPolicy.ts"

it.effect("[LM17] a new leader rejects no candidate before all had time to poll", () =>
  Effect.gen(function* () {
    const { autopilot } = yield* make(["a/1"])
    autopilot.addCandidate("b/1")
    assert.isUndefined(autopilot.needsMember("b/1"))
    yield* TestClock.adjust("900 millis")
    assert.isUndefined(autopilot.needsMember("b/1"))
    yield* TestClock.adjust("200 millis")
    assert.isFalse(autopilot.needsMember("b/1"))
    // A third node makes three voters necessary, which the leader knows immediately.
    autopilot.addCandidate("c/1")
    assert.isTrue(autopilot.needsMember("c/1"))
  })
)

it.effect("[LM17] a follower does not decide whether a node is wanted", () =>
  Effect.gen(function* () {
    const { raftNode, autopilot } = yield* make(["a/1"])
    yield* TestClock.adjust("2 seconds")
    raftNode.isLeader = false
    assert.isUndefined(autopilot.needsMember("b/1"))
    yield* TestClock.adjust("200 millis")
    raftNode.isLeader = true
    assert.isUndefined(autopilot.needsMember("b/1"))
  })
)

it.effect("[LM3] a removed voter still counts towards the size of the cloud", () =>
  Effect.gen(function* () {
    const all = ["a/1", "b/1", "c/1", "d/1", "e/1", "f/1", "g/1"]
    const { changes } = yield* make(all)
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(
      changes.map(({ kind, node }) => `${kind} ${node}`),
      ["Remove g/1", "Remove f/1"]
    )
  })
)

it.effect("[LM6] a node in a crash loop is re-added at most six times a minute", () =>
  Effect.gen(function* () {
    const { changes, autopilot } = yield* make(["a/1"])
    autopilot.addCandidate("c/1")
    for (let life = 1; life <= 10; life += 1) {
      autopilot.addCandidate(`b/${life}`)
      yield* TestClock.adjust("100 millis")
    }
    assert.strictEqual(changes.length, 6)
    yield* TestClock.adjust("1 minute")
    autopilot.addCandidate("b/11")
    autopilot.addCandidate("c/1")
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(changes.at(-1), { kind: "AddLearner", node: "b/11" })
  })
)

it.effect("[LM8] a delayed poll does not re-add a node that left", () =>
  Effect.gen(function* () {
    const { changes, autopilot } = yield* make(["a/1"])
    autopilot.markLeaving("b/1")
    for (const id of ["b/1", "c/1", "d/1"]) autopilot.addCandidate(id)
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(changes[0], { kind: "AddLearner", node: "c/1" })
    assert.isFalse(autopilot.needsMember("b/1") ?? false)
  })
)

it.effect("[LM9] a learner whose first reply is slow is not removed", () =>
  Effect.gen(function* () {
    // Simulate a machine with a long uptime.
    yield* TestClock.adjust("1 hour")
    const { changes, raftNode } = yield* make(["a/1", "b/1"])
    raftNode.view.configuration = { ...withVoters(["a/1", "b/1"]), learners: ["c/1"] }
    raftNode.view.progress = [...raftNode.view.progress, { id: "c/1", match: 0 }]
    yield* TestClock.adjust("29 seconds")
    assert.deepStrictEqual(changes, [])
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(changes[0], { kind: "Remove", node: "c/1" })
  })
)

it.effect("[LM7] a voter that has not yet replied to a new leader is not removed", () =>
  Effect.gen(function* () {
    yield* TestClock.adjust("1 hour")
    const { changes, raftNode, autopilot } = yield* make(["a/1", "b/1", "c/1"])
    raftNode.lastContactMs.delete("c/1")
    autopilot.addCandidate("d/1")
    yield* TestClock.adjust("5 seconds")
    assert.deepStrictEqual(changes, [])
  })
)

it.effect("an idle leader checks twice a second, and sooner when a node arrives", () =>
  Effect.gen(function* () {
    const { changes, raftNode, autopilot } = yield* make(["a/1"])
    let looks = 0
    Object.defineProperty(raftNode.view, "pendingConfIndex", { get: () => void looks++ })
    yield* TestClock.adjust("10 seconds")
    assert.isAtMost(looks, 20)
    for (const id of ["b/1", "c/1"]) autopilot.addCandidate(id)
    yield* TestClock.adjust("100 millis")
    assert.deepStrictEqual(changes, [{ kind: "AddLearner", node: "b/1" }])
  })
)

interface FakeRaftNode extends Pick<RaftNode, "id" | "isMemberWithLeader" | "leaderChanged"> {
  isLeader: boolean
  readonly lastContactMs: Map<string, number>
  readonly proposeConfChange: (steps: ReadonlyArray<ConfChangeStep>) => void
  readonly view: {
    configuration: ReturnType<typeof withVoters>
    readonly log: { readonly applied: number; readonly lastIndex: number }
    readonly pendingConfIndex: number
    readonly transferee: undefined
    progress: ReadonlyArray<{ readonly id: string; readonly match: number }>
  }
}

/** The autopilot of a leader whose members all respond. Records all changes, and applies removals. */
const make = Effect.fnUntraced(function* (voters: ReadonlyArray<string>) {
  const changes: Array<ConfChangeStep> = []
  const lastContactMs = new Map(voters.map((id) => [id, 0]))
  const leaderChange = new LeaderChange()
  leaderChange.update("a/1")
  let leads = true
  const raftNode: FakeRaftNode = {
    id: "a/1",
    get isLeader() {
      return leads
    },
    set isLeader(now) {
      leads = now
      leaderChange.update(now ? "a/1" : undefined)
    },
    isMemberWithLeader: true,
    leaderChanged: leaderChange.next,
    lastContactMs,
    proposeConfChange: (steps) => {
      changes.push(...steps)
      for (const { kind, node } of steps) {
        const { voters } = raftNode.view.configuration
        if (kind === "Remove")
          raftNode.view.configuration = withVoters(voters.filter((id) => id !== node))
      }
    },
    view: {
      configuration: withVoters(voters),
      log: { applied: 10, lastIndex: 10 },
      pendingConfIndex: 0,
      transferee: undefined,
      progress: voters.map((id) => ({ id, match: 10 }))
    }
  }
  const clock = yield* TestClock.testClockWith((clock) => Effect.succeed(clock))
  const nowMs = () => {
    const now = clock.currentTimeMillisUnsafe()
    for (const id of lastContactMs.keys()) lastContactMs.set(id, now)
    return now
  }
  const autopilot = new Autopilot(() => raftNode as unknown as RaftNode, nowMs, defaultLimits)
  yield* Effect.forkScoped(Effect.provide(autopilot.run, Logger.layer([])))
  yield* Effect.yieldNow
  return { changes, raftNode, autopilot }
})
