/** Streaks, overlapping groups, and the leader that gathers them. */
import { NodeRequests } from "@distri/features/node/NodeRequests"
import { CallFailed } from "@distri/log/protocol/RaftTransport"
import type { Command, Operation, Sender } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import type { LogIndex } from "@distri/store/value/LogIndex"
import { assert } from "@effect/vitest"
import * as Arr from "effect/Array"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import { onTestFinished, vi } from "vitest"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import { long } from "../../harness/tags.ts"
import * as Appender from "../src/appender.ts"
import * as Engine from "../src/engine.ts"
import * as Forwarder from "../src/forwarder.ts"
import * as Groups from "../src/groups.ts"
import type { Server } from "../src/server/server.ts"
import { lockIdleMs } from "../src/sql/tables.ts"
import { openSchema } from "./differential/round.ts"
import { until } from "./shop.ts"

const test = withSharedServer()

const collection = "things"
const command = (operation: Operation, sender: Sender = { _tag: "System" }): Command => ({
  language: 3,
  sender,
  operation
})
const add = (_id: string, name = _id, sender?: Sender) =>
  command({ _tag: "AddDocument", collection, document: { _id, name } }, sender)
const underKey = (key: string): Sender => ({ _tag: "Key", owner: "ann", key, fingerprint: 1 })
const inSession = (seq: number): Sender => ({ _tag: "Session", session: "s", seq, ack: 0 })
const entryOf = (each: Command) => ({ id: "", data: CommandCodec.encode(each) })

/** A node in a streak, which lasts because its clock stands still. */
const start = Effect.fnUntraced(function* (url: string, options?: Engine.Options) {
  vi.useFakeTimers({ toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())
  const server = yield* openSchema(url)
  const mayWrite = Latch.makeUnsafe(true)
  /** The functions that its commits have called outside of a transaction, once they have returned. */
  const calls: Array<string> = []
  const query: Server["query"] = (statement, timeoutMs) => {
    const name = /(\w+)_2\(/.exec(statement.sql)?.[1]
    if (name === undefined || timeoutMs === undefined) return server.query(statement, timeoutMs)
    const sent = Effect.tap(
      server.query(statement),
      Effect.sync(() => calls.push(name))
    )
    return name === "write" ? mayWrite.whenOpen(sent) : sent
  }
  const engine = yield* Engine.make({ ...server, query }, options)
  const commit = (commands: ReadonlyArray<Command>, onSent?: () => void) =>
    Effect.map(
      engine.commit(
        commands.map((each) => ({ command: each })),
        onSent
      ),
      (all) => all.map(({ result }) => result!._tag)
    )
  /** Returns once the group is computed. It is written when `mayWrite` opens. */
  const begin = Effect.fnUntraced(function* (first: Command) {
    const isSent = Latch.makeUnsafe()
    yield* mayWrite.close
    const fiber = yield* Effect.forkChild(commit([first], () => isSent.openUnsafe()))
    yield* isSent.await
    calls.length = 0
    return Effect.andThen(mayWrite.open, Fiber.join(fiber))
  })
  const indexes = [{ name: "name", keys: ["name"], unique: true }]
  yield* commit([command({ _tag: "CreateCollection", collection, indexes })])
  yield* commit([command({ _tag: "OpenSession", session: "s", owner: "ann" })])
  return { begin, calls, commit, engine, server }
})

long(test)(
  "[PG80] a node that commits alone reads once and writes once, and finds the result of a retry",
  function* ({ url }) {
    const { calls, commit } = yield* start(url)
    yield* commit([add("a", "a", inSession(1))])
    assert.deepEqual(calls, ["read", "write"])
    assert.deepEqual(yield* commit([add("b", "a", inSession(2))]), ["DuplicateKey"])
    assert.deepEqual(yield* commit([add("b", "a", inSession(2))]), ["DuplicateKey"])
  }
)

long(test)(
  "[PG80] a group that another node overtakes writes nothing, and nor does the next",
  function* ({ url }) {
    const { begin, calls, commit, server } = yield* start(url)
    const first = yield* begin(add("a", "taken"))
    const second = yield* Effect.forkChild(commit([add("b")]))
    yield* until(() => calls.length > 0)
    yield* (yield* Engine.make(server)).commit([{ command: add("c", "taken") }])
    assert.deepEqual([yield* first, yield* Fiber.join(second)], [[], []])
    assert.deepEqual(yield* commit([add("a", "taken"), add("b")]), ["DuplicateKey", "Written"])
  }
)

test("[PG43] [PG80] a streak writes nothing under a new log id", function* ({ sql, url }) {
  const { begin, server } = yield* start(url)
  const first = yield* begin(add("a"))
  yield* sql(`update ${server.schema}.cloud set log = gen_random_uuid()`)
  assert.deepEqual(yield* first, [])
})

test("[PG81] a group is computed while the last is written, unless it needs what that writes", function* ({
  url
}) {
  const { begin, calls, commit } = yield* start(url)
  const first = yield* begin(add("a", "a", inSession(1)))
  const second = yield* Effect.forkChild(commit([add("b", "b", inSession(2))]))
  yield* until(() => calls.length > 0)
  assert.deepEqual([yield* first, yield* Fiber.join(second)], [["Written"], ["Written"]])
  assert.deepEqual(calls, ["read", "write", "write"])

  for (const [one, other] of [
    [add("id"), add("id", "other")],
    [add("c", "name"), add("d", "name")],
    [add("e", "e", underKey("k")), add("f", "f", underKey("k"))],
    [add("g", "g", inSession(3)), add("h", "h", inSession(3))]
  ] as const) {
    const written = yield* begin(one)
    assert.deepEqual(yield* Effect.all([commit([other]), written], { concurrency: 2 }), [
      [],
      ["Written"]
    ])
  }
})

long(test)(
  "[PG81] the queue commits each command once and in order, while another node commits too",
  function* ({ url }) {
    const { engine, server } = yield* start(url)
    const other = yield* Engine.make(server)
    const { appendAll, resultAt } = Appender.make(yield* Groups.make(engine.commit), engine.limits)
    for (const round of Arr.range(1, 12)) {
      const entries = Arr.makeBy(60, (at) => entryOf(add(`${round} ${at}`, `${round} ${at % 59}`)))
      const overtake = round % 4 === 0 ? other.commit([{ command: add(`${round}`) }]) : Effect.void
      const [indexes] = yield* Effect.all([appendAll(entries), overtake], { concurrency: 2 })
      assert.deepEqual(
        indexes,
        indexes.toSorted((a, b) => Number(a) - Number(b))
      )
      const tags = indexes.map((index) => resultAt(index as LogIndex)!._tag)
      assert.deepEqual(tags, [...Arr.replicate("Written", 59), "DuplicateKey"])
    }
  }
)

const failed = (started: boolean) => () => Effect.fail(new CallFailed({ started }))

test("[PG82] the leader commits for the other nodes, which commit themselves if it does not", function* ({
  url
}) {
  const { engine, server } = yield* start(url)
  const submit = yield* Groups.make(engine.commit)
  const committers: Array<string> = []
  const handlers = new Map<string, Parameters<NodeRequests["Service"]["serve"]>[1]>([
    ["old", failed(false)],
    ["lost", failed(true)]
  ])
  const node = Effect.fnUntraced(function* (name: string, leader?: string, other = {}) {
    const here: Groups.Submit = (job) => (committers.push(name), submit(job))
    const forward = yield* Effect.provideService(
      Forwarder.make({ ...server, ...other }, { ...engine.follower, ...other }, here, () => leader),
      NodeRequests,
      {
        serve: (_, handler) => Effect.sync(() => void handlers.set(name, handler)),
        call: (to, _, body) => handlers.get(to)!(body)
      }
    )
    const { append, resultAt } = Appender.make(forward, engine.limits)
    return (each: Command, owner?: string) =>
      Effect.match(append(entryOf(each).data, { id: "", owner }), {
        onSuccess: (index) => `${resultAt(index)!._tag} by ${committers.splice(0)}`,
        onFailure: ({ _tag }) => _tag
      })
  })
  yield* node("leader")
  const write = yield* node("node", "leader")
  assert.equal(yield* write(add("a", "a", inSession(1)), "ann"), "Written by leader")
  assert.equal(yield* write(add("b", "b", inSession(2)), "bob"), "SessionExpired by leader")
  for (const other of [{ log: "another" }, { gaps: [{ after: 1, version: 9 }] }])
    assert.equal(
      yield* (yield* node("copy", "leader", other))(add(`${Object.keys(other)}`)),
      "Written by copy"
    )
  assert.equal(yield* (yield* node("new", "old"))(add("d")), "Written by new")
  const retry = (yield* node("node", "lost"))(add("e"))
  assert.deepEqual([yield* retry, yield* retry], ["Ambiguous", "Written by node"])
})

/** It takes `ms` whenever it is applied. */
const slow = ({ language, operation, sender }: Command, ms: () => number): Command => ({
  operation,
  sender,
  get language() {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms())
    return language
  }
})

long(test)(
  "[PG83] a commit that computes for longer than a frozen node keeps the lock succeeds",
  function* ({ url }) {
    const server = yield* openSchema(url)
    const [one, other, third] = yield* Effect.replicateEffect(Engine.make(server), 3)
    yield* other!.commit([{ command: command({ _tag: "CreateCollection", collection }) }])
    const hasLock = Deferred.makeUnsafe<void>()
    const pauses = Arr.replicate((lockIdleMs + 200) / 8, 8)
    const pause = () => (Deferred.doneUnsafe(hasLock, Effect.void), pauses.pop() ?? 0)
    const steps = pauses.map((_, at) => ({
      command: slow(add(`${at}`, "n".repeat(300_000)), pause)
    }))
    const waiting = Effect.andThen(
      Deferred.await(hasLock),
      Effect.eventually(other!.commit([{ command: add("later") }]))
    )
    const [first, second] = yield* Effect.all([one!.commit(steps), waiting], { concurrency: 2 })
    assert.deepEqual(
      [...first, ...second].map(({ index }) => Number(index)),
      Arr.range(2, 10)
    )

    pauses.push(lockIdleMs + 200)
    const [inOneStep] = yield* third!.commit([{ command: slow(add("at once"), pause) }])
    assert.equal(inOneStep!.result!._tag, "Written")
  }
)

test("[PG84] a node loads and keeps only so many bytes of stored results", function* ({ url }) {
  const { commit, engine } = yield* start(url, { limits: { workBytes: 200_000 } })
  const document = { _id: "large", n: 1, pad: "p".repeat(40_000) }
  yield* commit([command({ _tag: "AddDocument", collection, document })])
  const read = {
    _tag: "UpdateDocument",
    collection,
    id: "large",
    set: { n: 1 },
    returning: "after"
  } as const
  const { appendAll, resultAt } = Appender.make(yield* Groups.make(engine.commit), engine.limits)
  const keys = Arr.makeBy(9, (at) => underKey(`${at}`))
  const indexes = yield* appendAll(keys.map((key) => entryOf(command(read, key))))
  assert.deepEqual(
    indexes.filter((index) => resultAt(index as LogIndex)),
    indexes.slice(-4)
  )

  // These return nothing, so only what is loaded for them ends the group.
  const reused = keys.map((key) => command(read, { ...key, fingerprint: 2 } as Sender))
  assert.deepEqual(yield* commit(reused), Arr.replicate("IdempotencyKeyReused", 3))
})

test("[PG85] other nodes are notified after a commit, and not within it", function* ({ url }) {
  const { commit, engine, server } = yield* start(url)
  const heard: Array<number> = []
  yield* Effect.forkChild(server.listen((version) => heard.push(version)))
  yield* until(Effect.map(commit([add("a")]), () => heard.length > 0))
  const silent = yield* Engine.make({
    ...server,
    query: (each) => (each.sql.includes("pg_notify") ? Effect.never : server.query(each))
  })
  const [unheard] = yield* silent.commit([{ command: add("b") }])
  yield* until(Effect.map(commit([add("c")]), ({ length }) => length > 0))
  yield* until(() => heard.includes(engine.follower.head().version))
  assert.notInclude(heard, unheard!.index)
})
