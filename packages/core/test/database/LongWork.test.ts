/** Tests that a node stays responsive during long work, and that changes wake only matching watches. */
import { assert, it } from "@effect/vitest"
import * as Filter from "@distri/store/filter/Filter"
import * as Matcher from "@distri/store/filter/Matcher"
import { LogIndex } from "@distri/store/value/LogIndex"
import type { Document, Fields } from "@distri/store/value/Value"
import { keysOf } from "@distri/store/watch/WatcherIndex"
import * as Work from "@distri/store/Work"
import * as Effect from "effect/Effect"
import * as Fiber from "effect/Fiber"
import * as TestClock from "effect/testing/TestClock"
import * as Changes from "@distri/database/node/replica/changes"
import * as Pacer from "@distri/database/caller/pacer"
import * as ReplicatedLog from "@distri/log/raft/replicatedLog"
import { writer } from "./nodes.ts"
import { brief, create, Log, node, put } from "./watchNode.ts"

const times = <A>(length: number, make: (n: number) => A) =>
  Array.from({ length }, (_, n) => make(n))
const start = <A, E>(effect: Effect.Effect<A, E>) =>
  Effect.forkChild(effect, { startImmediately: true })
const turns = (count: number) => Effect.repeat(Effect.yieldNow, { times: count })

/** On `large` each clause counts as a step, and takes no time. */
const costly = { $nor: times(199, (n) => ({ text: n })) }
const large = (_id: string) =>
  ({
    _tag: "AddDocument",
    collection: "a",
    document: { _id, text: "x".repeat(Work.stepCost) }
  }) as const

it.effect(
  "[LI13] while a long command is applied, reads see the state before it, and writes follow it",
  () =>
    Effect.gen(function* () {
      const { documents } = (yield* writer()).database
      yield* documents.execute({ _tag: "CreateCollection", collection: "a" })
      for (const id of times(10, String)) yield* documents.execute(large(id))
      const deleting = yield* start(
        documents.execute({ _tag: "DeleteDocuments", collection: "a", filter: costly })
      )
      yield* turns(10)
      assert.strictEqual(yield* documents.count("a", {}, { consistency: "local" }), 10)
      yield* documents.execute(put("0", 1))
      assert.strictEqual((yield* Fiber.join(deleting)).modified, 10)
      assert.strictEqual(yield* documents.count("a", costly), 1)
    })
)

it.effect("[LI13] an entry is applied completely even if the leader is lost meanwhile", () =>
  Effect.gen(function* () {
    const committed = {
      firstIndex: 1,
      lastIndex: 2,
      listeners: new Set(),
      changed: Effect.never,
      read: (index: number) => [{ index }]
    }
    const raftNode = { isMemberWithLeader: true, committed }
    const log = ReplicatedLog.make({
      local: { snapshots: { latest: Effect.never } },
      raftNode: () => raftNode,
      isClosed: () => false,
      discovery: () => ({ members: [] })
    } as never)
    const applied: Array<number> = []
    yield* start(
      log.consume!(LogIndex.make(1), ([entry]) =>
        Effect.delay(
          Effect.sync(() => applied.push(entry!.index)),
          "2 seconds"
        )
      )
    )
    yield* TestClock.adjust("2500 millis")
    raftNode.isMemberWithLeader = false
    yield* TestClock.adjust("2 seconds")
    assert.deepStrictEqual(applied, [1, 2])
  })
)

it.effect(
  "[LI13] long reads share one slice, let a short read pass, and stop when interrupted",
  () =>
    Effect.gen(function* () {
      const { run } = yield* Pacer.make
      let steps = 0
      const endless = (): Work.Work<never> => {
        steps += 1
        return new Work.Paused(endless)
      }
      const reads = yield* Effect.all(times(300, () => start(run(endless))))
      yield* turns(2)
      const before = steps
      yield* Effect.yieldNow
      assert.strictEqual(steps - before, 80)
      assert.isDefined((yield* start(run(() => 1))).pollUnsafe())
      yield* Fiber.interruptAll(reads)
      steps = 0
      yield* turns(2)
      assert.strictEqual(steps, 0)
    })
)

it.effect.each(["start", "run"] as const)(
  "[LI11] the event loop gets a whole turn between the first two steps of work: %s",
  (method) =>
    Effect.gen(function* () {
      const pacer = yield* Pacer.make
      let isResumed = false
      const work = yield* start(pacer[method](() => new Work.Paused(() => (isResumed = true))))
      yield* Effect.yieldNow
      assert.isFalse(isResumed)
      assert.isTrue(yield* Fiber.join(work))
    })
)

it.effect("[LI14] a change wakes matching watches without evaluating filters on other values", () =>
  Effect.gen(function* () {
    const changes = yield* Changes.make()
    const log = new Log()
    log.append(create("a"), create("b"), put("x", 5), put("x", 6), put("y", 7, "b"), {
      _tag: "AddDocument",
      collection: "a",
      document: { _id: "z", n: [8, 9] }
    })
    const woken: Array<number> = []
    let asked = 0
    const filters: Array<Fields> = [
      ...times(100, (n) => ({ n })),
      { n: { $gt: 5 } },
      { n: { $in: [9, 9, 10] } }
    ]
    for (const [at, filter] of filters.entries()) {
      const parsed = (Filter.parse(filter) as Filter.Filter).node
      const matcher = Matcher.make(parsed)
      const matches = (document: Document) => ++asked > 0 && matcher.matches(document)
      const watchFilter = { ...matcher, matches, uid: LogIndex.make(1) }
      const watch = { watchFilter, keys: keysOf(parsed), position: changes.ring.end }
      yield* start(Effect.map(changes.awaitChange(watch), () => woken.push(at)))
    }
    const wokenBy = (index: number) => {
      changes.push(LogIndex.make(index), log.moments[index]!.changes)
      return woken.splice(0)
    }
    assert.deepStrictEqual([4, 5, 6].map(wokenBy), [[5, 100, 6], [], [8, 9, 101]])
    assert.strictEqual(asked, 7)
  })
)

it.effect(
  "[LI14][ST16] a watch that slept through more than a node remembers has missed nothing",
  () =>
    Effect.gen(function* () {
      const { node: here, write } = yield* node([create("a")], { changesMax: 2 })
      const poll = { collection: "a", filter: { n: 7 } }
      const long = yield* start(here.poll({ ...poll, waitMs: 5000 }))
      const short = yield* start(here.poll({ ...poll, waitMs: 1000 }))
      for (const n of times(6, Number)) yield* write(put("other", n))
      yield* TestClock.adjust(1000)
      const { token: after } = yield* Fiber.join(short)
      yield* write(put("mine", 7))
      for (const { events } of [yield* Fiber.join(long), yield* here.poll({ ...poll, after })])
        assert.deepStrictEqual(brief(events), ["entered mine"])
    })
)

it.effect("[LI14][ST16] a costly watch keeps its place while the node forgets older changes", () =>
  Effect.gen(function* () {
    const { node: here, write } = yield* node([create("a"), put("0", 0)], { changesMax: 3 })
    const { token: after } = yield* here.poll({ collection: "a" })
    yield* write(large("1"), put("2", 2))
    const polled = yield* start(here.poll({ collection: "a", filter: costly, after }))
    assert.isUndefined(polled.pollUnsafe())
    yield* write(put("3", 3))
    assert.deepStrictEqual(brief((yield* Fiber.join(polled)).events), ["entered 1", "entered 2"])
  })
)

it.effect("[LI13] a node that is applying a long command does not redirect its caller", () =>
  Effect.gen(function* () {
    const { executeForRemoteCaller: execute } = (yield* writer()).database
    yield* execute({ _tag: "CreateCollection", collection: "a" })
    for (const id of times(20, String)) yield* execute(large(id))
    const deleting = yield* start(
      execute({ _tag: "DeleteDocuments", collection: "a", filter: costly }, { idempotencyKey: "k" })
    )
    yield* turns(10)
    yield* TestClock.adjust("3 seconds")
    assert.strictEqual((yield* Fiber.join(deleting)).modified, 20)
  })
)
