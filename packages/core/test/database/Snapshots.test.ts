/** Tests when a node takes snapshots and compacts its log. */
import { assert, it } from "@effect/vitest"
import * as State from "@distri/store/state/State"
import * as Context from "effect/Context"
import * as Effect from "effect/Effect"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import * as Stream from "effect/Stream"
import * as TestClock from "effect/testing/TestClock"
import * as Snapshots from "@distri/database/node/replica/snapshots"
import { LogIndex, ReplicatedLog, Unavailable } from "@distri/log/protocol/ReplicatedLog"
import { CurrentStart, StartProgress } from "@distri/rpc/base/StartProgress"
import { single } from "./nodes.ts"

const settle = Effect.repeat(Effect.yieldNow, { times: 50 })

it.effect("[DB15] on disk, small writes also trigger a snapshot, because each takes a page", () =>
  Effect.gen(function* () {
    const { context, log } = yield* single({})
    for (const durability of ["memory", "disk"] as const) {
      const info = { ...log.info, durability }
      const kept = Context.add(context, ReplicatedLog, ReplicatedLog.of({ ...log, info }))
      const compaction = yield* Effect.provide(Snapshots.make(24 * 1024 * 1024), kept)
      const index = yield* log.append(new Uint8Array(1), { id: "1" })
      for (let page = 0; page < 32 * 1024; page += 1)
        yield* compaction.applied({ ...State.empty, index }, 100) ?? Effect.void
      yield* settle
      assert.strictEqual(Option.isSome(yield* log.snapshots.latest), durability === "disk")
    }
  })
)

it.effect("[DB15] on disk, small writes trigger a snapshot later if the database is large", () =>
  Effect.gen(function* () {
    const mebibyte = 1024 * 1024
    for (const [database, disk] of [
      [64, 128],
      [100, 200],
      [1024, 512]
    ] as const) {
      const { context, log } = yield* single({})
      const info = { ...log.info, durability: "disk" as const }
      const kept = Context.add(context, ReplicatedLog, ReplicatedLog.of({ ...log, info }))
      const compaction = yield* Effect.provide(Snapshots.make(24 * mebibyte), kept)
      const index = yield* log.append(new Uint8Array(1), { id: "1" })
      const state = { ...State.empty, index, bytes: database * mebibyte }
      const pages = (disk * mebibyte) / 4096
      for (let page = 1; page < pages; page += 1)
        yield* compaction.applied(state, 100) ?? Effect.void
      yield* settle
      assert.isTrue(Option.isNone(yield* log.snapshots.latest))
      yield* compaction.applied(state, 100) ?? Effect.void
      yield* settle
      assert.isTrue(Option.isSome(yield* log.snapshots.latest))
    }
  })
)

it.effect("[LI29] with the log of a small heap, a snapshot is due after at most 54 MiB", () =>
  Effect.gen(function* () {
    const mebibyte = 1024 * 1024
    const { context, log } = yield* single({})
    const onDisk = ReplicatedLog.of({ ...log, info: { ...log.info, durability: "disk" } })
    const index = yield* log.append(new Uint8Array(1), { id: "1" })
    const state = { ...State.empty, index, bytes: 50 * mebibyte }
    for (const [compactAfterMiB, isDue] of [
      [24, false],
      [6, true]
    ] as const) {
      const snapshots = yield* Effect.provide(
        Snapshots.make(compactAfterMiB * mebibyte),
        Context.add(context, ReplicatedLog, onDisk)
      )
      assert.strictEqual(snapshots.applied(state, 54 * mebibyte) !== undefined, isDue)
    }
  })
)

it.effect("[DB15] log retention grows with the database, from 8 to 24 MiB", () =>
  Effect.gen(function* () {
    const mebibyte = 1024 * 1024
    const { context, log } = yield* single({})
    for (const [database, kept] of [
      [1, 8],
      [6, 12],
      [1024, 24]
    ] as const) {
      let forgotten = 0
      const counting = ReplicatedLog.of({ ...log, forget: () => void (forgotten += 1) })
      const compaction = yield* Effect.provide(
        Snapshots.make(24 * mebibyte),
        Context.add(context, ReplicatedLog, counting)
      )
      const state = { ...State.empty, bytes: database * mebibyte }
      compaction.applied(state, kept * mebibyte - 1)
      assert.strictEqual(forgotten, 0)
      compaction.applied(state, 1)
      assert.strictEqual(forgotten, 1)
    }
  })
)

it.effect(
  "[DB15] compaction needs no snapshot until a node requests one or the log on disk is long",
  () =>
    Effect.gen(function* () {
      const { context, log } = yield* single({})
      const mebibyte = 1024 * 1024
      for (const durability of ["memory", "disk"] as const) {
        const forgotten: Array<number> = []
        const wanted = Latch.makeUnsafe()
        const kept = ReplicatedLog.of({
          ...log,
          info: { ...log.info, durability },
          forget: (through) => void forgotten.push(through),
          wanted: wanted.await
        })
        const compaction = yield* Effect.provide(
          Snapshots.make(8 * mebibyte),
          Context.add(context, ReplicatedLog, kept)
        )
        const apply = Effect.gen(function* () {
          const index = yield* log.append(new Uint8Array(1), { id: "1" })
          const state = { ...State.empty, index }
          yield* compaction.applied(state, 8 * mebibyte) ?? Effect.void
          return state
        })
        const latest = Effect.map(
          log.snapshots.latest,
          (found) => Option.getOrUndefined(found)?.index
        )
        const before = yield* latest
        const first = yield* apply
        const second = yield* apply
        assert.deepStrictEqual(forgotten.slice(1), [first.index])
        assert.strictEqual(yield* latest, before)
        if (durability === "memory") {
          yield* Effect.forkChild(compaction.writeWhenRequested(Effect.succeed(second)), {
            startImmediately: true
          })
          yield* wanted.release
        } else yield* Effect.repeat(apply, { times: 2 })
        yield* settle
        assert.isAtLeast((yield* latest) ?? 0, second.index)
      }
    })
)

it.effect("[DB15] a snapshot that fails on a full disk is retried only after a delay", () =>
  Effect.gen(function* () {
    const { context, log } = yield* single({})
    const wanted = Latch.makeUnsafe()
    let tried = 0
    const write = () =>
      Effect.suspend(() => {
        tried += 1
        return Effect.fail(new Unavailable({ reason: "StorageFull" }))
      })
    const kept = ReplicatedLog.of({
      ...log,
      snapshots: { ...log.snapshots, write },
      wanted: wanted.await
    })
    const compaction = yield* Effect.provide(
      Snapshots.make(24 * 1024 * 1024),
      Context.add(context, ReplicatedLog, kept)
    )
    yield* Effect.forkChild(compaction.writeWhenRequested(Effect.succeed(State.empty)), {
      startImmediately: true
    })
    const ask = Effect.andThen(wanted.release, settle)
    yield* Effect.repeat(ask, { times: 3 })
    assert.strictEqual(tried, 1)
    yield* TestClock.adjust("5 seconds")
    yield* ask
    assert.strictEqual(tried, 2)
  })
)

it.effect(
  "[LI15] filling a database writes less than twice its size, and long work triggers a snapshot",
  () =>
    Effect.gen(function* () {
      const mebibyte = 1024 * 1024
      const { context, log } = yield* single({})
      /** The index of a state is its size in MiB. */
      let written = 0
      const write = (index: LogIndex) =>
        Effect.sync(() => {
          written += index
          return { id: "", index, bytes: 0 }
        })
      const info = { ...log.info, durability: "disk" as const }
      const kept = { ...log, info, snapshots: { ...log.snapshots, write }, forget: () => {} }
      const make = Effect.provide(
        Snapshots.make(24 * mebibyte),
        Context.add(context, ReplicatedLog, kept)
      )
      const stateOf = (size: number) => ({
        ...State.empty,
        index: LogIndex.make(size),
        bytes: size * mebibyte
      })
      yield* (yield* make).applied(stateOf(1), 100, 100) ?? Effect.void
      assert.strictEqual(written, 1)
      const { applied } = yield* make
      for (let size = 8; size <= 1024; size += 8)
        yield* applied(stateOf(size), 8 * mebibyte) ?? Effect.void
      assert.isAbove(written, 512)
      assert.isBelow(written, 2 * 1024)
    })
)

it.effect("[LI15] a long log triggers a snapshot once writes are few", () =>
  Effect.gen(function* () {
    const mebibyte = 1024 * 1024
    const { context, log } = yield* single({})
    let written = 0
    const write = (index: LogIndex) =>
      Effect.sync(() => {
        written += 1
        return { id: "", index, bytes: 0 }
      })
    const info = { ...log.info, durability: "disk" as const }
    const kept = { ...log, info, snapshots: { ...log.snapshots, write }, forget: () => {} }
    const { applied } = yield* Effect.provide(
      Snapshots.make(24 * mebibyte),
      Context.add(context, ReplicatedLog, kept)
    )
    const state = { ...State.empty, bytes: 400 * mebibyte }
    const afterHalfAMinute = Effect.fnUntraced(function* (bytes: number) {
      yield* TestClock.adjust("30 seconds")
      yield* applied(state, bytes) ?? Effect.void
      return written
    })
    assert.strictEqual(yield* afterHalfAMinute(40 * mebibyte), 0)
    assert.strictEqual(yield* afterHalfAMinute(100), 0)
    assert.strictEqual(yield* afterHalfAMinute(40 * mebibyte), 0)
    assert.strictEqual(yield* afterHalfAMinute(100), 1)
    assert.strictEqual(yield* afterHalfAMinute(100), 1)
  })
)

it.effect("[WA15] rare small writes trigger snapshots of a small database only", () =>
  Effect.gen(function* () {
    const { context, log } = yield* single({})
    const onDisk = { ...log, info: { ...log.info, durability: "disk" as const } }
    const make = Effect.provide(
      Snapshots.make(2 ** 24),
      Context.add(context, ReplicatedLog, onDisk)
    )
    const { applied } = yield* make
    for (let batch = 0; batch < 2000; batch += 1) assert.isUndefined(applied(State.empty, 100))
    const after = (minutes: number, bytes: number) =>
      Effect.map(TestClock.adjust(minutes * 60_000), () => applied({ ...State.empty, bytes }, 100))
    assert.isUndefined(yield* after(9, 1000))
    assert.isUndefined(yield* after(2, 1_000_000))
    assert.isDefined(yield* after(1, 1000))
  })
)

it.effect.each([
  { node: "calm", stage: undefined, batches: [24 * 2 ** 20, 100] },
  { node: "starting", stage: Effect.never, batches: [200 * 2 ** 20] }
])("[LI15] the snapshot of a $node node rests, until another node needs it", ({ batches, stage }) =>
  Effect.gen(function* () {
    const mebibyte = 1024 * 1024
    const { context, log } = yield* single({})
    let chunks = 0
    const write = (index: LogIndex, bytes: Stream.Stream<Uint8Array>) =>
      Stream.runForEach(bytes, () => Effect.sync(() => (chunks += 1))).pipe(
        Effect.as({ id: "", index, bytes: 0 })
      )
    const info = { ...log.info, durability: "disk" as const }
    const kept = { ...log, info, snapshots: { ...log.snapshots, write }, forget: () => {} }
    const start = Object.assign(new StartProgress(), { stage })
    const { applied, request } = yield* Effect.provide(
      Effect.provideService(Snapshots.make(24 * mebibyte), CurrentStart, start),
      Context.add(context, ReplicatedLog, kept)
    )
    const state = { ...State.empty, bytes: 100 * mebibyte }
    for (const bytes of batches) {
      yield* TestClock.adjust("30 seconds")
      yield* applied(state, bytes) ?? Effect.void
    }
    yield* settle
    assert.strictEqual(chunks, 0)
    yield* request(state)
    yield* TestClock.adjust(100)
    yield* settle
    assert.strictEqual(chunks, 2)
  })
)
