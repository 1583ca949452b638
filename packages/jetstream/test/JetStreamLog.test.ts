import { Backup } from "@distri/core"
import { entryMaxBytes, type LogEntry, LogTime } from "@distri/log/protocol/ReplicatedLog"
import { append, read, withRetry, writeSnapshot } from "@distri/simulation/contract/protocol/log"
import { assert, it } from "@effect/vitest"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Queue from "effect/Queue"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { withServer } from "../../harness/nats/withServer.ts"
import { JetStreamBackup } from "../src/index.ts"
import { attemptWhileConnected } from "../src/connection.ts"
import { entriesAfter } from "../src/reader.ts"
import * as Snapshots from "../src/snapshots.ts"
import * as Streams from "../src/streams.ts"
import { coalesce, make as makeWriter } from "../src/writer.ts"
import { connect, startRestorable, streamApi } from "../../harness/nats/NatsCluster.ts"
import { long } from "../../harness/tags.ts"
import { openEngine, until } from "./support.ts"

const entry = (index: number, time: number) => ({ index, time }) as LogEntry
const state = Stream.make(Uint8Array.of(1))

it("[JS2] a reader drops repeats, stops at a gap, and raises times that go back", () => {
  const messages = [
    entry(1, 99),
    entry(2, 5),
    entry(3, 30),
    entry(3, 30),
    entry(4, 20),
    entry(6, 40)
  ]
  assert.deepStrictEqual(entriesAfter(entry(1, 10), messages), [
    entry(2, 10),
    entry(3, 30),
    entry(4, 30)
  ])
})

it.effect("[RL9] the timeout of an append includes its wait behind other appends", () =>
  Effect.gen(function* () {
    let published = 0
    const streams = {
      client: { publish: () => new Promise(() => (published += 1)) },
      connectionState: { isConnected: true, changed: Effect.never }
    }
    const writer = yield* makeWriter(streams as never, { ensureRunning: Effect.void } as never)
    const start = (deadline: number) =>
      Effect.forkChild(Effect.flip(writer.append(Uint8Array.of(1), { id: "a", deadline })))
    const [sent] = yield* Effect.replicateEffect(start(2000), 256)
    const queued = yield* start(1000)
    yield* TestClock.adjust(1000)
    assert.deepNestedInclude(queued.pollUnsafe(), { "value._tag": "Overloaded" })
    yield* TestClock.adjust(1000)
    assert.deepNestedInclude(sent!.pollUnsafe(), { "value._tag": "Ambiguous" })
    assert.strictEqual(published, 256)
  })
)

withServer("[JS2] a reader continues from the time in the snapshot", function* (options) {
  const { log } = yield* openEngine(options)
  const snapshots = Snapshots.make(yield* Streams.open(yield* connect(options.servers)))
  const time = LogTime.make(2 ** 50)
  yield* snapshots.commit(
    yield* snapshots.upload({ index: yield* append(log, "a"), time }, "x", state)
  )
  for (const word of ["b", "c"])
    yield* log.trim((yield* writeSnapshot(log, yield* append(log, word), state)).index)
  const last = yield* append(log, "d")
  assert.strictEqual((yield* read(log, last, last))[0]!.time, time)
  const oldest = log.snapshots.read({ id: "1-x", index: last, bytes: 1 })
  assert.deepInclude(yield* Effect.flip(Stream.runDrain(oldest)), { reason: "SnapshotGone" })
})

long(withServer)(
  "[JS2] a stalled reader fetches the entries that it had to drop",
  function* (options) {
    const { log } = yield* openEngine(options)
    const pull = yield* Stream.toPull(log.entries(yield* append(log, "a")))
    yield* pull
    yield* Effect.replicateEffect(
      withRetry(log.append(new Uint8Array(entryMaxBytes), { id: "id" })),
      10
    )
    const indexes: Array<number> = []
    while (indexes.length < 10) indexes.push(...(yield* pull).map(({ index }) => index))
    assert.deepStrictEqual(indexes.slice(0, 10), [2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
  }
)

it.effect("[JS3] barriers share a marker, but none that was sent before their call", () =>
  Effect.gen(function* () {
    const [sent, acknowledged] = [yield* Queue.make<void>(), yield* Queue.make<number>()]
    const barrier = yield* coalesce(
      Effect.andThen(Queue.offer(sent, undefined), Queue.take(acknowledged))
    )
    const call = Effect.forkChild(barrier, { startImmediately: true })
    const first = yield* call
    yield* Queue.take(sent)
    const calls = [first, yield* call, yield* call]
    yield* Queue.offerAll(acknowledged, [1, 2, 3])
    assert.deepStrictEqual(yield* Fiber.joinAll(calls), [1, 2, 2])
  })
)

withServer("[JS4] only the leader writes snapshots, and it can resign", function* (options) {
  const [a, b] = [yield* openEngine(options, "a"), yield* openEngine(options, "b")]
  yield* b.resign
  const write = b.log.snapshots.write(yield* append(b.log, "a"), state)
  assert.deepInclude(yield* Effect.flip(write), { reason: "NotWriter" })
  yield* a.resign
  const { leader, term } = yield* (yield* openEngine(options, "c")).status
  assert.deepStrictEqual([leader?.node, term, yield* a.log.leads], ["c", 2, false])
})

withServer("[JS5] a node stops following a stream that was purged", function* (options) {
  const api = yield* streamApi(options.servers)
  const { log } = yield* openEngine(options)
  for (const word of ["a", "b"]) yield* append(log, word)
  yield* Effect.promise(() => api.purge("distri", { seq: 2 }))
  assert.include((yield* Effect.flip(read(log, 1, 1))).message, "removed from the stream")
  assert.deepInclude(yield* Effect.flip(log.barrier), { reason: "LogRegressed" })
})

withServer("[JS5] a node does not use a stream that was created again", function* (options) {
  const api = yield* streamApi(options.servers)
  const { log: old } = yield* openEngine(options)
  for (const name of ["distri", "distri_state"]) yield* Effect.promise(() => api.delete(name))
  const { log } = yield* openEngine(options)
  yield* Effect.flip(old.append(new Uint8Array(1), { id: "old" }))
  assert.strictEqual(yield* append(log, "new"), 1)
  assert.strictEqual((yield* Effect.flip(read(old, 1, 1)))._tag, "LogRegressed")
})

withServer("[JS5] a reader stops if entries that it has read were replaced", function* (options) {
  const nats = yield* startRestorable
  const open = (node: string) => openEngine({ ...options, servers: nats.address }, node)
  const { log } = yield* open("a")
  const pull = yield* Stream.toPull(log.entries(yield* append(log, "kept")))
  yield* pull
  yield* nats.save
  const lost = yield* append(log, "lost")
  assert.deepInclude((yield* pull).at(-1), { index: lost })
  yield* nats.rollBack
  const { log: other } = yield* open("b")
  for (let index = 0; index <= lost;) index = yield* append(other, "new")
  assert.include(String(yield* Effect.flip(pull)), `expected the entry ${lost} that it has read`)
  assert.deepInclude(yield* Effect.flip(log.barrier), { reason: "LogRegressed" })
})

long(withServer)(
  "[JS5] a reader that lags delivers no entries that were lost",
  function* (options) {
    const nats = yield* startRestorable
    const open = (node: string) => openEngine({ ...options, servers: nats.address }, node)
    const { log } = yield* open("a")
    const kept = yield* append(log, "kept")
    yield* nats.save
    const pull = yield* Stream.toPull(log.entries(kept))
    yield* pull
    for (const word of ["lost", "lost too"]) yield* append(log, word)
    yield* nats.rollBack
    const { log: other } = yield* open("b")
    const replaced = yield* append(other, "new")
    // Waits until the first node has reconnected.
    yield* until(Effect.isSuccess(log.snapshots.latest))
    assert.deepStrictEqual([...(yield* pull)], yield* read(other, replaced, replaced))
  }
)

withServer(
  "[JS6] a copy is unusable until it is verified, and deleted if that fails",
  function* (options) {
    yield* openEngine(options)
    const backup = yield* Backup.read(JetStreamBackup.take(options))
    const target = { ...options, stream: "copy" }
    const startMeanwhile = Effect.map(
      Effect.flip(Effect.scoped(openEngine(target))),
      ({ message }) => assert.include(message, "is incomplete")
    )
    const bytes = Stream.onStart(backup.bytes, Effect.orDie(startMeanwhile))
    const error = yield* Effect.flip(
      JetStreamBackup.restore(target, { ...backup, bytes, digest: "0" })
    )
    assert.include(error.message, `it has digest ${backup.digest}`)
    yield* JetStreamBackup.restore(target, backup)
  }
)

long(withServer)(
  "[JS8] appends fail when the connection is lost, not at a timeout",
  function* (options) {
    const nats = yield* startRestorable
    const { log } = yield* openEngine({ ...options, servers: nats.address })
    const appendOne = Effect.flip(log.append(new Uint8Array(1), { id: "id" }))
    const { connectionState } = yield* connect(nats.address)
    const withoutTimeout = attemptWhileConnected(connectionState, () => new Promise(() => {}))
    yield* nats.signal("SIGSTOP")
    const pending = yield* Effect.forkChild(appendOne, { startImmediately: true })
    yield* Effect.all([Effect.flip(withoutTimeout), nats.kill], { concurrency: 2 })
    assert.strictEqual((yield* Fiber.join(pending))._tag, "Ambiguous")
    assert.strictEqual((yield* appendOne)._tag, "Unavailable")
  }
)
