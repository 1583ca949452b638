import { assert, it } from "@effect/vitest"
import { emptyConfiguration } from "@distri/raft/membership/Configuration"
import type { Snap } from "@distri/raft/Message"
import type { ProgressView } from "@distri/raft/RaftView"
import { joining } from "@distri/raft/Restored"
import * as SecureRandom from "effect/crypto/SecureRandom"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Option from "effect/Option"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { createHash } from "node:crypto"
import { Halt } from "@distri/rpc/base/Halt"
import * as SnapshotTransfer from "../../src/raft/snapshotTransfer.ts"
import { Unavailable } from "../../src/protocol/ReplicatedLog.ts"
import { StorageFailed } from "../../src/storage/LogStorage.ts"
import * as MemoryStorage from "../../src/storage/MemoryStorage.ts"

it.effect("[LM15] Raft receives the offer only after the download is complete", () =>
  Effect.gen(function* () {
    const { complete, checkOrFetchSnapshot, pieces } = yield* make
    assert.isFalse(checkOrFetchSnapshot(offer("1-a")))
    yield* Queue.offer(pieces, Exit.succeed(bytes.subarray(0, 2)))
    yield* settle
    assert.deepStrictEqual(complete, [])
    yield* Queue.offer(pieces, Exit.succeed(bytes.subarray(2)))
    yield* settle
    assert.deepStrictEqual(complete, ["1-a"])
    // The leader does not know yet, and offers it again.
    assert.isTrue(checkOrFetchSnapshot(offer("1-a")))
  }).pipe(provided)
)

it.effect("[LM15] one download runs at a time, and offers during it are dropped", () =>
  Effect.gen(function* () {
    const { complete, fetched, checkOrFetchSnapshot, pieces } = yield* make
    for (const reference of ["1-a", "2-a", "1-a"])
      assert.isFalse(checkOrFetchSnapshot(offer(reference)))
    yield* Queue.offer(pieces, Exit.succeed(bytes))
    yield* settle
    assert.deepStrictEqual([fetched, complete], [["1-a"], ["1-a"]])
    assert.isFalse(checkOrFetchSnapshot(offer("2-a")))
    yield* Queue.offer(pieces, Exit.succeed(bytes))
    yield* settle
    assert.deepStrictEqual(complete, ["1-a", "2-a"])
  }).pipe(provided)
)

it.effect("[LM15] an offer from a later term replaces a stalled download", () =>
  Effect.gen(function* () {
    const { complete, fetched, checkOrFetchSnapshot, pieces } = yield* make
    // The first download gets no data, because its leader hangs.
    assert.isFalse(checkOrFetchSnapshot(offer("1-a", 1)))
    yield* settle
    yield* TestClock.adjust("900 millis")
    assert.isFalse(checkOrFetchSnapshot(offer("1-b", 2)))
    yield* settle
    assert.deepStrictEqual(fetched, ["1-a"])
    yield* TestClock.adjust("100 millis")
    assert.isFalse(checkOrFetchSnapshot(offer("1-b", 2)))
    yield* settle
    // The old leader resumes after its pause.
    assert.isFalse(checkOrFetchSnapshot(offer("1-a", 1)))
    yield* Queue.offer(pieces, Exit.succeed(bytes))
    yield* settle
    assert.deepStrictEqual([fetched, complete], [["1-a", "1-b"], ["1-b"]])
  }).pipe(provided)
)

it.effect("[LM15] a download that makes progress is not restarted for a new leader", () =>
  Effect.gen(function* () {
    const { complete, fetched, checkOrFetchSnapshot, pieces } = yield* make
    assert.isFalse(checkOrFetchSnapshot(offer("1-a", 1)))
    for (let at = 0; at < bytes.length; at += 1) {
      yield* settle
      yield* TestClock.adjust("900 millis")
      assert.isFalse(checkOrFetchSnapshot(offer("1-b", 2)))
      yield* Queue.offer(pieces, Exit.succeed(bytes.subarray(at, at + 1)))
    }
    yield* settle
    assert.deepStrictEqual([fetched, complete], [["1-a"], ["1-a"]])
  }).pipe(provided)
)

it.effect("[LM15] a corrupt or failed download is never passed to Raft", () =>
  Effect.gen(function* () {
    const { complete, fetched, checkOrFetchSnapshot, pieces } = yield* make
    for (const last of [
      Exit.succeed(new Uint8Array(bytes.length)),
      Exit.fail(new Unavailable({ reason: "NoLeader" }))
    ]) {
      assert.isFalse(checkOrFetchSnapshot(offer("1-a")))
      yield* Queue.offer(pieces, last)
      yield* settle
    }
    assert.deepStrictEqual([fetched, complete], [["1-a", "1-a"], []])
  }).pipe(provided)
)

it.effect("the empty snapshot of a new cloud has no bytes to fetch", () =>
  Effect.gen(function* () {
    const { checkOrFetchSnapshot } = yield* make
    assert.isTrue(checkOrFetchSnapshot(offer("")))
  }).pipe(provided)
)

it.effect("[WA7] a disk failure stops the node", () =>
  Effect.gen(function* () {
    const failed = new StorageFailed({ what: "a test", cause: "" })
    const { halt, checkOrFetchSnapshot } = yield* makeWith((storage) => ({
      ...storage,
      snapshots: { ...storage.snapshots, write: () => Effect.fail(failed) }
    }))
    assert.isFalse(checkOrFetchSnapshot(offer("1-a")))
    yield* settle
    assert.isTrue(Exit.isFailure(yield* Effect.exit(halt.stopped)))
  }).pipe(provided)
)

type Storage = Effect.Success<ReturnType<typeof MemoryStorage.make>>

const provided = <A, E, R>(self: Effect.Effect<A, E, R>) =>
  self.pipe(Effect.provide(Halt.layer), Effect.provide(SecureRandom.layerWebCrypto))

const settle = Effect.repeat(Effect.yieldNow, { times: 50 })

/** A receiver whose chunks the test supplies, up to the size of the snapshot. */
const makeWith = Effect.fnUntraced(function* (change: (storage: Storage) => Storage) {
  const halt = yield* Halt
  const complete: Array<string> = []
  const fetched: Array<string> = []
  const pieces = yield* Queue.unbounded<Exit.Exit<Uint8Array, Unavailable>>()
  const checkOrFetchSnapshot = yield* SnapshotTransfer.makeReceiver({
    storage: change(yield* MemoryStorage.make()),
    restored: joining.snapshot,
    halt,
    fetch: ({ snapshot }) => {
      fetched.push(snapshot.reference)
      return Stream.paginate(0, (at) =>
        Effect.map(Effect.flatten(Queue.take(pieces)), (piece) => {
          const next = at + piece.length
          return [[piece], next < bytes.length ? Option.some(next) : Option.none()] as const
        })
      )
    },
    onComplete: ({ snapshot }) => complete.push(snapshot.reference)
  })
  return { complete, fetched, halt, checkOrFetchSnapshot, pieces }
})

const make = makeWith((storage) => storage)

const bytes = Uint8Array.of(1, 2, 3, 4)
const digest = createHash("sha256").update(bytes).digest("hex")

const offer = (reference: string, term = 1): Snap => ({
  _tag: "Snap",
  from: "a/1",
  to: "b/1",
  term,
  snapshot: {
    index: 1,
    term: 1,
    time: 0,
    configuration: emptyConfiguration,
    reference,
    bytes: bytes.length,
    digest
  }
})

it("[LM15] an idle transfer expires, and an active one does not", () => {
  const transfers = new SnapshotTransfer.OutgoingTransfers()
  const waiting = [progress("a/1", "snapshot"), progress("b/1", "snapshot")]
  transfers.begin("a/1", 7, 0)
  transfers.begin("b/1", 7, 0)
  transfers.recordProgress("b/1", 6000)
  transfers.recordProgress("unknown/1", 6000)
  const late = (nowMs: number, members = waiting) =>
    transfers.expire(nowMs, members).map(({ index, peer }) => `${peer} ${index}`)
  assert.deepStrictEqual(late(9999), [])
  assert.deepStrictEqual(late(10_000), ["a/1 7"])
  assert.deepStrictEqual(late(15_999), [])
  // Raft has learned that the snapshot arrived.
  assert.deepStrictEqual(late(16_000, [progress("b/1", "replicate")]), [])
  assert.deepStrictEqual(late(60_000), [])
})

it("[RL25] entries are held for a member while it loads its snapshot, unless it falls silent", () => {
  const transfers = new SnapshotTransfer.OutgoingTransfers()
  const heldAt = (nowMs: number, match: number, silent?: string) => {
    const members = ["a/1", "b/1"].map((id) => ({ ...progress(id, "replicate"), match }))
    transfers.expire(nowMs, members, (peer) => peer === silent)
    return transfers.indexes
  }
  for (const peer of ["a/1", "b/1"]) transfers.begin(peer, 7, 0, 100_000_000)
  assert.deepStrictEqual(heldAt(100, 7), [7, 7])
  assert.deepStrictEqual(heldAt(12_999, 9, "a/1"), [9])
  assert.deepStrictEqual(heldAt(13_000, 9), [])
})

const progress = (id: string, state: ProgressView["state"]): ProgressView => ({
  id,
  match: 0,
  next: 1,
  state,
  isPaused: false,
  pendingSnapshot: 0,
  recentActive: true,
  isLearner: false,
  inflights: { count: 0, bytes: 0, isFull: false }
})
