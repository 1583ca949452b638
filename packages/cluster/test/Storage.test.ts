import { CloudNode } from "@distri/core"
import { assert, describe } from "@effect/vitest"
import { Cause, Effect, Layer, Logger } from "effect"
import { MessageStorage, RunnerStorage, ShardingConfig, Snowflake } from "effect/cluster"
import { PersistedQueue } from "effect/persistence"
import { RpcGroup } from "effect/rpc"
import { simulated } from "../../harness/simulated.ts"
import { long, onPostgres } from "../../harness/tags.ts"
import * as Collections from "../src/storage/collections.ts"
import { makeParts } from "../src/runner/runner.ts"
import * as Runners from "../src/leases/runnerStorage.ts"
import { LeaseMs } from "../../harness/lease.ts"
import { eventually, Platform } from "./cloud.ts"
import {
  A,
  B,
  behaviours,
  exit,
  idOf,
  leaseMs,
  ownShards,
  queueOf,
  read,
  request,
  runnerAt,
  shards
} from "./storageContract.ts"

const onDistri = Effect.fnUntraced(function* ({
  bytesMax = Infinity,
  changesMax = 1000,
  mayLapse = false
} = {}) {
  const options = { listen: "127.0.0.1:7400", databaseLimits: { changesMax } }
  const services = yield* Layer.build(
    Layer.provideMerge(CloudNode.layer(RpcGroup.make(), options), [
      Platform,
      Snowflake.layerGenerator
    ])
  )
  return yield* Effect.gen(function* () {
    const usualMs = (yield* LeaseMs) ?? leaseMs
    const parts = yield* makeParts({
      bytesMax,
      leaseMs: mayLapse ? leaseMs : usualMs,
      keepMs: Infinity
    })
    // No entity is registered, and some tests read without a lease.
    Object.assign(parts.entities, { obstacleTo: () => Effect.undefined })
    Object.assign(parts.ownership, { isLeaseLive: () => true })
    const b = yield* Runners.make(usualMs)
    return {
      messages: parts.storage,
      a: parts.runnerStorage,
      b: b.storage,
      queues: parts.queues.store,
      node: yield* CloudNode,
      replies: yield* Collections.open(Collections.Replies)
    }
  }).pipe(Effect.provideContext(services))
})

const inMemory = Effect.all({
  messages: MessageStorage.MessageStorage,
  a: RunnerStorage.RunnerStorage,
  b: RunnerStorage.RunnerStorage,
  queues: PersistedQueue.PersistedQueueStore
}).pipe(
  Effect.provide([
    MessageStorage.layerMemory,
    RunnerStorage.layerMemory,
    PersistedQueue.layerStoreMemory
  ]),
  Effect.provide(ShardingConfig.layerDefaults)
)

/** Effect's in-memory driver is made for one runner: it has no locks, and does not check replies. */
const lackedInMemory = [
  "does not resume a stream with an unacknowledged chunk",
  "refuses a second final reply",
  "stores no reply of a runner that was paused past its lease",
  "gives each shard to one of two concurrent runners",
  "releases only a runner's own locks, and a refresh takes none back",
  "frees a lock that its running owner no longer refreshes"
]

describe("Effect's in-memory storage", () => {
  for (const { name, run } of behaviours) {
    const test = Effect.flatMap(inMemory, run)
    if (!lackedInMemory.includes(name)) simulated(name, () => test)
    else
      simulated(`lacks: ${name}`, () =>
        Effect.map(Effect.flip(Effect.sandbox(test)), (cause) =>
          assert.include(Cause.pretty(cause), "AssertionError")
        )
      )
  }
})

describe("[WF1] [WF2] [WF5] Distri's storage", () => {
  for (const { isTimed, name, run } of behaviours) {
    const test = isTimed ? simulated : onPostgres(simulated)
    test(name, () => Effect.flatMap(onDistri(), run))
  }

  onPostgres(simulated)(
    "[WF3] gives the shards of a silent runner to another, and refuses the silent runner's reply",
    () =>
      Effect.gen(function* () {
        const { b, messages } = yield* Effect.tap(onDistri({ mayLapse: true }), ownShards)
        yield* messages.saveRequest(request(1))
        const acquire = Effect.andThen(b.register(runnerAt(B), true), b.acquire(B, shards))
        yield* eventually(acquire, ({ length }) => length === 2)
        assert.isTrue(yield* Effect.isFailure(messages.saveReply(exit(1, 2))))
      })
  )

  onPostgres(simulated)("[WF4] commits the writes of a transaction only with its reply", () =>
    Effect.gen(function* () {
      const { messages } = yield* Effect.tap(onDistri(), ownShards)
      const reply = (to: number, next: number) =>
        messages.withTransaction(
          Effect.andThen(messages.saveRequest(request(next)), messages.saveReply(exit(to, 10 + to)))
        )
      yield* messages.saveRequest(request(1))
      yield* reply(1, 2)
      assert.deepEqual(yield* read(messages), [2])
      yield* messages.clearAddress(request(2).envelope.address)
      yield* reply(2, 3)
      assert.isEmpty(yield* read(messages))
    })
  )

  simulated("[WF3] refuses a reply after the lease, even if no other runner has the shard", () =>
    Effect.gen(function* () {
      const { a, messages } = yield* Effect.tap(onDistri(), ownShards)
      yield* messages.saveRequest(request(1))
      yield* Effect.sleep(leaseMs)
      assert.isTrue(yield* Effect.isFailure(messages.saveReply(exit(1, 2))))
      assert.isEmpty(yield* a.refresh(A, shards))
    })
  )

  onPostgres(simulated)(
    "[WF3] refuses a reply whose shard was released and acquired before the commit",
    () =>
      Effect.gen(function* () {
        const { a, messages } = yield* Effect.tap(onDistri(), ownShards)
        yield* messages.saveRequest(request(1))
        const steps = [messages.saveReply(exit(1, 2)), a.releaseAll(A), a.acquire(A, shards)]
        yield* Effect.exit(messages.withTransaction(Effect.all(steps)))
        assert.deepEqual(yield* read(messages), [1])
      })
  )

  simulated("[WF4] drops the writes of a transaction whose request was deleted", () =>
    Effect.gen(function* () {
      const { messages } = yield* Effect.tap(onDistri(), ownShards)
      yield* messages.saveRequest(request(1))
      yield* messages.clearAddress(request(1).envelope.address)
      yield* Effect.sleep(2 * leaseMs)
      yield* messages.withTransaction(
        Effect.andThen(messages.saveRequest(request(2)), messages.saveReply(exit(1, 3)))
      )
      assert.isEmpty(yield* read(messages))
    })
  )

  onPostgres(long(simulated))("clears more replies than one write may delete", () =>
    Effect.gen(function* () {
      const { messages, replies } = yield* Effect.tap(onDistri(), ownShards)
      yield* messages.saveRequest(request(1))
      yield* messages.saveReply(exit(1, 2))
      const chunk = { request: String(idOf(1)), sequence: 0, reply: "" }
      yield* replies.addAll(Array.from({ length: 10_000 }, (_, at) => ({ ...chunk, _id: `${at}` })))
      yield* messages.clearReplies(idOf(1), { expectedReplyId: idOf(9) })
      assert.equal(yield* replies.count(), 10_001)
      yield* messages.clearReplies(idOf(1), { expectedReplyId: idOf(2) })
      assert.deepEqual([yield* replies.count(), yield* read(messages)], [0, [1]])
    })
  )

  onPostgres(simulated)(
    "gives a restarted runner its shards without waiting for the old lease",
    () =>
      Effect.gen(function* () {
        const { b: restarted } = yield* Effect.tap(onDistri(), ownShards)
        yield* restarted.register(runnerAt(A), true)
        assert.lengthOf(yield* restarted.acquire(A, shards), 2)
      })
  )

  onPostgres(simulated)(
    "delivers everything after falling behind the node's history of changes",
    () =>
      Effect.gen(function* () {
        const { messages } = yield* onDistri({ changesMax: 2 })
        yield* read(messages)
        const ids = [9, 8, 7, 6, 5, 4, 3, 2, 1]
        for (const id of ids) yield* messages.saveRequest(request(id))
        assert.deepEqual(yield* read(messages), ids)
      })
  )

  onPostgres(simulated)(
    "[WF7] refuses new work when full, finishes accepted work, and shows its size",
    () =>
      Effect.gen(function* () {
        const storage = yield* Effect.tap(onDistri({ bytesMax: 10_000 }), ownShards)
        const { messages, node } = storage
        const key = "k".repeat(10_000)
        yield* messages.saveRequest(request(1, { key }))
        const sizes = (yield* node.stats).collections
        assert.isAbove(sizes.find(({ name }) => name === "distri--cluster-requests")!.bytes, 10_000)
        assert.match(
          String((yield* Effect.flip(messages.saveRequest(request(2)))).cause),
          /raise bytesMax/
        )
        assert.match(
          (yield* Effect.flip((yield* queueOf(storage)).offer(""))).message,
          /raise bytesMax/
        )
        assert.equal((yield* messages.saveRequest(request(3, { key })))._tag, "Duplicate")
        yield* messages.saveReply(exit(1, 4))
        yield* messages.deleteProcessed({ entityType: "T", completedBefore: Infinity, limit: 9 })
        assert.equal((yield* messages.saveRequest(request(2)))._tag, "Success")
      }).pipe(Effect.provide(Logger.layer([])))
  )
})
