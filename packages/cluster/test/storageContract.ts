/** What Effect Cluster expects of any storage. Each behaviour starts with an empty one. */
import { assert } from "@effect/vitest"
import {
  Array,
  Clock,
  Context,
  DateTime,
  Duration,
  Effect,
  Exit,
  Fiber,
  Option,
  PrimaryKey,
  Schedule,
  Schema
} from "effect"
import {
  DeliverAt,
  EntityAddress,
  EntityId,
  EntityType,
  Envelope,
  MachineId,
  Message,
  type MessageStorage,
  Reply,
  Runner,
  RunnerAddress,
  type RunnerStorage,
  ShardId,
  Snowflake
} from "effect/cluster"
import { Headers } from "effect/http"
import { PersistedQueue } from "effect/persistence"
import { Rpc } from "effect/rpc"

export interface Storage {
  /** The storage of runner A, which owns `shards` when a behaviour of messages begins. */
  readonly messages: MessageStorage.MessageStorage["Service"]
  readonly a: RunnerStorage.RunnerStorage["Service"]
  readonly b: RunnerStorage.RunnerStorage["Service"]
  readonly queues: PersistedQueue.PersistedQueueStore["Service"]
}
type Behaviours = Record<
  string,
  (storage: Storage) => Generator<Effect.Effect<any, any>, void, never>
>

export const leaseMs = 3000
export const [A, B] = [RunnerAddress.make("a", 1), RunnerAddress.make("b", 1)]
export const runnerAt = (address: RunnerAddress.RunnerAddress) =>
  Runner.make({ address, groups: ["default"], weight: 1 })
export const shards = [ShardId.make("default", 1), ShardId.make("default", 2)] as const

class Keyed extends Schema.Class<Keyed>("Keyed")({ key: Schema.String, at: Schema.Number }) {
  [PrimaryKey.symbol]() {
    return this.key
  }
  [DeliverAt.symbol]() {
    return DateTime.makeUnsafe(this.at)
  }
}
const rpc = Rpc.make("Count", { payload: Keyed, success: Schema.Number, stream: true })
const context = Context.empty() as Context.Context<any>

const timeOf = (id: number) => Snowflake.constEpochMillis + id
export const idOf = (id: number) =>
  Snowflake.make({ timestamp: timeOf(id), machineId: MachineId.make(0), sequence: 0 })
const numberOf = (id: string | bigint) => Snowflake.timestamp(Snowflake.Snowflake(id)) - timeOf(0)

const addressOf = (entity: string, shardId = shards[0]) =>
  EntityAddress.make({ shardId, entityType: EntityType.make("T"), entityId: EntityId.make(entity) })
const [x, y, z] = [addressOf("x"), addressOf("X"), addressOf("z", shards[1])]

export const request = (id: number, { address = x, at = 0, key = String(id) } = {}) =>
  new Message.OutgoingRequest<any>({
    envelope: Envelope.makeRequest<any>({
      requestId: idOf(id),
      address,
      tag: "Count",
      payload: new Keyed({ key, at }),
      headers: Headers.empty
    }),
    annotations: Context.empty(),
    context,
    rpc,
    lastReceivedReply: Option.none(),
    respond: () => Effect.void
  })
const withContext = (reply: Reply.Reply<typeof rpc>) =>
  new Reply.ReplyWithContext<typeof rpc>({ reply, context, rpc })
export const exit = (to: number, id: number) =>
  withContext(
    new Reply.WithExit<typeof rpc>({ id: idOf(id), requestId: idOf(to), exit: Exit.void })
  )
const chunk = (to: number, id: number, sequence: number) =>
  withContext(
    new Reply.Chunk<typeof rpc>({ id: idOf(id), requestId: idOf(to), sequence, values: [id] })
  )
const ack = (to: number, id: number, reply: number) =>
  new Message.OutgoingEnvelope({
    rpc,
    envelope: new Envelope.AckChunk({
      id: idOf(id),
      address: x,
      requestId: idOf(to),
      replyId: idOf(reply)
    })
  })

type Messages = Storage["messages"]
const save = (messages: Messages, ...all: ReadonlyArray<Message.OutgoingRequest<any>>) =>
  Effect.forEach(all, messages.saveRequest)
const requestsIn = (all: ReadonlyArray<Message.Incoming<any>>) =>
  all.map(({ envelope }) => numberOf(envelope.requestId))
export const read = (
  messages: Messages,
  options?: Parameters<Messages["unprocessedMessages"]>[1]
) => Effect.map(messages.unprocessedMessages(shards, options), requestsIn)
const replies = (messages: Messages, to: number) =>
  Effect.map(
    messages.repliesForUnfiltered([idOf(to)]),
    Array.map(({ id }) => numberOf(id))
  )

const ofMessages: Behaviours = {
  *"delivers in the order of saving, whatever the ids and shards"({ messages }) {
    yield* save(messages, request(3), request(1, { address: z }), request(2))
    assert.deepEqual(yield* read(messages), [3, 1, 2])
  },
  *"claims only what it returns"({ messages }) {
    yield* save(
      messages,
      request(1),
      request(2),
      request(3, { address: y }),
      request(4, { address: z })
    )
    assert.deepEqual(requestsIn(yield* messages.unprocessedMessages([shards[1]])), [4])
    assert.deepEqual(yield* read(messages, { addresses: [y] }), [3])
    for (const expected of [[1], [2], []])
      assert.deepEqual(yield* read(messages, { limit: 1 }), expected)
    assert.deepEqual(requestsIn(yield* messages.unprocessedMessagesById([idOf(2)])), [2])
  },
  *"releases claims by request, address and shard, but not of finished requests"({ messages }) {
    yield* save(messages, request(1), request(2, { address: y }), request(3, { address: z }))
    yield* read(messages)
    yield* messages.resetRequests([idOf(3)])
    assert.deepEqual(yield* read(messages), [3])
    yield* messages.resetAddress(y)
    assert.deepEqual(yield* read(messages), [2])
    yield* messages.saveReply(exit(2, 10))
    yield* messages.resetShards([shards[0]])
    assert.deepEqual(yield* read(messages), [1])
  },
  *"stores one of concurrent duplicates, and answers later ones with its reply"({ messages }) {
    const copy = (id: number) => messages.saveRequest(request(id, { key: "same" }))
    const results = yield* Effect.forEach([1, 2, 3], copy, { concurrency: 3 })
    assert.sameMembers(
      results.map(({ _tag }) => _tag),
      ["Success", "Duplicate", "Duplicate"]
    )
    const [original, ...others] = yield* read(messages)
    assert.isEmpty(others)
    yield* messages.saveReply(exit(original!, 10))
    const late = yield* copy(4)
    assert(late._tag === "Duplicate" && late.originalId === idOf(original!))
    assert.equal(Option.getOrThrow(late.lastReceivedReply).id, idOf(10))
  },
  *"tells long keys apart by their last character"({ messages }) {
    const long = "ü$.".repeat(5000)
    yield* save(messages, ...["a", "b", "b"].map((end, id) => request(id + 1, { key: long + end })))
    assert.deepEqual(yield* read(messages), [1, 2])
    const found = yield* messages.requestIdForPrimaryKey({
      address: x,
      tag: "Count",
      id: `${long}b`
    })
    assert.equal(Option.getOrThrow(found), idOf(2))
  },
  *"returns a chunk until it is acknowledged, and resumes its stream in place"({ messages }) {
    yield* save(messages, request(1), request(2))
    yield* messages.saveReply(chunk(1, 10, 0))
    assert.lengthOf(yield* messages.repliesFor([request(1)]), 1)
    yield* messages.saveEnvelope(ack(1, 11, 10))
    assert.isEmpty(yield* messages.repliesFor([request(1)]))
    const [first, ...rest] = yield* messages.unprocessedMessages(shards)
    assert(first?._tag === "IncomingRequest")
    assert.equal(numberOf(Option.getOrThrow(first.lastSentReply).id), 10)
    assert.sameMembers(
      rest.map(({ envelope }) => envelope._tag),
      ["AckChunk", "Request"]
    )
    yield* messages.saveReply(exit(1, 12))
    assert.deepEqual(yield* replies(messages, 1), [10, 12])
  },
  *"does not resume a stream with an unacknowledged chunk"({ messages }) {
    yield* save(messages, request(1))
    yield* messages.saveReply(chunk(1, 10, 0))
    assert.isEmpty(yield* read(messages))
  },
  *"delivers an interrupt once"({ messages }) {
    yield* Effect.andThen(save(messages, request(1)), read(messages))
    const envelope = new Envelope.Interrupt({ id: idOf(2), address: x, requestId: idOf(1) })
    yield* messages.saveEnvelope(new Message.OutgoingEnvelope({ rpc, envelope }))
    assert.equal((yield* messages.unprocessedMessages(shards))[0]?.envelope._tag, "Interrupt")
    assert.isEmpty(yield* read(messages))
  },
  *"refuses a second final reply"({ messages }) {
    yield* save(messages, request(1))
    yield* messages.saveReply(exit(1, 10))
    assert.isTrue(yield* Effect.isFailure(messages.saveReply(exit(1, 11))))
    assert.deepEqual(yield* replies(messages, 1), [10])
  },
  *"clears replies only if the expected one is the last"({ messages }) {
    yield* Effect.andThen(save(messages, request(1)), read(messages))
    yield* messages.saveReply(exit(1, 10))
    yield* messages.clearReplies(idOf(1), { expectedReplyId: idOf(9) })
    assert.deepEqual([yield* replies(messages, 1), yield* read(messages)], [[10], []])
    yield* messages.clearReplies(idOf(1), { expectedReplyId: idOf(10) })
    assert.deepEqual([yield* replies(messages, 1), yield* read(messages)], [[], [1]])
  },
  *"lists and clears exactly one address, and ignores a late reply"({ messages }) {
    yield* save(messages, request(1), request(2, { address: y }))
    assert.lengthOf(yield* messages.requestsForAddress({ address: x, tag: "Count" }), 1)
    assert.isEmpty(yield* messages.requestsForAddress({ address: x, tag: "count" }))
    yield* messages.clearAddress(x)
    yield* messages.saveReply(exit(1, 10))
    assert.deepEqual([yield* replies(messages, 1), yield* read(messages)], [[], [2]])
  },
  *"deletes requests that finished before a time, and frees their keys"({ messages }) {
    yield* save(messages, ...[1, 2, 3, 4].map((id) => request(id)))
    for (const id of [1, 2, 3]) yield* messages.saveReply(exit(id, id * 10))
    const old = { entityType: "T", completedBefore: timeOf(30), limit: 1 }
    assert.equal(yield* messages.deleteProcessed({ ...old, entityType: "U" }), 0)
    for (const count of [1, 1, 0]) assert.equal(yield* messages.deleteProcessed(old), count)
    yield* save(messages, request(5, { key: "1" }), request(6, { key: "3" }))
    assert.deepEqual([yield* replies(messages, 1), yield* read(messages)], [[], [4, 5]])
  },
  *"keeps the reply of a transaction only if it succeeds"({ messages }) {
    yield* save(messages, request(1))
    const failing = Effect.andThen(messages.saveReply(exit(1, 10)), Effect.fail("no"))
    yield* Effect.flip(messages.withTransaction(failing))
    yield* messages.withTransaction(messages.saveReply(exit(1, 11)))
    assert.deepEqual(yield* replies(messages, 1), [11])
  }
}

const ofMessagesTimed: Behaviours = {
  *"holds a delayed request back until its time"({ messages }) {
    const at = Math.ceil(yield* Clock.currentTimeMillis) + 1000
    yield* save(messages, request(1, { at }), request(2))
    assert.deepEqual(yield* read(messages), [2])
    yield* Effect.sleep(1001)
    assert.deepEqual(yield* read(messages), [1])
  },
  *"stores no reply of a runner that was paused past its lease"({ b, messages }) {
    yield* save(messages, request(1))
    yield* Effect.sleep(leaseMs + 1500)
    yield* b.register(runnerAt(B), true)
    assert.lengthOf(yield* b.acquire(B, shards), 2)
    for (const reply of [chunk(1, 10, 0), exit(1, 11)])
      yield* Effect.ignore(messages.saveReply(reply))
    assert.isEmpty(yield* replies(messages, 1))
  }
}

const registerBoth = ({ a, b }: Storage) =>
  Effect.all([a.register(runnerAt(A), true), b.register(runnerAt(B), true)])

const ofRunners: Behaviours = {
  *"lists runners with their health, and gives each its own machine id"(storage) {
    const { a, b } = storage
    assert.notEqual(...(yield* registerBoth(storage)))
    const list = Effect.map(
      a.getRunners,
      Array.map(([{ address }, isUp]) => `${address.host} ${isUp}`)
    )
    yield* a.setRunnerHealth(B, false)
    assert.sameMembers(yield* list, ["a true", "b false"])
    yield* b.unregister(B)
    assert.deepEqual(yield* list, ["a true"])
  },
  *"gives each shard to one of two concurrent runners"(storage) {
    yield* registerBoth(storage)
    const many = Array.makeBy(150, (id) => ShardId.make("default", id + 1))
    const both = [storage.a.acquire(A, many), storage.b.acquire(B, many.toReversed())]
    const won = yield* Effect.all(both, { concurrency: 2 })
    assert.sameMembers(won.flat().map(String), many.map(String))
  },
  *"releases only a runner's own locks, and a refresh takes none back"(storage) {
    const { a, b } = storage
    yield* Effect.andThen(registerBoth(storage), a.acquire(A, shards))
    yield* Effect.andThen(b.release(B, shards[0]), b.releaseAll(B))
    assert.isEmpty(yield* b.acquire(B, shards))
    yield* Effect.sleep(leaseMs / 3)
    yield* Effect.all([a.refresh(A, shards), a.release(A, shards[0])], { concurrency: 2 })
    assert.deepEqual(yield* a.refresh(A, shards), [shards[1]])
    assert.deepEqual(yield* b.acquire(B, shards), [shards[0]])
    yield* a.releaseAll(A)
    assert.lengthOf(yield* b.acquire(B, shards), 2)
  }
}

export const queueOf = ({ queues }: Storage, name = "q") =>
  PersistedQueue.makeFactory.pipe(
    Effect.flatMap(({ make }) =>
      make({ name, schema: Schema.String, maxAttempts: 2, retrySchedule: Schedule.spaced(1000) })
    ),
    Effect.map((queue) => {
      const take = queue.take((value, { attempts }) => Effect.succeed(`${value} ${attempts}`))
      const poll = Effect.map(Effect.timeoutOption(take, 400), Option.getOrUndefined)
      return { ...queue, next: take, poll }
    }),
    Effect.provideService(PersistedQueue.PersistedQueueStore, queues)
  )

const ofQueues: Behaviours = {
  *"reserves an id until cleanup, or until it was executed"(storage) {
    const { next, offer, poll } = yield* queueOf(storage)
    const again = { id: "i", deduplicate: "untilExecuted" } as const
    yield* Effect.all([offer("a", { id: "i" }), offer("b", again)])
    assert.equal(yield* next, "a 1")
    assert.isUndefined(
      yield* Effect.andThen(offer("c", { id: "i", deduplicate: "untilRemoved" }), poll)
    )
    assert.equal(yield* Effect.andThen(offer("d", again), next), "d 1")
    yield* storage.queues.cleanup({ timeToLive: Duration.zero, failedTimeToLive: undefined })
    assert.equal(yield* Effect.andThen(offer("e", { id: "i" }), next), "e 1")
  }
}

const ofOthersTimed: Behaviours = {
  *"keeps locks that are refreshed, also for a runner that has unregistered"({ a }) {
    yield* a.register(runnerAt(A), true)
    yield* Effect.andThen(a.acquire(A, shards), a.unregister(A))
    for (let round = 0; round < 5; round++)
      assert.lengthOf(yield* Effect.delay(a.refresh(A, shards), leaseMs / 3), 2)
  },
  *"frees a lock that its running owner no longer refreshes"({ a, b }) {
    yield* Effect.andThen(a.register(runnerAt(A), true), a.acquire(A, shards))
    for (let round = 0; round < 5; round++)
      yield* Effect.delay(a.refresh(A, [shards[0]]), leaseMs / 3)
    yield* b.register(runnerAt(B), true)
    assert.deepEqual(yield* b.acquire(B, shards), [shards[1]])
  },
  *"delivers the elements of a queue in order, and a delayed one later"(storage) {
    const { next, offer, poll } = yield* queueOf(storage)
    yield* (yield* queueOf(storage, "other")).offer("other")
    yield* Effect.all([offer("late", { delay: 2000 }), offer("b"), offer("a")])
    assert.deepEqual(yield* Effect.all([next, next, poll, next]), [
      "b 1",
      "a 1",
      undefined,
      "late 1"
    ])
  },
  *"retries after the delay, up to the last attempt"(storage) {
    const { offer, poll, take } = yield* queueOf(storage)
    const fail = Effect.flip(take((_, { attempts }) => Effect.fail(attempts)))
    yield* offer("a")
    assert.deepEqual(yield* Effect.all([fail, poll, fail]), [1, undefined, 2])
    assert.isUndefined(yield* Effect.delay(poll, 2000))
  },
  *"leaves a job with a slow worker, and does not count an interrupted attempt"(storage) {
    const { next, offer, poll, take } = yield* queueOf(storage)
    const worker = yield* Effect.forkChild(take(() => Effect.never))
    yield* offer("a")
    assert.isUndefined(yield* Effect.delay(poll, 2 * leaseMs))
    yield* Fiber.interrupt(worker)
    assert.equal(yield* next, "a 1")
  }
}

/** These depend on when a lease or a delay ends. */
const timed = { ...ofMessagesTimed, ...ofOthersTimed }

export const ownShards = ({ a }: Storage) =>
  Effect.andThen(a.register(runnerAt(A), true), a.acquire(A, shards))

export const behaviours = Object.entries({
  ...ofMessages,
  ...ofRunners,
  ...ofQueues,
  ...timed
}).map(([name, body]) => ({
  name,
  isTimed: name in timed,
  run: (storage: Storage): Effect.Effect<void, unknown> =>
    Effect.andThen(
      name in ofMessages || name in ofMessagesTimed ? ownShards(storage) : Effect.void,
      Effect.gen(() => body(storage))
    )
}))
