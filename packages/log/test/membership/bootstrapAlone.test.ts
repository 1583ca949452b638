import { assert, describe, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import type { RaftNode } from "../../src/raft/RaftNode.ts"
import * as Bootstrap from "../../src/membership/bootstrap.ts"
import { CallFailed } from "../../src/protocol/RaftTransport.ts"
import { ClusterId } from "../../src/protocol/ReplicatedLog.ts"
import { raftTransportOf } from "../../../harness/log/raftTransportOf.ts"

describe("a node is alone", () => {
  it.effect("[LM18] if every address has refused connections for two seconds", () =>
    Effect.gen(function* () {
      const { isIsolated } = yield* joining({})
      yield* TestClock.adjust(1500)
      assert.isFalse(isIsolated())
      yield* TestClock.adjust(1500)
      assert.isTrue(isIsolated())
    })
  )

  it.effect("[LM18] not if its own process was paused before it could poll", () =>
    Effect.gen(function* () {
      let stoodStillMs = 0
      const { isIsolated } = yield* joining({ stoodStillMs: () => stoodStillMs })
      yield* TestClock.adjust(100)
      stoodStillMs = 10_000
      assert.isFalse(isIsolated())
    })
  )

  it.effect("[LM18] not while a peer is silent, because the peer may only be busy", () =>
    Effect.gen(function* () {
      const { isIsolated } = yield* joining({ answer: Effect.never })
      yield* TestClock.adjust(60_000)
      assert.isFalse(isIsolated())
    })
  )

  it.effect("[LM18] not if all peers are unreachable, because they may be running without it", () =>
    Effect.gen(function* () {
      const answer = Effect.fail(new CallFailed({ started: false }))
      const { isIsolated } = yield* joining({ answer })
      yield* TestClock.adjust(60_000)
      assert.isFalse(isIsolated())
    })
  )

  it.effect("[LM18] not while it is catching up from a leader", () =>
    Effect.gen(function* () {
      const { isIsolated } = yield* joining({ raftNode: member("b/1") })
      yield* TestClock.adjust(60_000)
      assert.isFalse(isIsolated())
    })
  )

  it.effect("[LM18] as a voter too, when the others are gone", () =>
    Effect.gen(function* () {
      const { isIsolated } = yield* joining({ raftNode: member(undefined) })
      yield* TestClock.adjust(10_000)
      assert.isTrue(isIsolated())
    })
  )
})

const id = "a/1"

const member = (leader: string | undefined) =>
  ({
    isMemberWithLeader: leader !== undefined,
    log: "the-log",
    view: { configuration: { voters: [], learners: [id] }, leader }
  }) as unknown as RaftNode

const refused = Effect.fail(new CallFailed({ started: false, refused: true }))

const joining = Effect.fnUntraced(function* (options: {
  readonly raftNode?: RaftNode
  /** How every peer responds to a poll. */
  readonly answer?: Effect.Effect<never, CallFailed>
  readonly stoodStillMs?: () => number
}) {
  const { answer = refused, raftNode, stoodStillMs = () => 0 } = options
  const clock = yield* Clock.Clock
  const made = yield* Bootstrap.make({
    id,
    cluster: ClusterId.make("cloud"),
    durability: "memory",
    votersMax: 5,
    transport: raftTransportOf({
      addresses: Effect.succeed(["b", "c"]),
      call: () => () => answer,
      send: () => refused,
      resetBackoff: () => {}
    }),
    raftNode: () => raftNode,
    initialize: () => Effect.void,
    abandon: Effect.succeed(true),
    isLeaving: () => false,
    nowMs: () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6 + stoodStillMs()
  })
  yield* Effect.forkScoped(made.run)
  return made
}, Effect.provide(SecureRandom.layerWebCrypto))
