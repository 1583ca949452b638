import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as TestClock from "effect/testing/TestClock"
import type { Message } from "@distri/raft/Message"
import { PeerSenders } from "../../src/raft/peerSenders.ts"
import * as Frame from "../../src/raft/pure/Frame.ts"
import { CallFailed } from "../../src/protocol/RaftTransport.ts"
import { raftTransportOf } from "../../../harness/log/raftTransportOf.ts"

it.effect("[LM14] the outbox of a slow node is bounded, and drops the newest messages", () =>
  Effect.gen(function* () {
    const { hold, senders, release, sent } = yield* make
    yield* hold("a")
    senders.enqueue([heartbeat("a/1", 0)])
    yield* settle
    for (let read = 1; read <= 3000; read += 1) senders.enqueue([heartbeat("a/1", read)])
    // The slow node does not delay the others.
    senders.enqueue([heartbeat("b/1", 1)])
    yield* settle
    assert.deepStrictEqual(sent("b"), [1])
    yield* release("a")
    yield* settle
    assert.deepStrictEqual(
      sent("a"),
      Array.from({ length: 1025 }, (_, at) => at)
    )
  })
)

it.effect("[LM14] entries count by their bytes", () =>
  Effect.gen(function* () {
    const { hold, senders, release, sent } = yield* make
    yield* hold("a")
    senders.enqueue([heartbeat("a/1", 0)])
    yield* settle
    for (let read = 1; read <= 10; read += 1) senders.enqueue([append("a/1", read)])
    yield* release("a")
    yield* settle
    assert.deepStrictEqual(sent("a"), [0, 1, 2, 3])
  })
)

it.effect("an unreachable peer is reported, and retried after a delay", () =>
  Effect.gen(function* () {
    const { fail, senders, sent, unreachable } = yield* make
    yield* fail("a")
    senders.enqueue([heartbeat("a/1", 1), heartbeat("a/1", 2), heartbeat("a/2", 3)])
    yield* settle
    assert.deepStrictEqual(unreachable, ["a/1", "a/2"])
    senders.enqueue([heartbeat("a/1", 4)])
    yield* settle
    assert.deepStrictEqual(unreachable, ["a/1", "a/2"])
    yield* TestClock.adjust("50 millis")
    assert.deepStrictEqual(unreachable, ["a/1", "a/2", "a/1"])
    assert.deepStrictEqual(sent("a"), [])
  })
)

it.effect("a ping carries no messages, and detects an unreachable peer", () =>
  Effect.gen(function* () {
    const { fail, senders, sent, unreachable } = yield* make
    senders.ping("a/1")
    yield* settle
    assert.deepStrictEqual([sent("a"), unreachable], [[], []])
    yield* fail("a")
    senders.ping("a/1")
    yield* settle
    assert.deepStrictEqual(unreachable, ["a/1"])
  })
)

it.effect("consecutive entries and a following commit index are merged into one message", () =>
  Effect.gen(function* () {
    const { messages, senders } = yield* make
    senders.enqueue([entries(1, 2, 0), entries(3, 1, 0), entries(4, 0, 2)])
    yield* settle
    assert.deepStrictEqual(messages("a"), [entries(1, 3, 2)])
    // These messages have a gap between them.
    senders.enqueue([entries(5, 1, 2), entries(7, 1, 2)])
    yield* settle
    assert.deepStrictEqual(messages("a").slice(1), [entries(5, 1, 2), entries(7, 1, 2)])
  })
)

it.effect("two acknowledgements are merged into the later one, and a rejection is kept", () =>
  Effect.gen(function* () {
    const { messages, senders } = yield* make
    const refusal = { ...taken(3), hint: { index: 1, term: 1 } }
    senders.enqueue([taken(1), taken(2), refusal, taken(4)])
    yield* settle
    assert.deepStrictEqual(messages("a"), [taken(2), refusal, taken(4)])
  })
)

it.effect("[LM26] a commit index is delayed only if more entries are likely", () =>
  Effect.gen(function* () {
    const { messages, senders } = yield* make
    const enqueue = (...posted: ReadonlyArray<Message>) =>
      Effect.andThen(
        Effect.sync(() => senders.enqueue(posted)),
        settle
      )
    const last = () => messages("a").at(-1)
    yield* enqueue(entries(1, 1, 0))
    yield* enqueue(entries(2, 0, 1))
    assert.deepStrictEqual(last(), entries(2, 0, 1))
    // Many entries in one message.
    yield* TestClock.adjust("1 second")
    yield* enqueue(entries(2, 8, 1))
    yield* enqueue(entries(10, 0, 9))
    assert.deepStrictEqual(last(), entries(2, 8, 1))
    yield* TestClock.adjust("20 millis")
    yield* settle
    assert.deepStrictEqual(last(), entries(10, 0, 9))
    // Entries in quick succession, until the follower requests the commit index.
    yield* TestClock.adjust("1 second")
    yield* enqueue(entries(10, 1, 9))
    yield* TestClock.adjust("4 millis")
    yield* enqueue(entries(11, 1, 10))
    yield* enqueue(entries(12, 0, 11))
    assert.deepStrictEqual(last(), entries(11, 1, 10))
    senders.release("a")
    yield* settle
    assert.deepStrictEqual(last(), entries(12, 0, 11))
  })
)

it.effect("[LM26] a writer that waits for each commit counts as load, also on a slow disk", () =>
  Effect.gen(function* () {
    const { messages, senders } = yield* make
    for (const index of [1, 2]) {
      senders.enqueue([entries(index, 1, index - 1)])
      yield* TestClock.adjust("10 millis")
      senders.enqueue([entries(index + 1, 0, index)])
      yield* TestClock.adjust("1 millis")
    }
    assert.deepStrictEqual(messages("a"), [entries(1, 1, 0), entries(2, 0, 1), entries(2, 1, 1)])
  })
)

it.effect("a commit index waits its full time, also when the timer of an earlier one ends", () =>
  Effect.gen(function* () {
    const { messages, senders } = yield* make
    senders.enqueue([entries(1, 8, 0)])
    senders.enqueue([entries(9, 0, 8)])
    yield* TestClock.adjust("4 millis")
    senders.enqueue([entries(9, 1, 8)])
    senders.enqueue([entries(10, 0, 9)])
    yield* TestClock.adjust("19 millis")
    yield* settle
    assert.deepStrictEqual(messages("a").at(-1), entries(9, 1, 8))
    yield* TestClock.adjust("1 millis")
    yield* settle
    assert.deepStrictEqual(messages("a").at(-1), entries(10, 0, 9))
  })
)

/** Under load, the entries up to 8 were committed without "a", and entry 9 is queued for it. */
const withDelayedEntry = Effect.gen(function* () {
  const made = yield* make
  made.senders.enqueue([entries(1, 8, 0)])
  made.outsideQuorum.add("a/1")
  made.senders.enqueue([entries(9, 0, 8)])
  // Its acknowledgement arrives after the commit.
  made.outsideQuorum.clear()
  made.senders.enqueue([entries(9, 1, 8)])
  const sentSince = Effect.map(settle, () => made.messages("a").slice(1))
  assert.deepStrictEqual(yield* sentSince, [])
  return { senders: made.senders, sentSince }
})

it.effect("[LM26] entries for a follower outside the quorum wait until a commit needs it", () =>
  Effect.gen(function* () {
    const { senders, sentSince } = yield* withDelayedEntry
    yield* TestClock.adjust("19 millis")
    assert.deepStrictEqual(yield* sentSince, [])
    yield* TestClock.adjust("1 millis")
    assert.deepStrictEqual(yield* sentSince, [entries(9, 1, 8)])
    senders.enqueue([entries(10, 8, 9)])
    assert.deepStrictEqual(yield* sentSince, [entries(9, 1, 8), entries(10, 8, 9)])
  })
)

it.effect("[LM26] batches that come 6 ms apart are sent together, 20 ms after the first", () =>
  Effect.gen(function* () {
    const { senders, sentSince } = yield* withDelayedEntry
    for (const first of [10, 18, 26]) {
      yield* TestClock.adjust("6 millis")
      senders.enqueue([entries(first, 8, 8)])
    }
    assert.deepStrictEqual(yield* sentSince, [])
    yield* TestClock.adjust("2 millis")
    assert.deepStrictEqual(yield* sentSince, [entries(9, 25, 8)])
  })
)

it.effect("[LM26] large entries are not delayed", () =>
  Effect.gen(function* () {
    const { senders, sentSince } = yield* withDelayedEntry
    senders.enqueue([append("a/1", 8)])
    assert.lengthOf(yield* sentSince, 2)
  })
)

it.effect(
  "[LM26] a follower with a waiting reader gets entries and commits at once, for a second",
  () =>
    Effect.gen(function* () {
      const { senders, sentSince } = yield* withDelayedEntry
      senders.release("a")
      assert.lengthOf(yield* sentSince, 1)
      yield* TestClock.adjust("999 millis")
      senders.enqueue([entries(10, 8, 8)])
      assert.lengthOf(yield* sentSince, 2)
      senders.enqueue([entries(18, 0, 8)])
      assert.lengthOf(yield* sentSince, 3)
      yield* TestClock.adjust("1 millis")
      senders.enqueue([entries(18, 8, 8)])
      assert.lengthOf(yield* sentSince, 3)
    })
)

it.effect("[LM26] a repeated acknowledgement is delayed only under load", () =>
  Effect.gen(function* () {
    const { messages, senders } = yield* make
    const sentAfter = (...acks: ReadonlyArray<Message>) => {
      const before = messages("a").length
      for (const ack of acks) senders.enqueue([ack])
      return Effect.map(settle, () => messages("a").slice(before))
    }
    assert.deepStrictEqual(yield* sentAfter(taken(1), taken(1)), [taken(1), taken(1)])
    assert.deepStrictEqual(yield* sentAfter(taken(2), taken(2), taken(3)), [taken(2), taken(3)])
    const refusal = { ...taken(3), hint: { index: 1, term: 1 } }
    assert.deepStrictEqual(yield* sentAfter(refusal, taken(3)), [refusal, taken(3)])
    // The leader may have lost the first acknowledgement, so the last repeat must arrive.
    assert.deepStrictEqual(yield* sentAfter(taken(3)), [])
    const before = messages("a").length
    yield* TestClock.adjust("20 millis")
    yield* settle
    assert.deepStrictEqual(messages("a").slice(before), [taken(3)])
  })
)

const entries = (first: number, count: number, commit: number): Message => ({
  _tag: "App",
  from: "x/1",
  to: "a/1",
  term: 1,
  prevIndex: first - 1,
  prevTerm: 1,
  entries: Array.from({ length: count }, (_, at) => ({
    term: 1,
    index: first + at,
    kind: "command" as const,
    time: 5,
    data: new Uint8Array([first + at])
  })),
  commit
})

const taken = (index: number): Message => ({
  _tag: "AppResp",
  from: "x/1",
  to: "a/1",
  term: 1,
  index,
  hint: undefined
})

const settle = Effect.repeat(Effect.yieldNow, { times: 20 })

/** Builds PeerSenders whose peers can be made slow or unreachable. */
const make = Effect.gen(function* () {
  const received = new Map<string, Array<Message>>()
  const gates = new Map<string, Deferred.Deferred<void, CallFailed>>()
  const unreachable: Array<string> = []
  const outsideQuorum = new Set<string>()
  const transport = raftTransportOf({
    addresses: Effect.succeed([]),
    call: () => () => Effect.die("not used") as never,
    resetBackoff: () => {},
    send: (node, bytes) =>
      Effect.gen(function* () {
        const gate = gates.get(node)
        if (gate !== undefined) yield* Deferred.await(gate)
        const frame = Frame.decode(bytes)
        if ("issue" in frame) throw new Error(frame.issue)
        received.set(node, [...(received.get(node) ?? []), ...frame.messages])
      })
  })
  const clock = yield* Clock.Clock
  const nowMs = () => clock.currentTimeMillisUnsafe()
  const fork = Effect.runForkWith(yield* Effect.context<never>())
  const scope = yield* Effect.scope
  const made = new PeerSenders({
    transport,
    log: "log",
    nowMs,
    isOutsideQuorum: (peer) => outsideQuorum.has(peer),
    onUnreachable: (peer) => unreachable.push(peer),
    fork: (effect) => fork(Effect.forkIn(effect, scope))
  })
  const then =
    <A>(queue: (what: A) => void) =>
    (what: A) => {
      queue(what)
      made.flush()
    }
  return {
    senders: {
      enqueue: then(made.enqueue.bind(made)),
      ping: then(made.ping.bind(made)),
      release: then(made.cancelDelay.bind(made))
    },
    unreachable,
    outsideQuorum,
    hold: (node: string) =>
      Effect.map(Deferred.make<void, CallFailed>(), (gate) => void gates.set(node, gate)),
    release: (node: string) => Deferred.succeed(gates.get(node)!, undefined),
    fail: Effect.fnUntraced(function* (node: string) {
      const gate = yield* Deferred.make<void, CallFailed>()
      yield* Deferred.fail(gate, new CallFailed({ started: false }))
      gates.set(node, gate)
    }),
    messages: (node: string) => received.get(node) ?? [],
    /** The numbers of the delivered messages. */
    sent: (node: string) =>
      (received.get(node) ?? []).map((message) =>
        message._tag === "Heartbeat" ? message.read : message._tag === "App" ? message.commit : -1
      )
  }
})

const heartbeat = (to: string, read: number): Message => ({
  _tag: "Heartbeat",
  from: "x/1",
  to,
  term: 1,
  commit: 0,
  read
})

const append = (to: string, commit: number): Message => ({
  _tag: "App",
  from: "x/1",
  to,
  term: 1,
  prevIndex: 0,
  prevTerm: 0,
  entries: [{ index: 1, term: 1, kind: "command", time: 0, data: new Uint8Array(400 * 1024) }],
  commit
})
