/** Mutations that run one after the other during a streak. */
// @module-tag long
import { assert } from "@effect/vitest"
import * as Arr from "effect/Array"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as Latch from "effect/Latch"
import * as Option from "effect/Option"
import { onTestFinished, vi } from "vitest"
import { rawOf } from "../../database/src/node/RawDatabase.ts"
import { keyOfRead } from "../../functions/src/mutations/hotKeys.ts"
import { Task } from "../../rpc/src/admission/task.ts"
import * as ChannelKey from "../../rpc/src/request/ChannelKey.ts"
import { bodyOf, Denied, items, many } from "../../core/test/functions/mutations.ts"
import { withSharedServer } from "../../harness/postgres/sharedServer.ts"
import * as Engine from "../src/engine.ts"
import * as Groups from "../src/groups.ts"
import { Hold } from "../src/hold.ts"
import { PageCache } from "../src/pageCache.ts"
import { Run } from "../src/run.ts"
import * as Server from "../src/server/server.ts"
import { Table } from "../src/table.ts"
import { inShop, type Shop, until } from "./shop.ts"
import { checkSlots } from "./slotModel.ts"

const test = withSharedServer()

let runs = 0
function* next() {
  runs += 1
  const count = (yield* items.getOrFail("tea")).count + 1
  yield* items.update("tea", { set: { count } })
  return count
}

/** The streak lasts, because the clock stands still. The cache has only `tea`. */
const beginStreak = Effect.fnUntraced(function* ({ counts, mutate, stored }: Shop, others = []) {
  vi.useFakeTimers({ toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())
  yield* stored.addAll([{ _id: "tea", count: 0 }, ...others])
  yield* until(Effect.map(mutate(next), () => counts.committed > 0))
  yield* stored.update("tea", { set: { count: 0 } })
  Object.assign(counts, { loads: 0, committed: 0, lost: 0 })
  runs = 0
})

const addOrName = (document: Parameters<typeof items.add>[0]) =>
  Effect.match(items.add(document), { onSuccess: () => "added", onFailure: ({ index }) => index })

function* addReceipt() {
  yield* items.add({ count: yield* next() })
}

const milk = { _id: "milk", count: 7, code: "m" }

function* addNext() {
  const count = yield* next()
  yield* items.add({ _id: `${count}`, count, code: `${count}` })
  if (count % 2 === 0) yield* items.delete(`${count - 1}`)
  return count
}

for (const resident of [[], ["items"]])
  test(
    `[PG86] mutations on one document run once each, and share commits, with resident [${resident}]`,
    inShop(
      function* (shop, { sql }) {
        yield* beginStreak(shop)
        const commits = Effect.map(sql(`select from ${shop.schema}.commits`), (all) => all.length)
        const before = yield* commits
        const counts = yield* many(20, shop.mutate(addNext))
        assert.sameMembers(counts, Arr.range(1, 20))
        assert.deepEqual([shop.counts.committed, shop.counts.lost], [20, 0])
        assert.isAtMost(runs, 20 + shop.counts.loads)
        assert.isBelow((yield* commits) - before, 20)
        const rows = (table: string) => sql(`select from ${shop.schema}.${table}`)
        assert.equal(yield* shop.query(bodyOf(items.count({ code: { $gte: "" } }))), 10)
        assert.isAtLeast((yield* rows("entries")).length, 10)
        assert.lengthOf(yield* rows("stored where document ? 'count'"), 11)
      },
      { resident }
    )
  )

test(
  "[PG86] slow mutations still share commits",
  inShop(function* (shop, { sql }) {
    yield* beginStreak(shop)
    // Each run takes a whole slice.
    const now = vi.spyOn(performance, "now").mockImplementation(() => 25 * runs)
    onTestFinished(() => now.mockRestore())
    const commits = Effect.map(sql(`select from ${shop.schema}.commits`), (all) => all.length)
    const before = yield* commits
    yield* many(32, shop.mutate(next))
    assert.isBelow((yield* commits) - before, 16)
  })
)

test(
  "[PG87] a new id and a new unique key need no load, even to be read back",
  inShop(function* (shop, { sql }) {
    yield* beginStreak(shop)
    const keys = Effect.map(sql(`select from ${shop.schema}.keys`), (all) => all.length)
    const before = yield* keys
    const count = yield* shop.mutate(function* () {
      const id = yield* items.add({ count: 3, code: "new" })
      return (yield* items.getOrFail(id)).count
    })
    assert.deepEqual([count, shop.counts], [3, { loads: 0, committed: 1, lost: 0 }])
    assert.equal(yield* keys, before, "the outcome replaces the last one of its client")
  })
)

for (const [index, document] of [
  ["_id", { _id: "milk", count: 0 }],
  ["code", { count: 0, code: "m" }]
] as const) {
  test(
    `[PG87] a handler catches the duplicate of a wrongly guessed ${index}, which is then not guessed again`,
    inShop(function* (shop) {
      yield* beginStreak(shop, [milk, { _id: "oat", count: 0, code: "o" }])
      const calls = [shop.mutate(next), shop.mutate(bodyOf(addOrName(document)))]
      assert.deepEqual(yield* Effect.all(calls, { concurrency: 2 }), [1, index])
      const { lost } = shop.counts
      assert.isAbove(lost, 0)
      const again = index === "_id" ? { _id: "oat", count: 0 } : { count: 0, code: "o" }
      assert.deepEqual(
        [yield* shop.mutate(bodyOf(addOrName(again))), shop.counts.lost],
        [index, lost]
      )
    })
  )

  test(
    `[PG87] a failure that follows from a wrongly guessed ${index} is no outcome, also after a pause`,
    inShop(function* (shop) {
      yield* beginStreak(shop, [milk])
      const [hasGuessed, mayEnd] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
      const calling = yield* Effect.forkChild(
        shop.mutate(function* () {
          const result = yield* addOrName(document)
          yield* Effect.andThen(hasGuessed.open, mayEnd.await)
          return result === "added" ? yield* new Denied() : result
        })
      )
      yield* hasGuessed.await
      yield* shop.stored.update("tea", { set: { count: 1 } })
      yield* mayEnd.open
      assert.equal(yield* Fiber.join(calling), index)
    })
  )
}

test(
  "[PG87] an upsert does not guess that the unique key of its own document is free",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    const upsert = items.update("milk", { set: { count: 8, code: "m" } }, { upsert: true })
    yield* shop.mutate(bodyOf(Effect.asVoid(upsert)))
    assert.deepInclude(shop.counts, { committed: 1, lost: 0 })
  })
)

test(
  "[PG87] a key that has an outcome takes effect once, also if both of its calls pass the first check",
  inShop(function* (shop) {
    yield* beginStreak(shop)
    const call = shop.mutate(next, { idempotencyKey: "once" })
    assert.deepEqual([...(yield* many(3, call)), yield* call], [1, 1, 1, 1])
    shop.counts.lost = 0

    const [hasRun, mayEnd] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    let isFirst = true
    const slow = shop.mutate(
      function* () {
        if (isFirst) yield* ((isFirst = false), Effect.andThen(hasRun.open, items.get("none")))
        return yield* next()
      },
      { idempotencyKey: "twice" }
    )
    shop.faults.beforeLoad = mayEnd.await
    const first = yield* Effect.forkChild(slow)
    yield* hasRun.await
    assert.equal(yield* slow, 2)
    yield* mayEnd.open
    assert.deepEqual([yield* Fiber.join(first), shop.counts.lost], [2, 1])
    assert.equal(yield* shop.mutate(next), 3)
  })
)

test(
  "[PG87] calls that are sent again fail one commit, not one each",
  inShop(function* (shop) {
    yield* beginStreak(shop)
    // The distrust of keys then lasts on a slow machine too.
    const now = vi.spyOn(performance, "now").mockReturnValue(performance.now())
    onTestFinished(() => now.mockRestore())
    const calls = ["a", "b", "c"].map((slot) =>
      shop.mutate(next, { idempotencyKey: ChannelKey.format({ channel: slot, seq: 1 }) })
    )
    assert.deepEqual(yield* Effect.all([...calls, ...calls]), [1, 2, 3, 1, 2, 3])
    assert.equal(shop.counts.lost, 1)
  })
)

test(
  "[PG88] nobody waits for a mutation that loads, and its second run finds the cache filled",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    const mayLoad = Latch.makeUnsafe()
    shop.faults.beforeLoad = mayLoad.await
    const loading = yield* Effect.forkChild(
      shop.mutate(function* () {
        return [yield* next(), (yield* items.getOrFail("milk")).count]
      })
    )
    yield* until(() => shop.counts.loads > 0)
    assert.deepEqual([yield* shop.mutate(next), yield* shop.mutate(next)], [1, 2])
    yield* mayLoad.open
    assert.deepEqual(yield* Fiber.join(loading), [3, 7])
    assert.deepEqual([runs, shop.counts], [4, { loads: 1, committed: 3, lost: 0 }])
  })
)

test(
  "[PG87] after a wrong guess, a mutation with a generated id still commits in a slot",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    assert.equal(yield* shop.mutate(bodyOf(addOrName(milk))), "_id")
    const { committed } = shop.counts
    yield* many(10, shop.mutate(addReceipt))
    assert.equal(shop.counts.committed - committed, 10)
  })
)

test(
  "[PG88] a mutation that loads on an idle node runs once",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    yield* shop.mutate(function* () {
      return [yield* next(), (yield* items.getOrFail("milk")).count]
    })
    assert.deepEqual([runs, shop.counts], [1, { loads: 1, committed: 1, lost: 0 }])
  })
)

/** A handler may not call a client itself. */
const outsideRun = (effect: Effect.Effect<unknown, unknown>) =>
  Effect.promise(() => Effect.runPromise(Effect.asVoid(effect)))

for (const [cause, endSlot] of [
  ["the streak ends", () => Effect.sync(() => vi.setSystemTime(Date.now() + 1500))],
  ["another kind of commit comes first", ({ stored }: Shop) => stored.add({ count: 0 })]
] as const)
  test(
    `[PG88] a mutation runs once if ${cause} while it loads`,
    inShop(function* (shop) {
      yield* beginStreak(shop, [milk])
      shop.faults.beforeLoad = outsideRun(endSlot(shop))
      const seen = yield* shop.mutate(function* () {
        return [yield* next(), (yield* items.getOrFail("milk")).count]
      })
      assert.deepEqual([seen, runs, shop.counts], [[1, 7], 1, { loads: 1, committed: 0, lost: 0 }])
    })
  )

test(
  "[PG88] a service that reads a new key in each run stops asking for slots",
  inShop(function* (shop) {
    yield* beginStreak(shop)
    let reads = 0
    const call = shop.mutate(function* () {
      yield* items.get(`${++reads}`)
    })
    shop.faults.beforeLoad = outsideRun(shop.mutate(next))
    yield* Effect.replicateEffect(call, 8)
    assert.equal(reads, 16)
    yield* Effect.replicateEffect(call, 8)
    assert.equal(reads, 24)
  })
)

test(
  "[PG88] a mutation that loads queues behind the call that has a turn for its search",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    const { onReserve, reserve } = rawOf(shop.database).host!
    const filter = { code: { $gte: "1" } }
    const keys = [keyOfRead({ collection: "items", filter } as never)]
    yield* reserve({ transaction: "holder", keys, leaseMs: 10_000 })
    const hasQueued = Latch.makeUnsafe()
    onReserve(() => hasQueued.openUnsafe())
    const calling = yield* Effect.forkChild(
      shop.mutate(function* () {
        const [first] = yield* items.find({ filter, sort: [["code", 1]], limit: 1 })
        return [first!._id, yield* next()]
      })
    )
    yield* Effect.race(hasQueued.await, Fiber.await(calling))
    assert.equal(runs, 0)
    yield* shop.stored.add({ _id: "jam", code: "j", count: 0 })
    yield* reserve({ transaction: "holder", keys: [], leaseMs: 0 })
    assert.deepEqual(yield* Fiber.join(calling), ["jam", 1])
  })
)

function* take() {
  const taken = yield* items.findOneAndDelete({ code: { $gte: "1" } }, { sort: [["code", 1]] })
  return Option.getOrThrow(taken)._id
}

/** Makes the mutation of the shop keep its slots: one call of it has to queue for a search. */
const compete = Effect.fnUntraced(function* (shop: Shop) {
  const { onReserve, reserve } = rawOf(shop.database).host!
  const filter = { code: { $gte: "z" } }
  const keys = [keyOfRead({ collection: "items", filter } as never)]
  yield* reserve({ transaction: "holder", keys, leaseMs: 10_000 })
  const hasQueued = Latch.makeUnsafe()
  onReserve(() => hasQueued.openUnsafe())
  const search = Effect.asVoid(items.find({ filter, sort: [["code", 1]], limit: 1 }))
  const calling = yield* Effect.forkChild(shop.mutate(bodyOf(search)))
  yield* hasQueued.await
  yield* reserve({ transaction: "holder", keys: [], leaseMs: 0 })
  yield* Fiber.join(calling)
})

test(
  "[PG114] mutations that compete for a search keep their slots while they load, and run once each",
  inShop(function* (shop) {
    const codes = Arr.range(100, 111).map(String)
    const owners = codes.map((code) => ({ _id: `owner ${code}`, count: 0 }))
    yield* beginStreak(shop, [...codes.map((code) => ({ _id: code, code, count: 0 })), ...owners])
    yield* compete(shop)
    // No hold reaches its time limit, however slow the machine is.
    const limit = vi.spyOn(Hold.prototype, "limit").mockReturnValue(Effect.never)
    onTestFinished(() => limit.mockRestore())
    const deliver = shop.mutate(function* () {
      yield* next()
      const id = yield* take()
      yield* items.update(`owner ${id}`, { inc: { count: 1 } })
      return id
    })
    const [ids] = yield* Effect.all([many(12, deliver), many(12, shop.mutate(next))], {
      concurrency: 2
    })
    assert.sameMembers(ids, codes)
    assert.isAtLeast(shop.counts.loads, 12)
    assert.deepEqual([runs, shop.counts.lost], [24, 0])
  })
)

test(
  "[PG114] other writes go on if a mutation that keeps its slot loads for too long",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    yield* compete(shop)
    const [isLoading, mayLoad] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
    const { finish } = Run.prototype
    const load = vi.spyOn(Run.prototype, "finish").mockImplementation(function (
      this: Run,
      ...args
    ) {
      if (this.slot === undefined) return finish.apply(this, args)
      load.mockRestore()
      return Effect.andThen(
        isLoading.open,
        Effect.flatMap(mayLoad.await, () => this.finish(...args))
      )
    })
    onTestFinished(() => load.mockRestore())
    const loading = yield* Effect.forkChild(
      shop.mutate(function* () {
        return [yield* next(), (yield* items.getOrFail("milk")).count]
      })
    )
    yield* isLoading.await
    assert.equal(yield* shop.mutate(next), 1)
    yield* mayLoad.open
    assert.deepEqual(yield* Fiber.join(loading), [2, 7])
  })
)

test(
  "[PG88] a mutation that loads while the slots before it commit runs again in a slot",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    const mayLoad = Latch.makeUnsafe()
    shop.faults.beforeLoad = mayLoad.await
    const first = yield* Effect.forkChild(shop.mutate(next))
    const loading = yield* Effect.forkChild(
      shop.mutate(function* () {
        return [yield* next(), (yield* items.getOrFail("milk")).count]
      })
    )
    yield* Effect.andThen(Fiber.join(first), mayLoad.open)
    assert.deepEqual(yield* Fiber.join(loading), [2, 7])
    assert.deepEqual(shop.counts, { loads: 1, committed: 2, lost: 0 })
  })
)

/** The clock of the node's time sharing stands still, except for `pass`. */
const stopClock = (shop: Shop) => {
  const { timeshare } = rawOf(shop.database).host!
  let nowMs = timeshare.nowMs() + 10_000
  const now = vi.spyOn(timeshare, "nowMs").mockImplementation(() => nowMs)
  onTestFinished(() => now.mockRestore())
  return { timeshare, pass: (ms: number) => Effect.sync(() => void (nowMs += ms)) }
}

test(
  "[PG114] the time for which a mutation keeps others waiting counts towards its party's share",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk, { _id: "oat", count: 0 }])
    const { pass, timeshare } = stopClock(shop)
    shop.faults.beforeLoad = outsideRun(Effect.andThen(Effect.yieldNow, pass(200)))
    const isHeavyAfter = Effect.fnUntraced(function* (id: string) {
      timeshare.ask("user bob")
      yield* shop.mutate(bodyOf(Effect.asVoid(items.get(id))))
      return timeshare.isBulk(new Task("callers without a key", "Run"))
    })
    assert.isFalse(yield* isHeavyAfter("milk"))
    yield* compete(shop)
    assert.isTrue(yield* isHeavyAfter("oat"))
  })
)

test(
  "[FN68] a handler that computes for long after a load still gets slots",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    const { pass } = stopClock(shop)
    yield* shop.mutate(bodyOf(Effect.andThen(items.get("milk"), pass(100))))
    yield* shop.mutate(next)
    assert.equal(shop.counts.committed, 2)
  })
)

test(
  "[PG89] a queue's head stays in the cache while its collection changes",
  inShop(function* (shop) {
    const codes = Arr.range(100, 139).map(String)
    yield* beginStreak(
      shop,
      codes.map((code) => ({ _id: code, code, count: 0 }))
    )
    assert.deepEqual(yield* Effect.replicateEffect(shop.mutate(take), 30), codes.slice(0, 30))
    yield* shop.stored.add({ _id: "early", code: "1", count: 0 })
    yield* shop.stored.update("130", { set: { code: "2" } })
    assert.deepEqual(yield* Effect.replicateEffect(shop.mutate(take), 2), ["early", "131"])
    assert.isAtMost(shop.counts.loads, 6)
  })
)

test(
  "[PG90] a write that checks many unique keys reads ahead for only a few",
  inShop(function* (shop) {
    yield* beginStreak(shop, [milk])
    assert.equal(yield* shop.mutate(bodyOf(addOrName({ count: 0, code: "m" }))), "code")
    const loads = vi.spyOn(Run.prototype, "takeWanted")
    onTestFinished(() => loads.mockRestore())
    const added = Arr.makeBy(90, (at) => ({ count: 0, code: `${at}` }))
    assert.isNull(yield* shop.mutate(bodyOf(Effect.asVoid(items.addAll(added)))))
    const requests = loads.mock.results.flatMap(({ value }) => value)
    assert.isBelow(
      requests.reduce((sum, { limit }) => sum + limit, 0),
      1000
    )
  })
)

test("[PG86] an engine that has stopped offers no slots", function* ({ url }) {
  vi.useFakeTimers({ toFake: ["Date"] })
  onTestFinished(() => void vi.useRealTimers())
  const { commit, slots } = yield* Engine.make(
    yield* Server.open({ url, schema: "ends" }, "distri")
  )
  for (const collection of ["a", "b"]) {
    const operation = { _tag: "CreateCollection", collection } as const
    yield* commit([{ command: { language: 3, sender: { _tag: "System" }, operation } }])
  }
  assert.isTrue(slots.isOpen())
  const awaitSlot = Effect.forkChild(
    slots.awaitSlot(() => false, false),
    { startImmediately: true }
  )
  const waiting = yield* Effect.scoped(Effect.andThen(Groups.make(commit, slots), awaitSlot))
  for (const fiber of [waiting, yield* awaitSlot])
    assert.deepEqual(fiber.pollUnsafe(), Exit.succeed(undefined))
})

for (const seed of Arr.range(1, Number(process.env["RUNS"] ?? 2)))
  test(
    `[PG86] [PG87] [PG88] [PG89] random mutations end as in a serial order, seed ${seed}`,
    inShop(function* (shop, { url }) {
      yield* checkSlots(shop, url, seed)
      assert.isAbove(Math.min(...Object.values(shop.counts)), 0)
    })
  )

test(
  "[PG87] the random mutations find a commit that does not verify its unique keys",
  inShop(function* (shop, { url }) {
    const { probe } = Table.prototype
    const spy = vi.spyOn(Table.prototype, "probe").mockImplementation(function (
      this: Table,
      range
    ) {
      const request = probe.call(this, range)
      return request.index === 0 ? request : { ...request, range: { from: "", to: "" } }
    })
    // A page that was read ahead would leave few keys to guess.
    const miss = vi.spyOn(PageCache.prototype, "get").mockReturnValue(undefined)
    onTestFinished(() => [spy, miss].forEach((each) => each.mockRestore()))
    const exit = yield* Effect.exit(checkSlots(shop, url, 1))
    assert.match(String(Exit.isFailure(exit) && exit.cause), /seed 1, write \d+: expected/)
  })
)
