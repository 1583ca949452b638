/** Tests the expiry of documents, sessions and keys, and a full database. */
import { assert, it } from "@effect/vitest"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import { apply } from "@distri/store/apply/apply"
import * as State from "@distri/store/state/State"
import { LogIndex, LogTime } from "@distri/store/value/LogIndex"
import * as Clock from "effect/Clock"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import { long } from "../../../harness/tags.ts"
import { dueOperations } from "@distri/database/node/upkeep/expiry"
import type { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { follower, writer } from "./nodes.ts"

const create = { _tag: "CreateCollection", collection: "a" } as const
const add = (document: { readonly _id: string }) =>
  ({ _tag: "AddDocument", collection: "a", document }) as const

it.effect("[DB20] [ST17] documents expire through commands that the leader logs", () =>
  Effect.gen(function* () {
    const { call, database, log } = yield* writer()
    const other = yield* follower(call)
    yield* other.documents.execute({
      _tag: "CreateCollection",
      collection: "a",
      expires: "until"
    })
    const nowMs = yield* Clock.currentTimeMillis
    for (const seconds of [1, 5, 100])
      yield* other.documents.execute({
        _tag: "AddDocument",
        collection: "a",
        document: { _id: `${seconds}`, until: date(nowMs + seconds * 1000) }
      })
    yield* other.documents.execute({
      _tag: "AddDocument",
      collection: "a",
      document: { _id: "forever" }
    })
    yield* TestClock.adjust("3 seconds")
    assert.strictEqual(yield* other.documents.count("a"), 3)
    yield* TestClock.adjust("3 seconds")
    for (const node of [database, other]) {
      yield* node.barrier
      const { found } = yield* node.documents.read({ collection: "a" })
      assert.deepStrictEqual(
        found.map(({ document }) => document["_id"]),
        ["100", "forever"]
      )
    }
    assert.deepStrictEqual(yield* database.digest, yield* other.digest)
    const ended = yield* operationsIn(log)
    assert.strictEqual(ended.filter((tag) => tag === "ExpireDocuments").length, 2)
  })
)

it.effect("[DB20] one check expires more documents than a single command can", () =>
  Effect.gen(function* () {
    const { database, log } = yield* writer()
    yield* database.documents.execute({ ...create, expires: "until" })
    const until = date((yield* Clock.currentTimeMillis) + 500)
    const some = Array.from({ length: 100 }, () => ({ _tag: "AddDocument" as const }))
    for (let batch = 0; batch < 35; batch += 1)
      yield* database.documents.execute({
        _tag: "Batch",
        operations: some.map((add, at) => ({
          ...add,
          collection: "a",
          document: { _id: `${batch} ${at}`, until }
        }))
      })
    yield* TestClock.adjust("1 second")
    const [collection] = yield* database.collections
    assert.strictEqual(collection!.documents, 0)
    const ended = yield* operationsIn(log)
    assert.strictEqual(ended.filter((tag) => tag === "ExpireDocuments").length, 4)
  })
)

it.effect("[DB20] nothing is logged when nothing is due", () =>
  Effect.gen(function* () {
    const { database, log } = yield* writer()
    yield* database.documents.execute({ _tag: "CreateCollection", collection: "a" })
    const before = yield* log.barrier
    yield* TestClock.adjust("10 minutes")
    assert.strictEqual(yield* log.barrier, before)
  })
)

it("[DB20] sessions expire after an idle hour, and keys after a day", () => {
  const hour = 3_600_000
  let state = State.empty
  const add = (time: number, command: Parameters<typeof CommandCodec.encode>[0]) =>
    (state = apply(state, {
      index: LogIndex.make(state.index + 1),
      time: LogTime.make(time),
      command
    }).state)
  add(0, {
    language: 1,
    sender: { _tag: "System" },
    operation: { _tag: "OpenSession", session: "s", owner: "o" }
  })
  add(hour, {
    language: 1,
    sender: { _tag: "Key", owner: "o", key: "k", fingerprint: 1 },
    operation: { _tag: "CreateCollection", collection: "a" }
  })
  const dueAt = (nowMs: number) =>
    dueOperations(state, nowMs, (ms) => (ms > nowMs ? undefined : LogTime.make(nowMs - ms)))
  assert.deepStrictEqual(dueAt(hour - 1), [])
  const [first] = dueAt(hour)
  assert.deepInclude(first, { _tag: "ExpireSessions", sessionsBefore: LogTime.make(0) })
  add(hour, { language: 1, sender: { _tag: "System" }, operation: first! })
  assert.strictEqual(state.sessions.size, 0)
  assert.strictEqual(state.keys.size, 1)
  assert.deepStrictEqual(dueAt(25 * hour - 1), [])
  const [second] = dueAt(25 * hour)
  add(25 * hour, { language: 1, sender: { _tag: "System" }, operation: second! })
  assert.strictEqual(state.keys.size, 0)
})

it("[DB27] crowded keys expire after a day, also if no node has run for that long", () => {
  const [minute, day] = [60_000, 86_400_000]
  const sender = { _tag: "Key", owner: "o", key: "payment", fingerprint: 1 } as const
  const command = { language: 1, sender, operation: create }
  const { state } = apply(State.empty, { index: LogIndex.make(1), time: LogTime.make(0), command })
  const expires = (nowMs: number, uptimeMs: number, isCrowded: boolean) => {
    const ago = (ms: number) => (ms > uptimeMs ? undefined : LogTime.make(nowMs - ms))
    return dueOperations(state, nowMs, ago, isCrowded).length > 0
  }
  assert.isTrue(expires(day, 11 * minute, true))
  assert.isFalse(expires(day - 1, 11 * minute, true))
  assert.isFalse(expires(9 * day, 10 * minute, true))
  assert.isFalse(expires(9 * day, day - 1, false))
})

long(it.effect)("[DB27] a clock that is ahead does not expire sessions or keys early", () =>
  Effect.gen(function* () {
    let aheadMs = 0
    const jumping = yield* clockAhead(() => aheadMs)
    const { database, log } = yield* Effect.provideService(writer(), Clock.Clock, jumping)
    const write = (idempotencyKey?: string) =>
      database.documents
        .execute({ ...create, collection: idempotencyKey ?? "a" }, { idempotencyKey })
        .pipe(Effect.provideService(Clock.Clock, jumping))
    const ended = Effect.map(
      operationsIn(log),
      (tags) => tags.filter((tag) => tag === "ExpireSessions").length
    )
    yield* write()
    yield* write("k")
    aheadMs = 48 * 3_600_000
    // The log takes its time from that clock.
    yield* write("l")
    yield* TestClock.adjust("59 minutes")
    assert.strictEqual(yield* ended, 0)
    yield* TestClock.adjust("2 minutes")
    assert.strictEqual(yield* ended, 1)
    yield* TestClock.adjust("22 hours")
    assert.strictEqual(yield* ended, 1)
    yield* TestClock.adjust("2 hours")
    // By log time, the last key is as recent as the last entry.
    assert.strictEqual(yield* ended, 2)
    yield* write("m")
    yield* TestClock.adjust("25 hours")
    assert.isAbove(yield* ended, 2)
  })
)

long(it.effect)("[DB27] a frozen log time does not expire an active session", () =>
  Effect.gen(function* () {
    let aheadMs = 5 * 3_600_000
    const jumping = yield* clockAhead(() => aheadMs)
    const { database, log } = yield* Effect.provideService(writer(), Clock.Clock, jumping)
    const write = (collection: string) =>
      Effect.provideService(
        database.documents.execute({ ...create, collection }),
        Clock.Clock,
        jumping
      )
    yield* write("a")
    // From here on, log time is frozen until the clock catches up.
    aheadMs = 0
    for (let minute = 0; minute < 150; minute += 1) {
      yield* write(`a${minute}`)
      yield* TestClock.adjust("1 minute")
    }
    assert.notInclude(yield* operationsIn(log), "ExpireSessions")
  })
)

it.effect("[DB16] a full database rejects additions and allows deletes", () =>
  Effect.gen(function* () {
    const { database } = yield* writer({ maxDocuments: 2 })
    yield* database.documents.execute(create)
    for (const id of ["1", "2"]) yield* database.documents.execute(add({ _id: id }))
    assert.strictEqual(
      (yield* Effect.flip(database.documents.execute(add({ _id: "3" }))))._tag,
      "DatabaseFull"
    )
    yield* database.documents.execute({ _tag: "DeleteDocument", collection: "a", id: "1" })
    yield* database.documents.execute(add({ _id: "3" }))
  })
)

it.effect("[LI16] at maxDocuments, the database accepts writes that add no document", () =>
  Effect.gen(function* () {
    const { execute } = (yield* writer({ maxDocuments: 1 })).database.documents
    yield* execute(create)
    yield* execute(add({ _id: "1" }))
    const update = { _tag: "UpdateDocument", collection: "a", id: "1", inc: { n: 1 } } as const
    yield* execute(update)
    yield* execute({ _tag: "Batch", operations: [{ ...update, upsert: true }] })
    const adding = execute({
      _tag: "Batch",
      operations: [update, { ...update, id: "2", upsert: true }]
    })
    assert.strictEqual((yield* Effect.flip(adding))._tag, "DatabaseFull")
  })
)

it.effect("[SE4] a full database accepts a ban on a name, but not from a remote caller", () =>
  Effect.gen(function* () {
    const { database } = yield* writer({ maxDocuments: 1 })
    yield* database.documents.execute(create)
    yield* database.documents.execute(add({ _id: "1" }))
    const collection = "distri--refused"
    yield* database.documents.execute({ _tag: "CreateCollection", collection })
    const refusal = {
      _tag: "UpdateDocument",
      collection,
      id: "client/web",
      replace: { _id: "client/web" },
      upsert: true
    } as const
    yield* database.documents.execute(refusal)
    assert.strictEqual(yield* database.documents.count(collection), 1)
    const added = database.documents.execute({ ...add({ _id: "of a peer" }), collection })
    assert.strictEqual((yield* Effect.flip(added))._tag, "DatabaseFull")
    const error = yield* Effect.flip(database.executeForRemoteCaller(refusal))
    assert.strictEqual(error._tag, "InvalidCommand")
  })
)

// oxlint-disable-next-line eslint/no-restricted-globals -- a value, not a clock
const date = (ms: number) => new Date(ms)

const operationsIn = Effect.fnUntraced(function* (log: ReplicatedLog["Service"]) {
  const last = yield* log.barrier
  const entries = yield* Stream.runCollect(Stream.take(log.entries(LogIndex.make(1)), last))
  return entries.map(({ data }) => {
    const decoded = CommandCodec.decode(data)
    return decoded._tag === "Known" ? decoded.command.operation._tag : decoded.issue
  })
})

/**
 * A wall clock that is ahead while monotonic time runs normally. Every sleep lasts at least 20 s, because
 * checking once a second for two days would be too slow.
 */
const clockAhead = (aheadMs: () => number) =>
  Effect.map(Clock.Clock, (clock): Clock.Clock => {
    const wallMs = () => clock.currentTimeMillisUnsafe() + aheadMs()
    return {
      ...clock,
      currentTimeMillisUnsafe: wallMs,
      currentTimeMillis: Effect.sync(wallMs),
      sleep: (duration) => clock.sleep(Duration.max(duration, Duration.seconds(20)))
    }
  })
