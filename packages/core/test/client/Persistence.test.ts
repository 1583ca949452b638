/** Effect's `RateLimiter` and `PersistedCache` on the cloud, compared with Effect's stores in memory. */
import { assert, it } from "@effect/vitest"
import * as Clock from "effect/Clock"
import * as Context from "effect/Context"
import * as Duration from "effect/Duration"
import * as Effect from "effect/Effect"
import * as Layer from "effect/Layer"
import * as Persistable from "effect/persistence/Persistable"
import * as PersistedCache from "effect/persistence/PersistedCache"
import * as Persistence from "effect/persistence/Persistence"
import * as RateLimiter from "effect/persistence/RateLimiter"
import * as Random from "effect/Random"
import * as RpcGroup from "effect/rpc/RpcGroup"
import * as Schema from "effect/Schema"
import {
  Client,
  type CloudNodeOptions,
  Database,
  Mutation,
  PersistenceDistri,
  RateLimiterDistri,
  Service
} from "../../src/index.ts"
import {
  address,
  NodeServices,
  startClient,
  startNode as startPlain
} from "../../../harness/cloud.ts"
import { startNode, tagOf, test } from "../functions/users.ts"
import { assertRefuses } from "../../../harness/optionTables.ts"
import { long, onPostgres } from "../../../harness/tags.ts"

const build = <I, S, R>(key: Context.Key<I, S>, layer: Layer.Layer<I, never, R>) =>
  Effect.map(Layer.build(layer), Context.get(key))
const pick = <A>(values: ReadonlyArray<A>) =>
  Effect.map(Random.next, (ratio) => values[Math.floor(ratio * values.length)]!)
const keys = ["a", "\ud800", "\ud801", "$.:/ ".repeat(1000)]

/** A clock that only the test moves, so that both stores see the same times. It stays ahead of the log's. */
const manualClock = Effect.map(Clock.Clock, (clock) => {
  let nowMs = clock.currentTimeMillisUnsafe() + 3_600_000
  const manual: Clock.Clock = Object.create(clock, {
    currentTimeMillisUnsafe: { value: () => nowMs },
    currentTimeMillis: { value: Effect.sync(() => nowMs) },
    sleep: { value: (duration: Duration.Duration) => clock.sleep(duration) }
  })
  return { advance: (ms: number) => (nowMs += ms), use: Effect.provideService(Clock.Clock, manual) }
})

const onNode = Effect.fnUntraced(function* (options?: Partial<CloudNodeOptions>) {
  const { context } = yield* startNode(RpcGroup.make(), Layer.empty, options)
  const database = Context.get(context, Database)
  const sizeOf = (name: string) =>
    Effect.map(database.collections, (all) => all.find((each) => each.name === name)!)
  return { database, sizeOf, cloud: Layer.succeed(Database, database) }
})

long(test)(
  "[RT7] the RateLimiter answers every sequence of operations as Effect's does in memory",
  function* () {
    const [{ cloud }, { advance, use }] = [yield* onNode(), yield* manualClock]
    const inMemory = Layer.provide(RateLimiter.layer, RateLimiter.layerStoreMemory)
    const limiters = yield* Effect.forEach(
      [inMemory, Layer.provide(RateLimiterDistri.layer(), cloud)],
      (layer) => use(build(RateLimiter.RateLimiter, layer))
    )
    const [epochs, seen] = [new Map<string, number>(), new Set<unknown>()]
    for (let step = 0; step < 800; step += 1) {
      advance(yield* pick(step % 100 === 0 ? [70_000] : [0, 0, 0, 1, 30, 250]))
      const [key, tokens] = [
        yield* pick(keys.slice(0, step < 650 ? 1 : 4)),
        yield* pick([0, 0.5, 1, 1, 2])
      ]
      const consume = {
        algorithm: yield* pick(["fixed-window", "token-bucket"] as const),
        onExceeded: yield* pick(["fail", "fail", "delay"] as const),
        key,
        tokens,
        window: 1000,
        limit: yield* pick([3, 3, 3, 4])
      }
      const fallback = { fallbackLimit: 3, fallbackWindow: Duration.seconds(1) }
      const feedback = {
        key,
        tokens,
        epoch: yield* pick([0, epochs.get(key) ?? 0, epochs.get(key) ?? 0]),
        status: yield* pick([200, 429]),
        retryAfter: yield* pick([undefined, Duration.zero, Duration.millis(400)])
      }
      const operation = yield* pick<(limiter: RateLimiter.RateLimiter) => Effect.Effect<any, any>>([
        (limiter) => limiter.consume(consume),
        (limiter) => limiter.consume(consume),
        (limiter) => limiter.adaptiveConsume({ key, tokens, ...fallback }),
        (limiter) => limiter.adaptiveFeedback(feedback)
      ])
      const [expected, actual] = yield* Effect.forEach(limiters, (limiter) =>
        use(operation(limiter).pipe(Effect.catch(({ reason }) => Effect.succeed({ ...reason }))))
      )
      assert.equal(JSON.stringify(actual), JSON.stringify(expected), `step ${step}`)
      if (expected?.phase) epochs.set(key, expected.epoch)
      seen.add(expected?.phase ?? expected?._tag)
    }
    assert.containsAllKeys(seen, [
      "RateLimitExceeded",
      "inactive",
      "cooldown",
      "learning",
      "learned"
    ])
  }
)

test("[RT7] callers that wait stay within the limit in every period, and use it", function* () {
  const [{ cloud }, { advance, use }] = [yield* onNode(), yield* manualClock]
  const limiter = yield* use(
    build(RateLimiter.RateLimiter, Layer.provide(RateLimiterDistri.layer(), cloud))
  )
  const turn = limiter.consume({ key: "mail", limit: 10, window: 1000, onExceeded: "delay" })
  const [startMs, times] = [advance(0), [] as Array<number>]
  // Effect's counter of the first three has expired before the burst.
  for (const [pauseMs, count] of [
    [0, 3],
    [500, 20],
    [5000, 10]
  ] as const) {
    const nowMs = advance(pauseMs) - startMs
    for (const { delay } of yield* use(Effect.replicateEffect(turn, count)))
      times.push(nowMs + Duration.toMillis(delay))
  }
  const expected = Object.entries({ 0: 3, 500: 7, 1000: 3, 1500: 7, 2000: 3, 5500: 10 })
  assert.deepEqual(
    times,
    expected.flatMap(([ms, count]) => Array(count).fill(Number(ms)))
  )
})

onPostgres(test)(
  "[RT8] the cache answers every sequence of operations as Effect's does in memory, through a client",
  function* () {
    yield* startPlain(7401)
    const [client, { advance, use }] = [yield* startClient([7401]), yield* manualClock]
    const ours = Layer.provide(PersistenceDistri.layer(), Layer.succeed(Client, client))
    const backings = yield* Effect.forEach([Persistence.layerBackingMemory, ours], (layer) =>
      build(Persistence.BackingPersistence, layer)
    )
    for (let step = 0; step < 100; step += 1) {
      advance(yield* pick([0, 1, 499, 500]))
      const [storeId, key, other] = [yield* pick(["", "a"]), yield* pick(keys), yield* pick(keys)]
      const ttl = yield* pick([undefined, Duration.seconds(1), Duration.weeks(1e9)])
      const value = { step, "$a.b": [null, "\udc00"] }
      const operation = yield* pick<
        (store: Persistence.BackingPersistenceStore) => Effect.Effect<any, any>
      >([
        (store) => store.set(key, value, ttl),
        (store) =>
          store.setMany([
            [key, {}, undefined],
            [other, value, ttl]
          ]),
        (store) => (step % 5 === 0 ? store.clear : store.remove(key))
      ])
      const [expected, actual] = yield* Effect.forEach(backings, (backing) =>
        use(
          Effect.flatMap(backing.make(storeId), (store) =>
            Effect.andThen(operation(store), store.getMany([key, ...keys]))
          )
        )
      )
      assert.deepEqual(actual, expected, `step ${step}`)
    }
  }
)

const cacheOn = (cloud: Layer.Layer<Database>, options?: PersistenceDistri.Options) =>
  build(
    Persistence.BackingPersistence,
    Layer.provide(PersistenceDistri.layer(options), cloud)
  ).pipe(Effect.flatMap((backing) => backing.make("test")))

test("[RT8] a value may exceed a document, leaves nothing behind, and is missing if a part is", function* () {
  const { cloud, database, sizeOf } = yield* onNode()
  const [store, large] = [yield* cacheOn(cloud), { text: "é😀".repeat(100_000) }]
  yield* store.set("a", large, Duration.seconds(5))
  assert.deepEqual(yield* store.get("a"), large)
  yield* Effect.sleep("7 seconds")
  assert.equal((yield* sizeOf("distri-cache")).documents, 0)

  yield* store.set("a", large, undefined)
  const part = { collection: "distri-cache", filter: { parts: { $exists: false } }, limit: 1 }
  yield* database.documents.execute({ _tag: "DeleteDocuments", ...part })
  assert.isUndefined(yield* store.get("a"))
  yield* store.remove("a")
  assert.equal((yield* sizeOf("distri-cache")).documents, 0)
})

onPostgres(long(test))(
  "[RT9] a full cache deletes its oldest entries, and stores no value above a quarter of its size",
  function* () {
    const { cloud, database, sizeOf } = yield* onNode()
    const [store, value] = [
      yield* cacheOn(cloud, { bytesMax: 100_000 }),
      { text: "x".repeat(1000) }
    ]
    for (let round = 0; round < 10; round += 1)
      yield* Effect.forEach(
        "abcdefghijklmnopqrst",
        (key) => store.set(key + round, value, undefined),
        {
          concurrency: "unbounded"
        }
      )
    assert.closeTo((yield* sizeOf("distri-cache")).bytes, 95_000, 5000)
    assert.deepEqual(yield* store.getMany(["a0", "t5", "a8", "t9"]), [
      undefined,
      undefined,
      value,
      value
    ])
    yield* store.set("t9", { text: "x".repeat(25_000) }, undefined)
    assert.isUndefined(yield* store.get("t9"))
    // Its JSON would be longer than any string.
    yield* store.set("a8", Array(600).fill("x".repeat(1e6)), undefined)
    assert.isUndefined(yield* store.get("a8"))

    // A process that names no bound keeps the stored ones, and one that names a bound changes it.
    yield* (yield* cacheOn(cloud)).get("a")
    yield* (yield* cacheOn(cloud, { entriesMax: 10 })).set("new", value, undefined)
    assert.include(yield* database.documents.describe!("distri-cache"), { bytesMax: 100_000 })
    assert.equal((yield* sizeOf("distri-cache")).documents, 10)

    yield* database.documents.execute({ _tag: "DeleteCollection", collection: "distri-cache" })
    yield* store.set("a", value, undefined)
    assert.deepEqual(yield* store.get("a"), value)
  }
)

onPostgres(test)(
  "[RT9] in a full database the cache stores no more, and keeps no outdated value",
  function* () {
    const store = yield* cacheOn((yield* onNode({ databaseLimits: { maxBytes: 1000 } })).cloud)
    yield* store.set("a", { text: "x".repeat(1000) }, undefined)
    yield* store.set("a", { text: "y".repeat(2000) }, undefined)
    assert.isUndefined(yield* store.get("a"))
  }
)

class Square extends Persistable.Class<{ payload: { of: number } }>()("Square", {
  primaryKey: ({ of }) => String(of),
  success: Schema.Number
}) {}
class Cached extends Service.make("Cached", { payload: Schema.Number, success: Schema.Number }) {}
class Take extends Service.make("Take", { success: Schema.Boolean }) {}
class Inside extends Mutation.make("Inside") {}

onPostgres(test)(
  "[RT7] the handlers of three nodes share one cache, and one exact limit",
  function* () {
    let lookups = 0
    const lookup = ({ of }: Square) => Effect.sync(() => (lookups++, of * of))
    const handlers = Effect.gen(function* () {
      const limiter = yield* RateLimiter.RateLimiter
      const take = limiter.consume({ key: "mail", limit: 20, window: Infinity })
      const cache = yield* PersistedCache.make(lookup, {
        storeId: "squares",
        timeToLive: () => "1 hour"
      })
      return Layer.mergeAll(
        Cached.toLayer((of) => Effect.orDie(cache.get(new Square({ of })))),
        Take.toLayer(() =>
          take.pipe(
            Effect.as(true),
            Effect.catchReason("RateLimiterError", "RateLimitExceeded", () =>
              Effect.succeed(false)
            ),
            Effect.orDie
          )
        ),
        Inside.toLayer(() => Effect.asVoid(Effect.orDie(take)))
      )
    }).pipe(
      Layer.unwrap,
      Layer.provide([RateLimiterDistri.layer(), PersistenceDistri.layer()]),
      Layer.fresh
    )
    const ports = [7401, 7402, 7403]
    const start = (port: number) =>
      Effect.flatMap(Layer.build(handlers), (context) =>
        Effect.provideContext(
          startPlain(port, ports),
          Context.add(context, NodeServices, RpcGroup.make(Cached, Take, Inside) as never)
        )
      )
    yield* Effect.forEach(ports, start, { concurrency: 3 })
    const client = yield* startClient(ports, 3)
    const each = ports.map((port) => ({ node: address(port) }))

    assert.deepEqual(yield* Effect.forEach(each, (via) => client.call(Cached, 3, via)), [9, 9, 9])
    assert.equal(lookups, 1)
    assert.equal(yield* tagOf(client.call(Inside, undefined)), "ServiceFailed")
    const calls = each.flatMap((via) =>
      Array.from({ length: 15 }, () => client.call(Take, undefined, via))
    )
    assert.lengthOf((yield* Effect.all(calls, { concurrency: "unbounded" })).filter(Boolean), 20)
  }
)

it.effect("names the cure for a bad option, and for a use without a cloud", () =>
  Effect.gen(function* () {
    for (const { layer } of [PersistenceDistri, RateLimiterDistri])
      yield* assertRefuses(layer, [{ byteMax: 1 }, `"bytesMax"`], [{ bytesMax: 1 }, "from 65536"])
    const consume = RateLimiter.RateLimiter.use((it) =>
      it.consume({ key: "", limit: 1, window: 1 })
    )
    yield* assertRefuses(
      () => Effect.provide(consume, RateLimiterDistri.layer()),
      [{}, "Client.layer"]
    )
  })
)
