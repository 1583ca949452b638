import { assert, it } from "@effect/vitest"
import * as Context from "effect/Context"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import { withVoters } from "@distri/raft/membership/Configuration"
import type { Snap } from "@distri/raft/Message"
import { bootstrapState, joining } from "@distri/raft/Restored"
import { Halt } from "@distri/rpc/base/Halt"
import type { LogClient } from "../src/raft/logClient.ts"
import * as RaftLog from "../src/RaftLog.ts"
import { RaftTransport } from "../src/protocol/RaftTransport.ts"
import { LogId, LogIndex, ReplicatedLog, Unavailable } from "../src/protocol/ReplicatedLog.ts"
import { LogStorage } from "../src/storage/LogStorage.ts"
import * as MemoryStorage from "../src/storage/MemoryStorage.ts"
import { cluster } from "../../harness/log/raftNodes.ts"
import { entry } from "../../harness/log/batches.ts"
import { raftTransportOf } from "../../harness/log/raftTransportOf.ts"

const old = LogId.make("old")
const next = LogId.make("next")

it.effect("[LM20] abandoning a log stops its downloads and its RaftNode", () =>
  Effect.gen(function* () {
    const { abandon, interrupted, state, start } = yield* make
    yield* start(old, joining)
    const raftNode = state.raftNode!
    raftNode.receive([offer])
    yield* settle
    assert.isTrue(yield* abandon)
    assert.isUndefined(state.raftNode)
    yield* Deferred.await(interrupted)
    raftNode.enqueue({
      _tag: "Received",
      message: { ...offer, snapshot: bootstrapState(voters).snapshot }
    })
    yield* settle
    assert.isTrue(raftNode.isEmpty)
  }).pipe(provided)
)

it.effect("[LI29] releases the stored entries once Raft has taken them over", () =>
  Effect.gen(function* () {
    const storage = yield* LogStorage
    const entries = [entry(2, "a")]
    const restored = { ...bootstrapState(withVoters([`a/${storage.incarnation}`])), entries }
    const context = yield* Layer.build(RaftLog.layer({ cluster, node: "a" })).pipe(
      Effect.provideService(LogStorage, {
        ...storage,
        begun: { log: old, restored },
        releaseEntries: () => void (entries.length = 0)
      }),
      Effect.provide(SecureRandom.layerWebCrypto)
    )
    assert.isEmpty(entries)
    const stream = Context.get(context, ReplicatedLog).entries(LogIndex.make(2))
    const first = Option.getOrThrow(yield* Stream.runHead(stream))
    assert.deepStrictEqual(first.data, entry(2, "a").data)
  }).pipe(provided)
)

it.effect("[LM15] a snapshot is not downloaded if it is from an old term or already covered", () =>
  Effect.gen(function* () {
    const { fetched, state, start } = yield* make
    yield* start(old, joining)
    const raftNode = state.raftNode!
    raftNode.enqueue({
      _tag: "Received",
      message: { ...offer, snapshot: bootstrapState(voters).snapshot }
    })
    yield* settle
    assert.deepInclude(raftNode.view, { term: 2 })
    raftNode.receive([{ ...offer, term: 1 }])
    raftNode.receive([{ ...offer, snapshot: { ...offer.snapshot, index: 1 } }])
    yield* settle
    assert.deepStrictEqual(fetched, [])
    raftNode.receive([offer])
    yield* settle
    assert.deepStrictEqual(fetched, ["9-b"])
  }).pipe(provided)
)

it.effect("[LM19] after a log is abandoned, `begun` waits for the next RaftNode", () =>
  Effect.gen(function* () {
    const { abandon, state, start } = yield* make
    yield* start(old, joining)
    yield* abandon
    assert.isFalse(yield* Deferred.isDone(state.started))
    yield* start(next, bootstrapState(voters))
    yield* Deferred.await(state.started)
    yield* settle
    assert.strictEqual(state.raftNode?.log, next)
    assert.isTrue(state.raftNode?.isLeader)
  }).pipe(provided)
)

it.effect("[LM20] a log with local data is not abandoned", () =>
  Effect.gen(function* () {
    const { abandon, state, start } = yield* make
    assert.isFalse(yield* abandon)
    yield* start(old, joining)
    state.raftNode!.markHasReplicaData()
    assert.isFalse(yield* abandon)
    assert.strictEqual(state.raftNode?.log, old)
    yield* start(next, bootstrapState(voters))
    assert.isFalse(yield* abandon)
    assert.strictEqual(state.raftNode?.log, next)
  }).pipe(provided)
)

it.effect("[RA7] a sole voter whose log has a leader elsewhere reports an outdated folder", () =>
  Effect.gen(function* () {
    const { start } = yield* make
    const halt = yield* Halt
    const { snapshot } = bootstrapState(voters)
    yield* start(old, { ...joining, snapshot: { ...snapshot, index: 5 } })
    const exit = yield* Effect.exit(halt.stopped)
    assert.include(String(exit), "is an older copy: it lacks 4 entries")
  }).pipe(
    Effect.provideService(RaftTransport, {
      ...noPeers,
      addresses: Effect.succeed(["silent", "b"])
    }),
    provided
  )
)

const voters = withVoters(["a/1"])

const offer: Snap = {
  _tag: "Snap",
  from: "b/1",
  to: "a/1",
  term: 2,
  snapshot: { ...bootstrapState(voters).snapshot, index: 9, reference: "9-b", bytes: 1 }
}

const settle = Effect.repeat(Effect.yieldNow, { times: 50 })

/** Only `b` has a leader. */
const barrierAt: LogClient["barrierAt"] = (node) =>
  node === "b"
    ? Effect.succeed(LogIndex.make(9))
    : Effect.fail(new Unavailable({ reason: "NoLeader" }))

/** Builds the lifecycle of a RaftNode. Snapshot downloads never deliver data. */
const make = Effect.gen(function* () {
  const state: RaftLog.MemberState = {
    raftNode: undefined,
    isClosed: false,
    isLeaving: false,
    started: yield* Deferred.make<void>()
  }
  const interrupted = yield* Deferred.make<void>()
  const fetched: Array<string> = []
  const readSnapshot: LogClient["readSnapshot"] = (_place, { id }) => {
    fetched.push(id)
    return Stream.fromEffect(
      Effect.onInterrupt(Effect.never, () => Deferred.succeed(interrupted, undefined))
    )
  }
  const { abandon, start } = yield* RaftLog.makeLifecycle({
    id: "a/1",
    state,
    remote: { readSnapshot, barrierAt } as unknown as LogClient,
    nowMs: () => 0,
    retainedMaxBytes: 1024,
    tickMs: 100,
    raft: {},
    onFull: () => {},
    onSnapshotNeeded: () => {}
  })
  return { fetched, abandon, interrupted, state, start }
})

const noPeers = raftTransportOf({
  addresses: Effect.succeed([]),
  call: () => () => Effect.die("not used") as never,
  resetBackoff: () => {},
  send: () => Effect.void
})

const provided = Effect.provide(
  Layer.mergeAll(
    Halt.layer,
    Layer.succeed(RaftTransport, noPeers),
    Layer.provide(MemoryStorage.layer(), SecureRandom.layerWebCrypto)
  )
)
