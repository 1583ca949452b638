/** Reads and writes that leave their run, through Effect's caches, resolvers and fibers. */
import { assert } from "@effect/vitest"
import * as Cache from "effect/Cache"
import type * as Context from "effect/Context"
import * as Deferred from "effect/Deferred"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Fiber from "effect/Fiber"
import * as RcMap from "effect/RcMap"
import * as Request from "effect/Request"
import * as RequestResolver from "effect/RequestResolver"
import * as ScopedCache from "effect/ScopedCache"
import * as Semaphore from "effect/Semaphore"
import * as Stream from "effect/Stream"
import { long, onPostgres } from "../../../harness/tags.ts"
import type { DbRead } from "../../src/index.ts"
import { items, Look, many, tagOf, test } from "./mutations.ts"
import * as Topics from "./topics.ts"

type Reading = Effect.Effect<number, unknown, DbRead>
const read: Reading = Effect.map(items.getOrFail("a"), ({ count }) => count)
const twice = (reading: Reading): Reading => Effect.map(many(2, reading), ([count]) => count!)

class Get extends Request.Class<{}, number, unknown, DbRead> {}
const makeResolver = (reading = read) =>
  RequestResolver.make<Get>((entries) =>
    Effect.map(Effect.provideContext(reading, entries[0].context), (count) => {
      for (const entry of entries) entry.completeUnsafe(Exit.succeed(count))
    })
  )
const byKey: (key: number) => Reading = () => read
const lookup = { capacity: 10, requireServicesAt: "lookup" } as const

/** Each makes something that keeps or batches `read`. */
const keepers: Record<string, Effect.Effect<Reading>> = {
  "a resolver": Effect.sync(makeResolver).pipe(Effect.map((it) => Effect.request(new Get(), it))),
  "a Cache": Effect.map(Cache.make({ ...lookup, lookup: byKey }), Cache.get(0)),
  "a Cache that keeps no failure": Effect.map(
    Cache.makeWith(byKey, {
      ...lookup,
      timeToLive: (exit) => (Exit.isSuccess(exit) ? "1 hour" : 0)
    }),
    Cache.get(0)
  ),
  "Effect.cached": Effect.cached(read)
}

const increment = (reading: Reading) =>
  function* () {
    const count = (yield* reading) + 1
    yield* items.update("a", { set: { count } })
    return count
  }

onPostgres(long(test))(
  "[FN22] what several runs share is refused, also in a single call",
  function* (cloud) {
    const { client, countOf, payloadOf, run, stored, takeLog } = cloud
    yield* stored.add({ _id: "a", count: 0 })
    for (const [name, make] of Object.entries(keepers)) {
      assert.strictEqual(yield* run(increment(yield* make)), "ServiceFailed", name)
      assert.include(takeLog(), "Run makes a get of items through a Cache", name)
      const outcomes = yield* many(10, run(increment(yield* make)))
      assert.deepStrictEqual(new Set(outcomes), new Set(["ServiceFailed"]), name)

      const [called, followed] = [yield* make, yield* make]
      const look = (reading: Reading) =>
        payloadOf(function* () {
          return yield* reading
        })
      assert.strictEqual(yield* tagOf(client.call(Look, look(called))), "ServiceFailed", name)
      const first = yield* tagOf(Stream.runHead(client.live!(Look, look(followed))))
      assert.strictEqual(first, "ServiceFailed", name)
    }
    assert.strictEqual(yield* countOf("a"), 0)
  }
)

test("[FN22] concurrent reads do not vouch for what the handler shares", function* (cloud) {
  yield* cloud.stored.add({ _id: "a", count: 0 })
  const [others, last] = [many(2, read), (counts: Array<number>) => counts.at(-1)!]
  assert.strictEqual(yield* cloud.run(increment(Effect.timeout(read, 1000))), 1)
  for (const [name, make] of Object.entries(keepers)) {
    const after = Effect.andThen(others, yield* make)
    const beside = Effect.map(Effect.all([read, yield* make], { concurrency: 2 }), last)
    for (const reading of [after, beside])
      assert.strictEqual(yield* cloud.run(increment(reading)), "ServiceFailed", name)
  }
})

onPostgres(test)("[FN22] a handler that catches the refusal loses no update", function* (cloud) {
  yield* cloud.stored.add({ _id: "a", count: 0 })
  const reading = Effect.catchCause(yield* keepers["a resolver"]!, () => read)
  const outcomes = yield* many(5, cloud.run(increment(reading)))
  assert.strictEqual(
    yield* cloud.countOf("a"),
    outcomes.filter((each) => each !== "ServiceFailed").length
  )
})

const viaDeferred = Effect.gen(function* () {
  const result = yield* Deferred.make<number>()
  yield* Effect.forkChild(Effect.flatMap(read, (count) => Deferred.succeed(result, count)))
  return yield* Deferred.await(result)
})
const traced = Effect.fn("traced")(function* () {
  return yield* read
})
const concurrentReads: Record<string, Reading> = {
  "concurrent reads": twice(read),
  "nested concurrent reads": twice(twice(read)),
  "concurrent reads with spans": twice(Effect.withSpan(twice(traced()), "outer")),
  "concurrent reads with a semaphore": twice(Semaphore.makeUnsafe(1).withPermit(read)),
  "a race": Effect.race(traced(), Effect.never),
  "a timeout": Effect.timeout(read, "1 minute"),
  "a concurrent stream": Stream.make(1, 2).pipe(
    Stream.mapEffect(() => traced(), { concurrency: 2 }),
    Stream.runCollect,
    Effect.map(([count]) => count!)
  ),
  "a fiber that is joined": Effect.flatMap(
    Effect.forkChild(Effect.ensuring(read, Effect.void)),
    Fiber.join
  ),
  "a scoped fiber": Effect.scoped(Effect.flatMap(Effect.forkScoped(read), Fiber.join)),
  "a fiber whose failure nobody sees": viaDeferred
}

for (const [name, reading] of Object.entries(concurrentReads))
  onPostgres(test)(`[FN22] a handler with ${name} starts once`, function* (cloud) {
    yield* cloud.stored.add({ _id: "a", count: 0 })
    let starts = 0
    const counted = Effect.suspend(() => (starts++, reading))
    assert.deepStrictEqual([yield* cloud.run(increment(counted)), starts], [1, 1])
    const look = cloud.payloadOf(function* () {
      return yield* counted
    })
    assert.deepStrictEqual([yield* cloud.client.call(Look, look), starts], [1, 2])
    yield* Stream.runHead(cloud.client.live!(Look, look))
    assert.strictEqual(starts, 3)
    assert.sameMembers(yield* many(4, cloud.run(increment(reading))), [2, 3, 4, 5])
  })

test("[FN22] a mutation with concurrent writes starts once", function* (cloud) {
  let starts = 0
  yield* cloud.run(function* () {
    starts++
    yield* many(3, items.add({ count: 0 }))
  })
  assert.strictEqual(starts, 1)
})

test("[FN22] concurrent reads inside a shared cache are refused", function* (cloud) {
  yield* cloud.stored.add({ _id: "a", count: 0 })
  const options = {
    ...lookup,
    lookup: (_key: number) => twice(read),
    timeToLive: "1 hour"
  } as const
  const batched = makeResolver(twice(read))
  // The types of an `RcMap` do not allow a lookup that requires `db`.
  const map = yield* RcMap.make({
    lookup: (_key: number) => twice(read) as Effect.Effect<number>,
    idleTimeToLive: "1 hour"
  })
  const all: Record<string, Reading> = {
    "Effect.cached": yield* Effect.cached(twice(read)),
    Cache: Cache.get(yield* Cache.make(options), 0),
    ScopedCache: ScopedCache.get(yield* ScopedCache.make(options), 0),
    RcMap: Effect.scoped(RcMap.get(map, 0)),
    resolver: Effect.request(new Get(), batched),
    "resolver with a cache": Effect.request(
      new Get(),
      yield* RequestResolver.withCache(batched, { capacity: 10 })
    )
  }
  for (const [name, reading] of Object.entries(all))
    assert.strictEqual(yield* cloud.run(increment(reading)), "ServiceFailed", name)
})

for (const [name, make] of Object.entries(keepers))
  onPostgres(test)(
    `[FN22] ${name} works inside a handler, which sees nothing of the trial`,
    function* (cloud) {
      yield* cloud.stored.add({ _id: "a", count: 0 })
      let defects = 0
      const watched = Effect.tapDefect(Effect.flatten(make), () => Effect.sync(() => defects++))
      const counts = yield* many(4, cloud.run(increment(watched)))
      assert.sameMembers(counts, [1, 2, 3, 4])
      let runs = 0
      const look = cloud.payloadOf(function* () {
        runs++
        return yield* watched
      })
      assert.deepStrictEqual([yield* cloud.client.call(Look, look), runs], [4, 4])
      assert.deepStrictEqual([yield* cloud.client.call(Look, look), runs], [4, 5])
      assert.strictEqual(defects, 0)
    }
  )

const both = (list: string, number: number) =>
  Effect.all([Topics.append(list, number), Effect.withSpan(items.count(), "count")], {
    concurrency: 2
  })

onPostgres(test)("[FN22] runs may share a semaphore", function* (cloud) {
  yield* cloud.stored.add({ _id: "a", count: 0 })
  for (const permits of [1, 2]) {
    const limited = many(3, Semaphore.makeUnsafe(permits).withPermit(read))
    const body = increment(Effect.map(limited, ([count]) => count!))
    yield* Effect.andThen(cloud.run(body), many(8, cloud.run(body)))
    assert.strictEqual(yield* cloud.countOf("a"), 9 * permits)
  }
})

onPostgres(Topics.test)(
  "[FN22] a consumer may read concurrently, but not through a cache",
  function* (cloud) {
    const cached = yield* Effect.cached(items.count())
    const mails: Array<number> = []
    yield* cloud.run(function* () {
      yield* items.add({ count: 0 })
    })
    yield* cloud.consume(
      Topics.Numbers.consume("own", (number) => (mails.push(number), both("own", number)))
    )
    yield* cloud.consume(
      Topics.Numbers.consume("kept", (number) =>
        Effect.andThen(cached, Topics.append("kept", number))
      )
    )
    yield* cloud.publish(1, 2)
    assert.deepStrictEqual(yield* cloud.awaitList("own", 2), [1, 2])
    assert.deepStrictEqual(mails, [1, 2])
    assert.deepStrictEqual(yield* cloud.list("kept"), [])
  }
)

test("[FN21] a write in a fiber that is not joined fails its mutation", function* (cloud) {
  const forking = (child: Effect.Effect<unknown, unknown, unknown>) =>
    cloud.run(function* () {
      yield* items.add({ _id: "a", count: 0 })
      yield* Effect.forkChild(child)
    })
  const add = items.add({ _id: "b", count: 0 })
  for (const child of [add, Effect.delay(add, 5)]) {
    assert.strictEqual(yield* forking(child), "ServiceFailed")
    assert.include(cloud.takeLog(), "join or interrupt that fiber")
  }
  assert.isUndefined(yield* cloud.countOf("a"))
  assert.isNull(yield* forking(Effect.log("added")))
})

test("[FN21] db is refused and logged after its run", function* (cloud) {
  yield* cloud.stored.add({ _id: "a", count: 0 })
  const calls = [(body: () => Generator<any, void, any>) => cloud.run(body)]
  calls.push((body) => tagOf(cloud.client.call(Look, cloud.payloadOf(body))))
  for (const call of calls) {
    let kept: Context.Context<DbRead> | undefined
    const body = function* () {
      yield* Effect.provideContext(read, (kept ??= yield* Effect.context<DbRead>()))
    }
    assert.deepStrictEqual([yield* call(body), yield* call(body)], [null, "ServiceFailed"])
    cloud.takeLog()
    yield* call(function* () {
      yield* Effect.forkDetach(read)
    })
    yield* Effect.sleep(100)
    assert.include(cloud.takeLog(), "db was used after the run of")
  }
})
