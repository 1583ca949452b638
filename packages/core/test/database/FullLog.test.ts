/** Tests how a node makes room for writes when its log is full. */
import { assert, it } from "@effect/vitest"
import type { Command, UserOperation } from "@distri/store/command/Command"
import * as CommandCodec from "@distri/store/command/CommandCodec"
import * as State from "@distri/store/state/State"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Scope from "effect/Scope"
import * as Stream from "effect/Stream"
import type { Database } from "@distri/database/node/Database"
import * as Snapshots from "@distri/database/node/replica/snapshots"
import { ReplicatedLog } from "@distri/log/protocol/ReplicatedLog"
import { AppendEntry } from "@distri/log/protocol/LogServices"
import { Overloaded } from "@distri/rpc/request/RpcError"
import { passing } from "../passing.ts"
import { overLog, single, writer } from "./nodes.ts"

const create: UserOperation = { _tag: "CreateCollection", collection: "a" }
/** About 1.1 KB of the log. */
const add = (at: number): UserOperation => ({
  _tag: "AddDocument",
  collection: "a",
  document: { _id: `${at}`, text: "x".repeat(1000) }
})
/** A command as another node would log it. */
const logged = (operation: Command["operation"]) =>
  CommandCodec.encode({ language: 1, sender: { _tag: "System" }, operation })

const counted = ({ documents }: Database["Service"]) => documents.count("a")
const settle = Effect.repeat(Effect.yieldNow, { times: 50 })

it.effect("[DB15] a write to a full log waits until the log is compacted", () =>
  Effect.gen(function* () {
    const { database } = yield* writer({ retainedMaxBytes: 8192 })
    yield* database.documents.execute(create)
    for (let at = 0; at < 40; at += 1) yield* database.documents.execute(add(at))
    assert.strictEqual(yield* counted(database), 40)
  }).pipe(passing)
)

it.effect("[DB15] a full log is compacted even if all writes come from other nodes", () =>
  Effect.gen(function* () {
    const { call, database, log } = yield* writer({ retainedMaxBytes: 8192 })
    yield* database.documents.execute(create)
    for (let at = 0; at < 40; at += 1) {
      const data = logged(add(at))
      yield* Effect.retry(
        call(AppendEntry, { cluster: log.info.cluster, id: `${at}`, data, deadlineMs: 1000 }),
        {
          while: (error) => Effect.as(Effect.yieldNow, error._tag === "Overloaded"),
          times: 50
        }
      )
    }
    assert.strictEqual(yield* counted(database), 40)
  })
)

it.effect("[DB15] a log that is only busy triggers neither a snapshot nor compaction", () =>
  Effect.gen(function* () {
    const { context, log } = yield* single({})
    let isBusy = false
    const busy = ReplicatedLog.of({
      ...log,
      append: (data, options) =>
        isBusy
          ? Effect.fail(new Overloaded({ retryAfterMs: 50, reason: "log" }))
          : log.append(data, options)
    })
    const { documents } = yield* overLog(Context.add(context, ReplicatedLog, busy))
    yield* documents.execute(create)
    isBusy = true
    const refused = yield* passing(Effect.flip(documents.execute(add(1))))
    assert.strictEqual(refused._tag, "Overloaded")
    yield* settle
    assert.isTrue(Option.isNone(yield* log.snapshots.latest))
  })
)

it.effect("[DB15] a restarted node has room for writes before its next snapshot", () =>
  Effect.gen(function* () {
    const { context, log } = yield* single({ retainedMaxBytes: 53_000 })
    const start = overLog(context, { compactAfterBytes: 20_000 })
    const fill = Effect.fnUntraced(function* (
      { documents }: Database["Service"],
      from: number,
      count: number
    ) {
      for (let at = from; at < from + count; at += 1) yield* documents.execute(add(at))
      yield* settle
    })
    const life = yield* Scope.make()
    const before = yield* Scope.provide(start, life)
    yield* before.documents.execute(create)
    yield* fill(before, 0, 30)
    const kept = Option.getOrThrow(yield* log.snapshots.latest)
    yield* Scope.close(life, Exit.void)

    const after = yield* start
    yield* fill(after, 30, 60)
    // No write was rejected, and no entry after the previous snapshot had to be compacted.
    const later = Option.getOrThrow(yield* log.snapshots.latest)
    assert.isAbove(later.index, kept.index + 30)
    assert.strictEqual(yield* counted(after), 90)
  })
)

it.effect("[DB15] a full log discards applied entries, or takes a snapshot if there are none", () =>
  Effect.gen(function* () {
    const { context, log } = yield* single({})
    const forgotten: Array<number> = []
    const full = Latch.makeUnsafe()
    const kept = ReplicatedLog.of({
      ...log,
      forget: (through) => void forgotten.push(through),
      full: full.await
    })
    const compaction = yield* Effect.provide(
      Snapshots.make(24 * 1024 * 1024),
      Context.add(context, ReplicatedLog, kept)
    )
    const index = yield* log.append(new Uint8Array(1), { id: "1" })
    yield* Effect.forkChild(
      compaction.makeRoomWhenFull(Effect.succeed({ ...State.empty, index })),
      {
        startImmediately: true
      }
    )
    yield* full.release
    yield* settle
    assert.deepStrictEqual(forgotten, [index])
    assert.isTrue(Option.isNone(yield* log.snapshots.latest))
    yield* full.release
    yield* settle
    assert.deepStrictEqual(forgotten, [index])
    assert.strictEqual(Option.getOrThrow(yield* log.snapshots.latest).index, index)
  })
)

it.effect(
  "[DB15] [TX13] a full log is compacted while the index cache is still being updated",
  () =>
    Effect.gen(function* () {
      const mebibyte = 1024 * 1024
      const { context, log } = yield* single({})
      const forgotten: Array<number> = []
      const [full, cacheUpdate] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      const stall = Effect.andThen(cacheUpdate.open, Effect.never)
      const kept = ReplicatedLog.of({
        ...log,
        info: { ...log.info, durability: "disk" },
        cache: { read: Stream.empty, write: () => stall, remove: stall },
        forget: (through) => void forgotten.push(through),
        full: full.await
      })
      const { applied, makeRoomWhenFull } = yield* Effect.provide(
        Snapshots.make(24 * mebibyte),
        Context.add(context, ReplicatedLog, kept)
      )
      const append = Effect.map(log.append(new Uint8Array(1), { id: "1" }), (index) => ({
        ...State.empty,
        index
      }))
      const atSnapshot = yield* append
      yield* applied(atSnapshot, 200 * mebibyte)!
      yield* cacheUpdate.await
      forgotten.length = 0

      const later = yield* append
      yield* Effect.forkChild(makeRoomWhenFull(Effect.succeed(later)), { startImmediately: true })
      yield* Effect.repeat(Effect.andThen(full.release, settle), { times: 1 })
      assert.deepStrictEqual(forgotten, [atSnapshot.index, later.index])
    })
)
