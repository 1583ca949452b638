import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import type * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Logger from "effect/Logger"
import * as TestClock from "effect/testing/TestClock"
import { withVoters } from "@distri/raft/membership/Configuration"
import type { RaftNode } from "../../src/raft/RaftNode.ts"
import * as Bootstrap from "../../src/membership/bootstrap.ts"
import { CallFailed } from "../../src/protocol/RaftTransport.ts"
import { ClusterId, LogId } from "../../src/protocol/ReplicatedLog.ts"
import type { JoinRequest, JoinResponse } from "../../src/protocol/LogServices.ts"
import { raftTransportOf } from "../../../harness/log/raftTransportOf.ts"

it.effect("[LM20] an abandoned log is never rejoined", () =>
  Effect.gen(function* () {
    const { hears, logs } = yield* joining()
    yield* hears("old", true)
    yield* hears("old", false)
    yield* hears("old", true)
    assert.deepStrictEqual(logs, ["old", "given up"])
    yield* hears("new", true)
    assert.deepStrictEqual(logs, ["old", "given up", "new"])
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect("[LM20] data that arrives at the last moment prevents abandoning the log", () =>
  Effect.gen(function* () {
    const { comes, hears, logs, warnings } = yield* joining()
    yield* hears("old", true)
    comes()
    yield* hears("old", false)
    yield* hears("new", true)
    assert.deepStrictEqual(logs, ["old"])
    assert.notInclude(warnings.join(), "bootstrapped again")
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect("[LM2] a log without data on any node is not joined, and no new log is founded", () =>
  Effect.gen(function* () {
    const { hears, logs, warnings } = yield* joining()
    yield* hears("old", false, "1 minute")
    assert.deepStrictEqual(logs, [])
    assert.include(warnings[0], "b knows of a cloud")
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect("[LM20] a node with an empty log ignores replies about a different log", () =>
  Effect.gen(function* () {
    const { hears, discovery } = yield* joining()
    yield* hears("old", true)
    assert.deepStrictEqual(discovery().members, ["b/1"])
    yield* hears("new", true, "2 seconds")
    assert.deepStrictEqual(discovery().members, [])
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect("[LM23] a node with log data ignores other logs, and names its log in its polls", () =>
  Effect.gen(function* () {
    const { asked, hears, discovery, holds } = yield* joining()
    yield* hears("own", true)
    assert.isUndefined(asked().log)
    holds(["a/1", "c/1", "d/1"])
    yield* hears("other", true)
    assert.deepStrictEqual(discovery().members, [])
    assert.strictEqual(asked().log, "own")
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect("[LM23] a node whose fellow voters have moved to a new log learns about that log", () =>
  Effect.gen(function* () {
    const { hears, discovery, holds } = yield* joining()
    yield* hears("own", true)
    holds(["a/1", "b/0"])
    yield* hears("other", true)
    assert.deepStrictEqual(discovery().members, ["b/1"])
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect("[LM24] a restarted node withdraws any earlier leave", () =>
  Effect.gen(function* () {
    const { asked, hears } = yield* joining()
    yield* hears("own", true, "1 second")
    assert.isFalse(asked().leaves)
    yield* hears("own", true, "10 seconds")
    assert.isUndefined(asked().leaves)
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

it.effect.each([
  ["has yet to hear who votes", [], "no election has succeeded yet"],
  ["finds all voters as they were", ["a/1", "b/1"], "no election has succeeded yet"],
  ["finds a majority as it was", ["a/1", "b/1", "c/1"], "no election has succeeded yet"],
  ["finds that a needed voter has started empty", ["a/1", "b/0"], '"distri recover"']
] as const)("[LM27] the warning of a node without a leader that %s", ([, voters, expected]) =>
  Effect.gen(function* () {
    const { hears, holds, warnings } = yield* joining()
    yield* hears("own", true, "1 second")
    holds(voters)
    yield* hears("own", true)
    assert.include(warnings.at(-1), expected)
  }).pipe(Effect.provide(SecureRandom.layerWebCrypto))
)

/** Runs the bootstrap of the node that sorts first and knows one peer, until the test ends. */
const joining = Effect.fnUntraced(function* () {
  const clock = yield* Clock.Clock
  const logs: Array<string> = []
  let log: string | undefined
  let isKept = false
  let answer: JoinResponse | undefined
  let question: JoinRequest | undefined
  let held: object = {}
  const call = (asked: JoinRequest) =>
    Effect.suspend(() => {
      question = asked
      return answer === undefined
        ? Effect.fail(new CallFailed({ started: false }))
        : Effect.succeed(answer as never)
    })
  const { discovery, run } = yield* Bootstrap.make({
    id: "a/1",
    cluster: ClusterId.make("cloud"),
    durability: "memory",
    votersMax: 5,
    transport: raftTransportOf({
      addresses: Effect.succeed(["b"]),
      call: () => (_: unknown, asked: unknown) => call(asked as JoinRequest),
      send: () => Effect.void,
      resetBackoff: () => {}
    }),
    raftNode: () =>
      log === undefined ? undefined : ({ ...empty, ...held, log } as unknown as RaftNode),
    initialize: (begun) =>
      Effect.sync(() => {
        log = begun
        logs.push(begun)
      }),
    abandon: Effect.sync(() => {
      if (isKept) return false
      log = undefined
      logs.push("given up")
      return true
    }),
    isLeaving: () => false,
    nowMs: () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  })
  const warnings: Array<string> = []
  const logger = Logger.make(({ message }) => void warnings.push(String(message)))
  yield* Effect.forkScoped(Effect.provide(run, Logger.layer([logger])))
  return {
    warnings,
    asked: () => question!,
    discovery: discovery,
    /** Gives the node log data, with these voters. */
    holds: (voters: ReadonlyArray<string>) => {
      const view = { configuration: withVoters(voters), leader: undefined }
      held = { isEmpty: false, view }
    },
    logs,
    /** Makes the peer give this reply for a while. */
    hears: (theirs: string, holds: boolean, during: Duration.Input = "10 seconds") =>
      Effect.suspend(() => {
        const log = LogId.make(theirs)
        answer = { id: "b/1", durability: "memory", members: ["b/1"], log, holds }
        return TestClock.adjust(during)
      }),
    /** Simulates the arrival of log data. */
    comes: () => {
      isKept = true
    }
  }
})

const empty = {
  isEmpty: true,
  isMemberWithLeader: false,
  view: { configuration: { voters: [], learners: [] }, leader: undefined }
}
