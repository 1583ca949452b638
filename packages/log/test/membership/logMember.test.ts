import { assert, it } from "@effect/vitest"
import { withVoters } from "@distri/raft/membership/Configuration"
import * as Effect from "effect/Effect"
import type { RaftNode } from "../../src/raft/RaftNode.ts"
import * as LogMember from "../../src/membership/logMember.ts"
import type { Autopilot } from "../../src/membership/autopilot.ts"
import type { RaftTransport } from "../../src/protocol/RaftTransport.ts"
import { ClusterId, LogId, type ReplicatedLog } from "../../src/protocol/ReplicatedLog.ts"

it.effect("[LM23] a node that follows another log is not a candidate", () =>
  Effect.gen(function* () {
    const { asked, member } = make()
    const question = { cluster: ClusterId.make("cloud"), durability: "memory" } as const
    yield* member.join({ ...question, id: "b/1" })
    yield* member.join({ ...question, id: "c/1", log: LogId.make("own") })
    yield* member.join({ ...question, id: "d/1", log: LogId.make("other") })
    assert.deepStrictEqual(asked, ["b/1", "c/1"])
  })
)

it.effect(
  "[LM22] a removed member reports the leader that its peers name, not its last own leader",
  () =>
    Effect.gen(function* () {
      const { member } = make()
      const { leader } = yield* member.join({
        cluster: ClusterId.make("cloud"),
        durability: "memory",
        id: "b/1"
      })
      assert.strictEqual(leader, "n")
      assert.strictEqual((yield* member.status).leader, "n")
    })
)

/** A former member whose leader was `o`. Its peers report `n` as the leader. */
const make = () => {
  const asked: Array<string> = []
  const raftNode = {
    log: "own",
    isEmpty: false,
    isMemberWithLeader: false,
    lastContactMs: new Map(),
    committed: { lastIndex: 0, retainedBytes: 0 },
    view: { configuration: withVoters(["n/1", "o/1"]), leader: "o/1", log: { commit: 0 } }
  }
  const autopilot = {
    addCandidate: (id: string) => void asked.push(id),
    markLeaving: () => {},
    needsMember: () => undefined
  }
  const member = LogMember.make({
    cluster: ClusterId.make("cloud"),
    id: "a/1",
    durability: "memory",
    raftNode: () => raftNode as unknown as RaftNode,
    discovery: () => ({ leader: "n", members: ["n/1"], isNeeded: undefined, unreachable: [] }),
    local: {} as ReplicatedLog["Service"],
    nowMs: () => 0,
    transport: { resetBackoff: () => {} } as unknown as RaftTransport["Service"],
    autopilot: autopilot as unknown as Autopilot,
    health: { current: undefined, answer: () => Effect.never },
    isIsolated: () => false,
    setLeaving: () => {}
  })
  return { asked, member }
}
